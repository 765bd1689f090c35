import type { ApiClient } from '../../../messaging/clients/api/client.js';
import {
  hasFailed,
  type Judgement,
  judgeReports,
  type Verdict,
} from '../../../messaging/rules/rollout/report-verdict.js';
import type { Position } from '../../../messaging/wire/position.js';
import type { ReportSummary } from '../../../messaging/wire/schemas/rollout.js';
import type { Baseline } from './baseline.js';
import { pollReports, type ReportPolling } from './poll-reports.js';

export interface FollowOptions extends ReportPolling {
  /** Position of the command's last write. If null, the whole model is awaited, and every rejection counts. */
  readonly position: Position | null;
  readonly timeoutMs: number;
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

/** Routers normally report without being asked. After this time, the leader prompts those that have not reported. */
const promptAfterMs = 400;
/** How much longer to wait for the other routers once the change has certainly failed. */
const afterFailureMs = 2_000;

/** The result for the last verdict. A rejection that stands at the timeout counts, even if the router would try again. */
const results: Readonly<Record<Verdict, WriteOutcome['result']>> = {
  rejected: 'rejected',
  retrying: 'rejected',
  lost: 'lost',
  pending: 'timeout',
  unhealthy: 'settled',
  unconfirmed: 'settled',
  confirmed: 'settled',
};

export function followWrite(client: ApiClient, options: FollowOptions): Promise<WriteOutcome> {
  const { timeoutMs, signal, lost, lostAfter, baseline } = options;
  const params = {
    routers: options.routers && [...options.routers],
    allRejections: options.position === null,
    lost,
    lostAfter,
  };
  let position = options.position ?? undefined;
  let judgement: Judgement | undefined;
  let failedAtMs: number | undefined;
  return pollReports<WriteOutcome>(async (elapsed) => {
    const elapsedMs = elapsed();
    const prompt = elapsedMs >= promptAfterMs;
    let summary = await client.request('routers.rollout', { ...params, position, prompt }, { signal });
    // The comparison is expensive, so it is made only for an answer that may be the last one.
    const mayEnd = elapsedMs >= timeoutMs || failedAtMs !== undefined || summary.counts.pending === 0;
    if (baseline !== undefined && mayEnd) summary = await baseline.addLostRouters(client, summary, params.routers);
    position = summary.position;
    // The summary includes routers that were unhealthy before the write, so their health is only worth a warning.
    judgement = judgeReports({ ...summary, unhealthy: undefined }, elapsed(), judgement);
    const { verdict } = judgement;
    failedAtMs = hasFailed(verdict) ? (failedAtMs ?? elapsed()) : undefined;
    const dueInMs = Math.min(timeoutMs, (failedAtMs ?? Infinity) + afterFailureMs) - elapsedMs;
    if (dueInMs <= 0 || (summary.counts.pending === 0 && verdict !== 'retrying'))
      return { result: { result: results[verdict], summary } };
    options.onProgress?.(summary);
    return { dueInMs };
  }, options);
}
