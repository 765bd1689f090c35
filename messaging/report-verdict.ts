/**
 * Decides whether the routers took a change. `--wait`, `routers retry`, the stages of a rollout and its promotion all
 * use this verdict, on the leader and in clients. Pure.
 */
import { QuorateError } from './errors.js';
import { reasonsText } from './rollout.js';
import type { ReportSummary } from './schemas/rollout.js';
import type { RolloutView } from './schemas/stages.js';

/** The first of these that applies. */
export type Verdict =
  /** A router has rejected the change, and no further attempt is worth waiting for. */
  | 'rejected'
  /** A router went offline or restarted. */
  | 'lost'
  /** A router has rejected the change, but its next attempt may succeed. */
  | 'retrying'
  | 'unhealthy'
  /** An online router has not reported yet. */
  | 'pending'
  /** All routers are offline. */
  | 'unconfirmed'
  | 'confirmed';

export interface JudgedReports extends Pick<ReportSummary, 'counts' | 'unhealthy'> {
  readonly rejections: readonly Pick<ReportSummary['rejections'][number], 'router' | 'final' | 'reverted'>[];
}

export interface Judgement {
  readonly verdict: Verdict;
  /** When each router that rejects the change was first seen to do so. */
  readonly rejectingSinceMs: ReadonlyMap<string, number>;
}

/** How long a rejection must last if the router does not report its retries. Routers of 0.3.0 retry after a second. */
const unreportedRetryMs = 3_000;

/** A caller that polls passes the time, and its previous judgement of the same change. */
export function judgeReports(reports: JudgedReports, nowMs = 0, previous?: Judgement): Judgement {
  const { counts, rejections, unhealthy } = reports;
  const sinceMs = (router: string): number => previous?.rejectingSinceMs.get(router) ?? nowMs;
  const rejectingSinceMs = new Map(rejections.map(({ router }) => [router, sinceMs(router)]));
  const judged = (verdict: Verdict): Judgement => ({ verdict, rejectingSinceMs });
  // A router that went back has been harmed, and another attempt would harm it again.
  const isRejected = rejections.some(
    ({ router, reverted, final }) => reverted === true || (final ?? nowMs - sinceMs(router) >= unreportedRetryMs),
  );
  if (isRejected) return judged('rejected');
  if ((counts.lost ?? 0) > 0) return judged('lost');
  if (counts.rejected > 0) return judged('retrying');
  if (unhealthy !== undefined) return judged('unhealthy');
  if (counts.pending > 0) return judged('pending');
  const reached = counts.applied + counts.received + (counts.superseded ?? 0);
  return judged(reached === 0 && counts.offline > 0 ? 'unconfirmed' : 'confirmed');
}

export function hasFailed(verdict: Verdict): boolean {
  return verdict === 'rejected' || verdict === 'lost' || verdict === 'unhealthy';
}

/** Returns the error that refuses to complete a rollout at once, or null if no router so far has a problem. */
export function promotionRefusal({
  rollout,
  progress,
}: Pick<RolloutView, 'rollout' | 'progress'>): QuorateError | null {
  if (rollout === null || progress === null) return null;
  const { verdict } = judgeReports(progress.routers);
  if (!hasFailed(verdict) && verdict !== 'retrying') return null;
  // The last stage may have been written by an earlier attempt of the same request.
  const effect = rollout.stage < rollout.stages.length ? 'nothing was changed' : 'the rollout stays in its last stage';
  return new QuorateError('check-failed', `${stageFailureText(progress.routers)}; ${effect}`, {
    remedy: 'Abort the rollout, or repair the router and try again.',
  });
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
