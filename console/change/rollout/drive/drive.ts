/** Sets a rollout in motion unless it is moving, and follows it. The leader takes all steps. */
import type { ApiClient } from '../../../../messaging/clients/api/client.js';
import { isRefusedWrite, refuseHalted } from '../../../../messaging/rules/rollout/report-verdict.js';
import { toQuorateError } from '../../../../messaging/wire/errors.js';
import {
  earlyRouters,
  isMoving,
  isPaused,
  isReturning,
  isUnfinished,
  type StagedRollout,
} from '../../../../messaging/wire/schemas/stages.js';
import { type DriveEvent, type DriveOptions, endedElsewhereError, requestTimeoutMs } from './drive-options.js';
import { pollReports } from './poll-reports.js';

export type { DriveEvent, DriveSettings } from './drive-options.js';

/**
 * Returns the rollout once it has ended, is paused, or waits for a window; with `detach`, once it moves.
 * @throws QuorateError `rollout-failed` if a restore has ended it. After any other error, the rollout is unfinished.
 */
export async function driveRollout(
  client: ApiClient,
  found: StagedRollout,
  asked: DriveOptions,
): Promise<StagedRollout> {
  const untilStage = asked.isGuest ? (found.drive?.untilStage ?? asked.untilStage) : asked.untilStage;
  const options = { ...asked, untilStage };
  const isAsAsked = isMoving(found) && untilStage === found.drive?.untilStage && (found.now || !asked.now);
  try {
    // The answer to `rollout.advance` shows whether the first stage could be written.
    const isLeftAlone = found.state !== 'running' || (isAsAsked && found.stage > 0);
    const rollout = isLeftAlone ? found : await advanceOrUndo(client, found, options);
    const isOver = !isUnfinished(rollout) || (options.detach && rollout.state === 'running');
    return isOver ? rollout : await followLeader(client, rollout, options);
  } catch (error) {
    throw toQuorateError(error).code === 'not-found' ? endedElsewhereError() : error;
  }
}

async function advanceOrUndo(client: ApiClient, rollout: StagedRollout, options: DriveOptions): Promise<StagedRollout> {
  const { signal, timeoutMs, untilStage, resume, now, onEvent } = options;
  const stage = Math.max(1, rollout.stage);
  signal.throwIfAborted();
  try {
    const params = { id: rollout.id, stage, drive: { timeoutMs, detach: true, untilStage }, resume };
    return await client.request('rollout.advance', params, { signal, now, timeoutMs: requestTimeoutMs });
  } catch (error) {
    if (!isRefusedWrite(error)) throw error;
    const reason = `a write of stage ${stage} was refused: ${toQuorateError(error).message}`;
    onEvent?.({ type: 'failed', reason });
    const params = { id: rollout.id, as: 'undone', reason: reason.slice(0, 2_000) } as const;
    return client.request('rollout.end', params, { signal, timeoutMs: requestTimeoutMs });
  }
}

/** Polls until the rollout has ended, is paused, or waits for a window. */
export async function followLeader(
  client: ApiClient,
  begun: StagedRollout,
  options: DriveOptions,
): Promise<StagedRollout> {
  const { signal, onEvent } = options;
  let isOver = begun.waiting !== undefined;
  let known = isOver ? begun : { ...begun, passed: begun.stage - 1 };
  if (isReturning(begun)) onEvent?.({ type: 'return', routers: begun.returning });
  // The leader may still be finding out which routers of the first stage are alive.
  else if (!isOver) onEvent?.(begun.stage === 0 ? { type: 'roll-call' } : { type: 'stage', rollout: begun });
  while (!isOver) {
    // The polling interval is reset after each step, and when the bake time is over.
    let wasBaking = false;
    known = await pollReports<StagedRollout>(
      async () => {
        const { rollout, progress, driven, replacedBy } = await client.request(
          'rollout.get',
          { id: begun.id },
          { signal, timeoutMs: requestTimeoutMs },
        );
        signal.throwIfAborted();
        if (rollout?.id !== begun.id) throw endedElsewhereError(replacedBy);
        refuseHalted(rollout);
        isOver = !driven || isPaused(rollout) || rollout.waiting !== undefined;
        const events = eventsBetween(known, rollout);
        for (const event of events) onEvent?.(event);
        if (events.length > 0 || isOver || (wasBaking && !progress?.bakeLeftMs)) return { result: rollout };
        if (rollout.heldBy !== undefined) onEvent?.({ type: 'held', by: rollout.heldBy });
        else if (progress !== null) onEvent?.({ type: 'progress', rollout, progress });
        wasBaking = progress?.state === 'baking' && progress.bakeLeftMs > 0;
        return wasBaking ? { dueInMs: progress?.bakeLeftMs ?? 0, isIdle: true } : { dueInMs: Infinity };
      },
      { pauseMinMs: 50, ...options },
    );
  }
  return known;
}

/** The leader may take several steps between two polls. */
function eventsBetween(before: StagedRollout, now: StagedRollout): readonly DriveEvent[] {
  const events: DriveEvent[] = [];
  for (let stage = before.stage; stage <= now.stage; stage += 1) {
    const rollout = { ...now, stage };
    const routers = now.results?.find((result) => result.stage === stage)?.routers;
    if (stage > before.stage) events.push({ type: 'stage', rollout });
    const added = earlyRouters(now, stage).slice(earlyRouters(before, stage).length);
    if (added.length > 0) events.push({ type: isReturning(before) ? 'return-failed' : 'canaries', routers: added });
    if (routers !== undefined && stage > (before.passed ?? 0))
      events.push({ type: 'passed', rollout, progress: { state: 'passed', bakeLeftMs: 0, routers } });
  }
  return events;
}
