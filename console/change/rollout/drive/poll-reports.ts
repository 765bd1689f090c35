/** The loop in which a command waits for the routers. It asks often at first, because most changes take milliseconds. */
import assert from 'node:assert';
import { type PollClock, pollUntil } from '../../../../messaging/util/poll.js';

interface Unsettled {
  /** The time until the caller's next deadline. The pause ends by then. */
  readonly dueInMs: number;
  /** True if no report is expected before that deadline, so that the longest pause is enough. */
  readonly isIdle?: boolean;
}

export interface ReportPolling {
  readonly signal: AbortSignal;
  /** Default: real time. */
  readonly clock?: PollClock;
  /** The shortest pause, for requests that are expensive. */
  readonly pauseMinMs?: number;
}

const pauseMaxMs = 500;

export async function pollReports<Result>(
  attempt: (elapsedMs: () => number) => Promise<{ readonly result: Result } | Unsettled>,
  { signal, clock, pauseMinMs = 25 }: ReportPolling,
): Promise<Result> {
  const nowMs = (): number => clock?.monotonicMs() ?? performance.now();
  const startedAtMs = nowMs();
  const elapsedMs = (): number => nowMs() - startedAtMs;
  let pauseMs = 0;
  const look = async () => {
    const outcome = await attempt(elapsedMs);
    if ('result' in outcome) return outcome;
    pauseMs = Math.min(outcome.dueInMs, pauseMaxMs, outcome.isIdle ? Infinity : elapsedMs() / 10);
    return undefined;
  };
  const everyMs = (): number => Math.max(pauseMinMs, pauseMs);
  const last = await pollUntil(look, { timeoutMs: Infinity, everyMs, signal, ...(clock && { clock }) }).catch(
    (error: unknown) => {
      throw signal.aborted ? signal.reason : error;
    },
  );
  assert(last !== undefined, 'a wait without a deadline has timed out');
  return last.result;
}
