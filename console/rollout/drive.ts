import type { ApiClient } from '../../messaging/api-client.js';
import { isRetryable, QuorateError, toQuorateError } from '../../messaging/errors.js';
import { judgeReports, stageFailureText } from '../../messaging/report-verdict.js';
import { namesText } from '../../messaging/rollout.js';
import type { ReportSummary } from '../../messaging/schemas/rollout.js';
import { isUnfinished, type StagedRollout, type StageProgress } from '../../messaging/schemas/stages.js';
import { formatDuration } from '../../messaging/util/words.js';
import { pauseMaxMs, pollReports, type ReportPolling } from './poll-reports.js';

export type DriveEvent =
  | { readonly type: 'stage'; readonly rollout: StagedRollout }
  | { readonly type: 'progress' | 'passed'; readonly rollout: StagedRollout; readonly progress: StageProgress }
  | { readonly type: 'failed'; readonly reason: string };

export interface DriveSettings {
  /** How long the routers of a stage may take to apply the change. */
  readonly timeoutMs?: number;
  readonly untilStage?: number;
  /** Whether the rollout goes on without its client. */
  readonly detach?: boolean;
}

export interface DriveOptions extends ReportPolling {
  /** How long the routers of a stage may take to apply the change. */
  readonly timeoutMs: number;
  readonly onEvent?: (event: DriveEvent) => void;
}

export const stageTimeoutDefaultMs = 120_000;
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

type StageEnd = readonly [newest: StagedRollout, failure: string | null];

/** Waits until the stage has passed or failed, or the rollout has ended. */
function watchStage(client: ApiClient, begun: StagedRollout, options: DriveOptions): Promise<StageEnd> {
  const { timeoutMs, signal, onEvent } = options;
  const request = { signal, timeoutMs: requestTimeoutMs };
  let { stage } = begun;
  let [waitedMs, answeredAtMs] = [0, 0];
  return pollReports<StageEnd>(async (elapsedMs) => {
    const { rollout, progress } = await client.request('rollout.get', { drives: true }, request);
    signal.throwIfAborted();
    if (rollout?.id !== begun.id) throw endedElsewhereError();
    if (rollout.state !== 'running') return { result: [rollout, null] };
    if (rollout.stage !== stage) onEvent?.({ type: 'stage', rollout });
    stage = rollout.stage;
    // The time without a leader, or in which this process was suspended, is not the routers' fault.
    waitedMs = progress?.state === 'waiting' ? waitedMs + Math.min(elapsedMs() - answeredAtMs, 2 * pauseMaxMs) : 0;
    answeredAtMs = elapsedMs();
    if (progress === null) {
      // Another command has begun the next stage, and may have been killed before its writes were complete.
      await client.request('rollout.advance', { id: rollout.id, stage }, request);
      return { dueInMs: Infinity };
    }
    if (progress.state === 'failed') return { result: [rollout, stageFailureText(progress.routers)] };
    onEvent?.({ type: progress.state === 'passed' ? 'passed' : 'progress', rollout, progress });
    if (progress.state === 'passed') return { result: [rollout, null] };
    if (progress.state === 'baking') return { dueInMs: progress.bakeLeftMs, isIdle: true };
    if (waitedMs >= timeoutMs) return { result: [rollout, timeoutText(progress.routers, timeoutMs)] };
    return { dueInMs: timeoutMs - waitedMs };
  }, options);
}

function timeoutText(routers: ReportSummary, timeoutMs: number): string {
  const { counts, pending } = routers;
  const { verdict } = judgeReports(routers);
  if (verdict === 'retrying') return stageFailureText(routers);
  const who =
    verdict === 'pending' ? `${namesText(pending, counts.pending)} did not confirm` : 'no router was online to confirm';
  return `${who} the change within ${formatDuration(timeoutMs)}`;
}
