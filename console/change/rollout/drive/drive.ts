/** Asks the leader to drive a rollout, and follows it. */
import type { ApiClient } from '../../../../messaging/clients/api/client.js';
import { isRefusedWrite, refuseHalted } from '../../../../messaging/rules/rollout/report-verdict.js';
import { toQuorateError } from '../../../../messaging/wire/errors.js';
import {
  earlyRouters,
  isPaused,
  isReturning,
  isUnfinished,
  type StagedRollout,
} from '../../../../messaging/wire/schemas/stages.js';
import { type DriveEvent, type DriveOptions, endedElsewhereError, requestTimeoutMs } from './drive-options.js';
import { pollReports } from './poll-reports.js';

export type { DriveEvent, DriveSettings } from './drive-options.js';

export const stageTimeoutDefaultMs = 120_000;

/**
 * Returns the rollout once it has ended, is paused at `untilStage`, is detached, or waits for a window.
 * @throws QuorateError `rollout-failed` if a restore has ended it. After any other error, the rollout is unfinished.
 */
export async function driveRollout(
  client: ApiClient,
  found: StagedRollout,
  asked: DriveOptions,
): Promise<StagedRollout> {
  const untilStage = asked.isGuest ? (found.drive?.untilStage ?? asked.untilStage) : asked.untilStage;
  const options = { ...asked, untilStage, isGuest: false };
  try {
    const hurries = asked.now === true && found.now !== true;
    if (isHandedOver(found) && !hurries && untilStage === found.drive?.untilStage) return found;
    const isFollowed = asked.isGuest && !hurries && !asked.detach && found.halted === undefined;
    const given = isFollowed ? await followLeader(client, found, { ...options, isGuest: true }) : found;
    if (isFollowed && (isPaused(given) || isHandedOver(given))) return given;
    const rollout = given.state === 'running' ? await advanceOrUndo(client, given, options) : given;
    if (rollout.state === 'running') return options.detach ? rollout : await followLeader(client, rollout, options);
    return isUnfinished(rollout) ? await undo(client, rollout, options) : rollout;
  } catch (error) {
    throw toQuorateError(error).code === 'not-found' ? endedElsewhereError() : error;
  }
}

/** Whether the leader drives the rollout alone, because the rollout cannot continue before a window opens. */
export const isHandedOver = ({ state, drive, waiting, heldBy }: StagedRollout): boolean =>
  state === 'running' && drive?.detach === true && (waiting ?? heldBy) !== undefined;

async function advanceOrUndo(client: ApiClient, rollout: StagedRollout, options: DriveOptions): Promise<StagedRollout> {
  const { signal, timeoutMs, detach, untilStage, now, onEvent } = options;
  const stage = Math.max(1, rollout.stage);
  signal.throwIfAborted();
  try {
    const params = { id: rollout.id, stage, drive: { timeoutMs, detach, untilStage } };
    return await client.request('rollout.advance', params, { signal, now, timeoutMs: requestTimeoutMs });
  } catch (error) {
    if (!isRefusedWrite(error)) throw error;
    const reason = `a write of stage ${stage} was refused: ${toQuorateError(error).message}`;
    onEvent?.({ type: 'failed', reason });
    return undo(client, rollout, options, reason.slice(0, 2_000));
  }
}

function undo(
  client: ApiClient,
  { id }: StagedRollout,
  { signal }: DriveOptions,
  reason?: string,
): Promise<StagedRollout> {
  return client.request('rollout.end', { id, as: 'undone', reason }, { signal, timeoutMs: requestTimeoutMs });
}

/** Polls until the rollout has ended or is paused at `untilStage`. A rollout that is not detached advances only while it is polled. */
export async function followLeader(
  client: ApiClient,
  begun: StagedRollout,
  options: DriveOptions,
): Promise<StagedRollout> {
  const { signal, onEvent, detach, isGuest, untilStage = Infinity } = options;
  let isDriven = true;
  const isOver = (now: StagedRollout): boolean =>
    !isUnfinished(now) || isHandedOver(now) || (isPaused(now) && now.stage >= untilStage);
  let known: StagedRollout = { ...begun, passed: begun.stage - 1, drive: undefined };
  if (isReturning(begun)) onEvent?.({ type: 'return', routers: begun.returning });
  // The leader may still be finding out which routers of the first stage are alive.
  else onEvent?.(begun.stage === 0 ? { type: 'roll-call' } : { type: 'stage', rollout: begun });
  while (!isOver(known) && (isDriven || !isGuest)) {
    // The polling interval is reset after each step, and when the bake time is over.
    let wasBaking = false;
    known = await pollReports<StagedRollout>(
      async () => {
        const { rollout, progress, driven } = await client.request(
          'rollout.get',
          { id: begun.id, drives: !detach && !isGuest },
          { signal, timeoutMs: requestTimeoutMs },
        );
        signal.throwIfAborted();
        if (rollout?.id !== begun.id) throw endedElsewhereError();
        refuseHalted(rollout);
        isDriven = driven;
        if (isGuest && !driven && isUnfinished(rollout)) return { result: rollout };
        const events = eventsBetween(known, rollout);
        for (const event of events) onEvent?.(event);
        if (events.length > 0 || isOver(rollout) || (wasBaking && !progress?.bakeLeftMs)) return { result: rollout };
        if (rollout.heldBy !== undefined) onEvent?.({ type: 'held', by: rollout.heldBy });
        else if (progress !== null) onEvent?.({ type: 'progress', rollout, progress });
        wasBaking = progress?.state === 'baking' && progress.bakeLeftMs > 0;
        return wasBaking ? { dueInMs: progress?.bakeLeftMs ?? 0, isIdle: true } : { dueInMs: Infinity };
      },
      { pauseMinMs: pauseMinMsFor(begun), ...options },
    );
  }
  return known;
}

/** The leader judges every router of the rollout for each poll, so a large rollout is polled less often. */
export function pauseMinMsFor({ stages }: Pick<StagedRollout, 'stages'>): number {
  const routers = stages.reduce((sum, count) => sum + count, 0);
  return Math.min(2_000, Math.max(100, routers / 3));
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
