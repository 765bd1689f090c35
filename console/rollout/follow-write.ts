/** Follows a write through the routers until its outcome is certain. It prints nothing, and changes nothing. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { ApiClient } from '../../messaging/api-client.js';
import type { Position } from '../../messaging/position.js';
import type { ReportSummary } from '../../messaging/schemas/rollout.js';
import { type Baseline, withoutLaterVerdicts } from './older-leader.js';

export interface FollowOptions {
  /** Position of the command's last write. If null, the whole model is awaited, and every rejection counts. */
  readonly position: Position | null;
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
  /** Follows only these routers. */
  readonly routers?: readonly string[] | undefined;
  /** Which routers count as lost; see `routers.rollout`. If absent, a router that restarts is awaited. */
  readonly lost?: 'unconfirmed' | 'any' | undefined;
  /** Ignores the routers that were lost up to this position. */
  readonly lostAfter?: Position | undefined;
  /** The routers that were online before the write. Without it, only the leader's knowledge is used. */
  readonly baseline?: Baseline | undefined;
  readonly onProgress?: (summary: ReportSummary) => void;
}

export interface WriteOutcome {
  /** `settled`: no router is pending, rejects or is lost. The counts show how many have applied the change, if any. */
  readonly result: 'settled' | 'rejected' | 'lost' | 'timeout';
  readonly summary: ReportSummary;
}

const pollMinMs = 25;
const pollMaxMs = 500;
/** Routers normally report without being asked. After this time, the leader prompts those that have not reported. */
const promptAfterMs = 400;
/** How much longer to wait for the other routers once the change has certainly failed. */
const afterFailureMs = 2_000;
/**
 * How long a rejection must last if the router does not report its retries. Routers of 0.3.0 try again one second after
 * their last change.
 */
const unreportedRetryMs = 3_000;
/** How often the routers are compared with the baseline while some are pending. */
const compareEveryMs = 1_000;

export async function followWrite(client: ApiClient, options: FollowOptions): Promise<WriteOutcome> {
  const { timeoutMs, signal, lost, lostAfter, baseline } = options;
  const routers = options.routers && [...options.routers];
  const startedAtMs = performance.now();
  const allRejections = options.position === null;
  let position = options.position ?? undefined;
  let rejectingSince = new Map<string, number>();
  let failedAtMs: number | undefined;
  let comparedAtMs = 0;
  for (;;) {
    const prompt = performance.now() - startedAtMs >= promptAfterMs;
    let summary = await client.request(
      'routers.rollout',
      { position, allRejections, prompt, routers, lost, lostAfter },
      { signal },
    );
    const elapsedMs = performance.now() - startedAtMs;
    position = summary.position;
    const isOlderLeader = lost !== undefined && summary.lost === undefined;
    const mayEnd = summary.counts.pending === 0 || elapsedMs >= timeoutMs || failedAtMs !== undefined;
    if (baseline !== undefined && (mayEnd || (isOlderLeader && elapsedMs - comparedAtMs >= compareEveryMs))) {
      comparedAtMs = elapsedMs;
      summary = await baseline.completed(client, summary, routers);
    }
    if (isOlderLeader && !allRejections && (mayEnd || summary.counts.rejected > 0))
      summary = await withoutLaterVerdicts(client, summary);
    const { counts, rejections } = summary;
    rejectingSince = new Map(rejections.map(({ router }) => [router, rejectingSince.get(router) ?? elapsedMs]));
    const isRejected = rejections.some(
      ({ router, final }) => final ?? elapsedMs - (rejectingSince.get(router) ?? elapsedMs) >= unreportedRetryMs,
    );
    const hasFailed = isRejected || counts.lost !== undefined;
    failedAtMs = hasFailed ? (failedAtMs ?? elapsedMs) : undefined;
    const endMs = Math.min(timeoutMs, (failedAtMs ?? Infinity) + afterFailureMs);
    if (elapsedMs >= endMs || (counts.pending === 0 && (hasFailed || counts.rejected === 0)))
      return { result: resultOf(summary, isRejected), summary };
    options.onProgress?.(summary);
    await sleep(Math.min(endMs - elapsedMs, pollMaxMs, Math.max(pollMinMs, elapsedMs / 10)));
    signal.throwIfAborted();
  }
}

/** A rejection that still stands when the time is over counts, even if the router has not tried again. */
function resultOf({ counts }: ReportSummary, isRejected: boolean): WriteOutcome['result'] {
  if (counts.lost !== undefined && !isRejected) return 'lost';
  if (counts.rejected > 0) return 'rejected';
  return counts.pending > 0 ? 'timeout' : 'settled';
}
