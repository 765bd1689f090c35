/** Drives a rollout from the client, because the leader is older or the feature `rollout-policy` is not enabled yet. */
import type { ApiClient } from '../../../messaging/clients/api/client.js';
import { stageFailureText, timeoutText } from '../../../messaging/rules/rollout/report-verdict.js';
import type { StagedRollout } from '../../../messaging/wire/schemas/stages.js';
import { type DriveOptions, endedElsewhereError, requestTimeoutMs } from './drive-options.js';
import { pauseMaxMs, pollReports } from './poll-reports.js';

/** Waits for the current stage, whose writes are complete. Returns an unfinished rollout if another stage follows. */
export async function driveStage(
  client: ApiClient,
  begun: StagedRollout,
  options: DriveOptions,
): Promise<StagedRollout> {
  options.onEvent?.({ type: 'stage', rollout: begun });
  const [rollout, failure] = await watchStage(client, begun, options);
  if (failure !== null) return failRollout(client, rollout, failure, options);
  if (rollout.state !== 'running' || rollout.stage < rollout.stages.length) return rollout;
  return client.request(
    'rollout.end',
    { id: rollout.id, as: 'completed' },
    { signal: options.signal, timeoutMs: requestTimeoutMs },
  );
}

export function failRollout(
  client: ApiClient,
  { id }: StagedRollout,
  reason: string,
  { signal, onEvent }: DriveOptions,
): Promise<StagedRollout> {
  onEvent?.({ type: 'failed', reason });
  return client.request(
    'rollout.end',
    { id, as: 'undone', reason: reason.slice(0, 2_000) },
    { signal, timeoutMs: requestTimeoutMs },
  );
}

type StageEnd = readonly [newest: StagedRollout, failure: string | null];

/** Waits until the stage has passed or failed, or the rollout has ended. */
function watchStage(client: ApiClient, begun: StagedRollout, options: DriveOptions): Promise<StageEnd> {
  const { timeoutMs, signal, onEvent } = options;
  const request = { signal, timeoutMs: requestTimeoutMs };
  let { stage } = begun;
  let waitedMs = 0;
  let answeredAtMs = 0;
  return pollReports<StageEnd>(async (elapsedMs) => {
    const { rollout, progress } = await client.request('rollout.get', { drives: true }, request);
    signal.throwIfAborted();
    if (rollout?.id !== begun.id) throw endedElsewhereError();
    if (rollout.state !== 'running') return { result: [rollout, null] };
    if (rollout.stage !== stage) onEvent?.({ type: 'stage', rollout });
    stage = rollout.stage;
    // Time without a leader, or while this process was suspended, does not count towards the timeout.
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
