/**
 * Drives a staged rollout: asks the leader for each stage, waits for its verdict, and ends the rollout. All state is in
 * the model, so any process can take over from one that was killed. It prints nothing.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { ApiClient } from '../../messaging/api-client.js';
import { isRetryable, QuorateError, toQuorateError } from '../../messaging/errors.js';
import { namesText, reasonsText } from '../../messaging/rollout.js';
import type { ReportSummary } from '../../messaging/schemas/rollout.js';
import { isUnfinished, type StagedRollout, type StageProgress } from '../../messaging/schemas/stages.js';
import { formatDuration } from '../../messaging/util/words.js';

export type DriveEvent =
  | { readonly type: 'stage'; readonly rollout: StagedRollout }
  | { readonly type: 'progress' | 'passed'; readonly rollout: StagedRollout; readonly progress: StageProgress }
  | { readonly type: 'failed'; readonly reason: string };

export interface DriveOptions {
  /** How long the routers of a stage may take to apply the change. */
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
  readonly onEvent?: (event: DriveEvent) => void;
}

export const stageTimeoutDefaultMs = 120_000;
const pollMinMs = 25;
const pollMaxMs = 500;
/** How long a request is retried. That is enough for an election, and for the pause of a migration. */
const requestTimeoutMs = 60_000;

/**
 * Returns the rollout once it has ended, by this call or by another operator.
 * @throws QuorateError `rollout-failed` if a restore has ended it. After any other error, the rollout is unfinished.
 */
export async function driveRollout(
  client: ApiClient,
  given: StagedRollout,
  options: DriveOptions,
): Promise<StagedRollout> {
  const { id } = given;
  const request = { signal: options.signal, timeoutMs: requestTimeoutMs };
  const end = (as: 'completed' | 'undone', reason?: string) =>
    client.request('rollout.end', { id, as, reason }, request);
  let rollout = given;
  try {
    for (let stage = Math.max(1, rollout.stage); rollout.state === 'running'; stage = rollout.stage + 1) {
      let failure: string | null;
      options.signal.throwIfAborted();
      try {
        rollout = await client.request('rollout.advance', { id, stage }, request);
        if (rollout.state !== 'running') break;
        options.onEvent?.({ type: 'stage', rollout });
        [rollout, failure] = await watchStage(client, rollout, options);
      } catch (error) {
        if (!isRefusedWrite(error)) throw error;
        failure = `a write of stage ${stage} was refused: ${toQuorateError(error).message}`;
      }
      if (failure !== null) {
        options.onEvent?.({ type: 'failed', reason: failure });
        rollout = await end('undone', failure.slice(0, 2_000));
      } else if (rollout.state === 'running' && rollout.stage === rollout.stages.length)
        rollout = await end('completed');
    }
    return isUnfinished(rollout) ? await end('undone') : rollout;
  } catch (error) {
    throw toQuorateError(error).code === 'not-found' ? endedElsewhereError() : error;
  }
}

/** Whether the model refused a write of the plan, for example because somebody has taken its name since. */
function isRefusedWrite(error: unknown): boolean {
  const refusals = [
    'invalid-entity',
    'name-taken',
    'already-exists',
    'reference-missing',
    'still-referenced',
    'version-mismatch',
  ];
  return !isRetryable(error) && refusals.includes(toQuorateError(error).code);
}

function endedElsewhereError(): QuorateError {
  return new QuorateError(
    'rollout-failed',
    'the rollout is no longer in the model: a restore or another operator has ended it',
    {
      remedy:
        'See `quorate rollout status` and `quorate model history`, and make the change again if it is still wanted.',
    },
  );
}

/** Waits until the stage has passed or failed, or the rollout has ended. Returns the newest record, and the failure. */
async function watchStage(
  client: ApiClient,
  begun: StagedRollout,
  { timeoutMs, signal, onEvent }: DriveOptions,
): Promise<readonly [StagedRollout, string | null]> {
  const startedAtMs = performance.now();
  let waitedMs = 0;
  for (let known = begun; ; ) {
    const askedAtMs = performance.now();
    const { rollout, progress } = await client.request(
      'rollout.get',
      { drives: true },
      { signal, timeoutMs: requestTimeoutMs },
    );
    signal.throwIfAborted();
    if (rollout?.id !== begun.id) throw endedElsewhereError();
    if (rollout.state !== 'running') return [rollout, null];
    if (rollout.stage !== known.stage) onEvent?.({ type: 'stage', rollout });
    known = rollout;
    // Another command has begun the next stage, and may have been killed before its writes were complete.
    if (progress === null)
      await client.request(
        'rollout.advance',
        { id: rollout.id, stage: rollout.stage },
        { signal, timeoutMs: requestTimeoutMs },
      );
    else if (progress.state === 'failed') return [rollout, stageFailureText(progress.routers)];
    else onEvent?.({ type: progress.state === 'passed' ? 'passed' : 'progress', rollout, progress });
    if (progress?.state === 'passed') return [rollout, null];
    if (progress?.state === 'waiting' && waitedMs >= timeoutMs)
      return [rollout, timeoutText(progress.routers, timeoutMs)];
    const leftMs = progress?.state === 'baking' ? progress.bakeLeftMs : (performance.now() - startedAtMs) / 10;
    const pauseMs = Math.min(pollMaxMs, Math.max(pollMinMs, leftMs));
    // The time without a leader, or in which this process was suspended, is not the routers' fault.
    const spentMs = Math.min(performance.now() - askedAtMs, pollMaxMs) + pauseMs;
    waitedMs = progress?.state === 'waiting' ? waitedMs + spentMs : 0;
    await sleep(pauseMs, undefined, { signal });
  }
}

/** Names the routers that made a stage fail, such as `edge-7 went back to its previous config: health check failed`. */
export function stageFailureText({ counts, rejections, lost = [], unhealthy }: ReportSummary): string {
  const rejected = rejections.map((each) =>
    each.reverted ? each : { ...each, reason: `rejected the change: ${each.reason}` },
  );
  const gone = lost.map(({ router, cause }) => ({
    router,
    reason: cause === 'offline' ? 'went offline' : 'restarted',
  }));
  const parts = [
    ...(rejected.length > 0 ? [reasonsText(rejected, counts.rejected)] : []),
    ...(gone.length > 0 ? [reasonsText(gone, counts.lost ?? 0)] : []),
  ];
  if (parts.length > 0 || unhealthy === undefined) return parts.join('; ');
  return `the health check fails on ${reasonsText(unhealthy.routers, unhealthy.count)}`;
}

function timeoutText(routers: ReportSummary, timeoutMs: number): string {
  const { counts, pending } = routers;
  if (counts.rejected > 0) return stageFailureText(routers);
  const who =
    counts.pending > 0 ? `${namesText(pending, counts.pending)} did not confirm` : 'no router was online to confirm';
  return `${who} the change within ${formatDuration(timeoutMs)}`;
}
