/** Verbs that read the model and its journal. */

import { referencesOf } from '../../../../messaging/contents/references.js';
import { jsonBytes } from '../../../../messaging/util/json-size.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import type { Position } from '../../../../messaging/wire/position.js';
import type { ApiParsedParams, ApiResult } from '../../../../messaging/wire/schemas/api.js';
import type { Entity } from '../../../../messaging/wire/schemas/model.js';
import type { RequestContext } from '../../../member/callers/requests.js';
import { readBarrier, requireMeta } from '../../../member/callers/requests.js';
import type { ModelStore } from '../../../model/index.js';
import type { Storage } from '../../../storage/index.js';
import { answerHistory } from '../../changes/history-answer.js';
import type { Context } from '../../context/index.js';
import type { ConfigHistory } from '../../fleet/rollouts/config-history.js';
import { pageBytesMax, type Reading } from '../../limits/answers.js';
import type { ApiHandlers } from '../dispatch.js';
import type { Serving } from './serving.js';
import type { Writer } from './writer.js';

/** Number of rows searched in one step. A step takes a few milliseconds, even with a filter. */
const pieceRows = 2_000;

export function readVerbs(
  { storage, connections }: Context,
  { replica, position }: Serving,
  { resultOf }: Writer,
  history: ConfigHistory,
) {
  /** Waits until the model reflects everything that was committed before the call, unless a stale read is allowed. */
  function linearizable(stale: boolean): Promise<void> {
    const current = replica();
    return stale ? Promise.resolve() : readBarrier(current);
  }

  return {
    'model.get': async ({ kind, id, name, changedBy, referrers: limit, stale }) => {
      await linearizable(stale);
      return () => {
        if (changedBy !== undefined) {
          const change = storage.model.outcomeOf(changedBy);
          if (change === undefined || change.type === 'refused' || change.entity.kind !== kind)
            throw new QuorateError(
              'not-found',
              `the journal has no ${kind} that was changed by the request ${changedBy}`,
            );
          return resultOf(change);
        }
        const found = id ?? (name === undefined ? undefined : storage.model.idOfName(kind, name));
        const entity = found === undefined ? undefined : storage.model.get(kind, found);
        if (entity === undefined)
          throw new QuorateError('not-found', `there is no ${kind} ${id ?? name ?? ''}`.trimEnd());
        const referrers =
          limit && storage.model.referrers(kind, entity.id, limit).map(({ kind, id }) => ({ kind, id }));
        return { entity, position: position(), ...(referrers && { referrers }) };
      };
    },

    'model.list': async (params, context) => {
      await linearizable(params.stale);
      const read = pageReading(storage.model, params, position);
      return () => {
        const page = read();
        refuseIncompleteCopy(context, page?.entities ?? []);
        return page;
      };
    },

    'model.changes':
      ({ after, limit }, context) =>
      () => {
        const page = changesAfter(storage, after, limit);
        refuseIncompleteCopy(
          context,
          page.changes.map(({ entity }) => entity),
        );
        return page;
      },

    'model.history': async (params) => {
      await readBarrier(replica());
      const page = await answerHistory(storage.model, params, connections.service.info?.max_payload);
      return params.named ? { ...page, changes: await history.withCommands(page.changes) } : page;
    },
  } satisfies Partial<ApiHandlers>;
}

/**
 * Refuses to send configs with stored files to a 0.12.0 command, which would export a reference as if it were the data. Such a
 * command is recognised by sending `origin` without `protocolMax`.
 */
function refuseIncompleteCopy({ origin, protocolMax }: RequestContext, entities: readonly Entity[]): void {
  const config = origin !== null && protocolMax === undefined && entities.find((each) => referencesOf(each).length > 0);
  if (config)
    throw new QuorateError(
      'unsupported-version',
      `the config ${config.name} has stored files, which this version of the command cannot read`,
      'Upgrade quorate on this machine to 0.13.0 or later.',
    );
}

function changesAfter(storage: Storage, after: Position | null, limit: number): ApiResult<'model.changes'> {
  const meta = requireMeta(storage.model);
  const { timeline, indexType } = meta.position;
  const sameHistory =
    after === null ||
    (after.timeline.id === timeline.id && after.timeline.epoch === timeline.epoch && after.indexType === indexType);
  const start = Math.max(meta.journalStart, storage.model.largeChanges().trimmedThrough);
  const from = after?.index ?? start;
  if (!sameHistory || from < start) throw new QuorateError('snapshot-required');
  const rows = storage.model.changesAfter(from, limit + 1, pageBytesMax);
  const changes = rows.slice(0, limit).map(({ index, ...change }) => ({
    position: { timeline, indexType, index },
    previousIndex: change.previousIndex,
    type: change.type,
    entity: change.entity,
    at: change.at,
    by: change.by,
  }));
  const wasCut = rows.length > 0 && (rows.at(-1)?.index ?? 0) < meta.lastChangeIndex;
  return { changes, position: meta.position, more: rows.length > limit || wasCut };
}

/**
 * Reads a page of entities in steps, so that neither a selective filter on many entities nor very large entities block
 * the event loop for more than a few milliseconds. Changes made between the steps may or may not be in the page. The
 * page carries the position at which the read began, so a client that follows the changes from there misses none.
 */
export function pageReading(
  model: Pick<ModelStore, 'list' | 'idFurther'>,
  { kind, filter, after, limit }: Omit<ApiParsedParams<'model.list'>, 'stale'>,
  position: () => Position,
): Reading<ApiResult<'model.list'>> {
  const entities: Entity[] = [];
  let begun: Position | undefined;
  let from = after ?? '';
  let bytesMax = pageBytesMax;
  return () => {
    begun ??= position();
    const through = model.idFurther(kind, from, pieceRows);
    const wanted = limit + 1 - entities.length;
    const found = model.list(kind, { filter, after: from, through, limit: wanted, bytesMax });
    entities.push(...found);
    const more = found.length === wanted;
    const last = found.at(-1);
    // A step that returns fewer entities than requested has either no more matches or reached the size limit. Find out
    // which.
    const isCut =
      !more &&
      last !== undefined &&
      model.list(kind, { filter, after: last.id, through, limit: 1, bytesMax: 1 }).length > 0;
    if (!more && !isCut && through !== undefined) {
      from = through;
      if (found.length > 0) bytesMax -= jsonBytes(found);
      return bytesMax > 0 ? undefined : { entities, position: begun, more: true };
    }
    return { entities: entities.slice(0, limit), position: begun, more: more || isCut };
  };
}
