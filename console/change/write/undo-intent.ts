/** Turns the leader's plan of an undo into an intent, for the command line and the console. */

import { hash } from 'node:crypto';
import type { ApiClient, RequestOptions } from '../../../messaging/clients/api/client.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { entityKey } from '../../../messaging/wire/model/entity-key.js';
import { formatPosition } from '../../../messaging/wire/position.js';
import type { ApiParams, ApiResult } from '../../../messaging/wire/schemas/api.js';
import { type UndoObstacle, undoStepsMax } from '../../../messaging/wire/schemas/changes.js';
import { stepsOfUndo } from '../rollout/plan/edit-plan.js';
import type { RolloutState } from '../rollout/plan/rollout-state.js';
import { type StageFlags, stagingOf } from '../rollout/plan/stage-flags.js';
import type { Intent } from './intent.js';

export type UndoTarget = Pick<ApiParams<'model.undo'>, 'change' | 'only' | 'overwrite'>;

interface Options {
  readonly flags: StageFlags & { readonly requestId?: string | undefined };
  readonly signal: AbortSignal;
  /** Whether the rollout of an earlier run is continued. */
  readonly mayContinue?: boolean;
}

export const isRolloutLock = ({ error }: UndoObstacle): boolean => error.code === 'rollout-running';

/** Reads the plan with its writes. If the writes have displaced steps from the answer, it reads the steps separately. */
export async function readUndoPlan(
  client: ApiClient,
  target: UndoTarget,
  options: RequestOptions,
): Promise<ApiResult<'model.plan-undo'>> {
  const plan = await client.request('model.plan-undo', { ...target, writes: true }, options);
  if (plan.steps.length >= Math.min(plan.writes?.length ?? 0, undoStepsMax)) return plan;
  const { steps } = await client.request('model.plan-undo', { ...target, writes: false }, options);
  return { ...plan, steps };
}

/**
 * Builds the intent of an undo. If the leader has not listed the writes, only the leader checks them against the policy.
 * @throws QuorateError `check-failed`
 */
export async function undoIntent(
  state: RolloutState,
  target: UndoTarget,
  plan: ApiResult<'model.plan-undo'>,
  { flags, signal, mayContinue }: Options,
): Promise<Intent> {
  const { client, policy, unfinished } = state;
  const input = hash('sha256', `undo ${target.change} ${target.only === true}`).slice(0, 32);
  // The leader also knows of conflicts that are not among the listed steps.
  const locked = plan.obstacles.filter(isRolloutLock).map(entityKey);
  const common = {
    isUndo: true,
    input,
    mayContinue,
    retry: flags.retry,
    claims: [...plan.steps.map(entityKey), ...locked],
  };
  if (!plan.mayRun)
    return { ...common, writes: plan.writes ?? [], staging: unfinished.length > 0 ? stagingOf(flags, state) : null };
  const pageFrom = (writesFrom: number) =>
    client.request('model.plan-undo', { ...target, writes: true, writesFrom }, { requestId: flags.requestId, signal });
  const concernsRouters = plan.counts.some(({ kind }) => kind === 'config' || kind === 'router');
  // A policy allows most large undos at once, and their writes are then not read.
  const needsWrites = policy === null ? concernsRouters : plan.exceedsPolicy === true;
  const isUnread = plan.writeCount !== undefined && !needsWrites && flags.stages == null;
  const staging =
    concernsRouters && !isUnread ? stagingOf(flags, state) : stagingOf(flags, { policy: null, defaultStages: null });
  const writes =
    plan.writeCount !== undefined && staging !== null ? await readWrites(plan.writeCount, pageFrom) : plan.writes;
  if (staging === null) return { ...common, writes: writes ?? [] };
  if (writes === undefined)
    throw new QuorateError('check-failed', 'this undo is too large for a rollout', {
      remedy: 'Nothing was changed. Roll out the earlier files with `quorate apply`.',
    });
  const undoes = formatPosition(plan.change.position);
  return {
    ...common,
    writes,
    staging: { ...staging, undoes },
    change: await stepsOfUndo(client, writes, signal),
  };
}

/** @throws QuorateError `version-mismatch` */
async function readWrites(count: number, pageFrom: (from: number) => Promise<ApiResult<'model.plan-undo'>>) {
  const all: NonNullable<ApiResult<'model.plan-undo'>['writes']> = [];
  while (all.length < count) {
    const { writes, writeCount, mayRun } = await pageFrom(all.length);
    if (!writes?.length || writeCount !== count || !mayRun)
      throw new QuorateError(
        'version-mismatch',
        'the model was changed while the undo was being planned',
        'Run the undo again.',
      );
    all.push(...writes);
  }
  return all;
}
