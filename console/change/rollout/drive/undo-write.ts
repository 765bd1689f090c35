/** The undo of `--undo-on-reject`. */

import { isDeepStrictEqual } from 'node:util';
import type { ApiClient } from '../../../../messaging/clients/api/client.js';
import { keepsChange } from '../../../../messaging/rules/rollout/reports.js';
import { QuorateError, toQuorateError } from '../../../../messaging/wire/errors.js';
import { newRequestId, rejectionRevertIdOf } from '../../../../messaging/wire/identifiers.js';
import { formatPosition, type Position } from '../../../../messaging/wire/position.js';
import type { UndoObstacle } from '../../../../messaging/wire/schemas/changes.js';
import { readPastChange } from '../../../client/past-change.js';

/** An undo is planned again this often if an entity changes between the plan and the undo. */
const undoAttemptsMax = 3;
/** A plan lists at most this many obstacles, so a full list may be incomplete. */
const obstaclesListedMax = 20;

/**
 * Undoes the command that wrote `position`, and keeps later changes of other fields of its entities. The undo has a
 * separate request id. If it were part of the original command, the two would cancel out in the history.
 * @throws QuorateError `version-mismatch` if a later change has modified the same fields
 */
export async function undoWrite(
  client: ApiClient,
  given: { readonly requestId?: string },
  position: Position,
): Promise<Position> {
  const requestId = rejectionRevertIdOf(given.requestId ?? newRequestId());
  const change = formatPosition(position);
  for (let [attempt, overwrite] = [1, 0]; ; attempt += 1) {
    try {
      return (await client.request('model.undo', { change, overwrite }, { requestId })).position;
    } catch (error) {
      if (toQuorateError(error).code !== 'version-mismatch' || attempt > undoAttemptsMax) throw error;
      const { obstacles, position: planned } = await client.request('model.plan-undo', { change });
      if (obstacles.length >= obstaclesListedMax) throw error;
      for (const obstacle of obstacles)
        if (!(await keepsWrittenValues(client, position, obstacle))) throw QuorateError.fromWire(obstacle.error);
      overwrite = planned.index;
    }
  }
}

/** Whether the later changes of an entity have left the values that the command at `position` gave it. */
async function keepsWrittenValues(
  client: ApiClient,
  position: Position,
  { kind, id, later }: UndoObstacle,
): Promise<boolean> {
  if (later === undefined || later.type === 'deleted') return false;
  const through = formatPosition(position);
  const [own] = (await readPastChange(client, { kind, ref: id, through })).changes;
  if (own?.before === undefined || own.type === 'deleted' || own.entity.id !== id) return false;
  return (
    keepsChange(own.before, own.entity, later.entity) &&
    (own.before !== null || isDeepStrictEqual(own.entity.spec, later.entity.spec))
  );
}
