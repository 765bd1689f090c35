import type { ApiClient } from '../../../../messaging/clients/api/client.js';
import {
  type CommandVerdict,
  type Evidence,
  judgeCommand,
  type RouterConfig,
} from '../../../../messaging/rules/rollout/command-verdict.js';
import { probationWaitMaxMs } from '../../../../messaging/rules/rollout/probation.js';
import { isSettled } from '../../../../messaging/rules/rollout/report-verdict.js';
import type { Position } from '../../../../messaging/wire/position.js';
import type { ReportSummary } from '../../../../messaging/wire/schemas/rollout.js';
import type { Baseline } from './baseline.js';
import { pollReports, type ReportPolling } from './poll-reports.js';
import { ProbationWatch } from './probation-watch.js';

export interface FollowOptions extends ReportPolling, Pick<Evidence, 'tolerate' | 'excused'> {
  /** Position of the command's last write. If null, the whole model is awaited, and every rejection counts. */
  readonly position: Position | null;
  readonly timeoutMs: number;
  /** Selects the routers before each poll. Default: those that the change concerns. */
  readonly routers?: () => Promise<readonly string[]>;
  /** Which routers count as lost; see `routers.rollout`. If absent, a router that restarts is awaited. */
  readonly lost?: 'unconfirmed' | 'any' | undefined;
  /** Ignores the routers that were lost up to this position. */
  readonly lostAfter?: Position | undefined;
  /** The routers that were online before the write. Without it, only the leader's knowledge is used. */
  readonly baseline?: Baseline | undefined;
  /** Reads the verdicts on the configs of these routers. Without it, only the summary is judged. */
  readonly readConfigs?: () => Promise<readonly RouterConfig[]>;
  /** Whether the wait goes on, beyond `timeoutMs`, while a router can still take its new config back. */
  readonly awaitsProbation?: boolean | undefined;
  readonly onProgress?: (summary: ReportSummary) => void;
}

export interface WriteOutcome {
  readonly verdict: CommandVerdict;
  readonly configs: readonly RouterConfig[];
  readonly summary: ReportSummary;
}

/** Routers normally report without being asked. After this time, the leader prompts those that have not reported. */
const promptAfterMs = 400;
/** How much longer to wait for the other routers once the change has certainly failed. */
const afterFailureMs = 2_000;
/**
 * A new leader expects a report from every router of the model. After this time, routers of which it has no record are no
 * longer awaited.
 */
const unrecordedMaxMs = 2_000;

/**
 * Polls until the verdict is certain or the timeout expires. A rejection that is still present at the timeout counts as a
 * failure.
 */
export function followWrite(client: ApiClient, options: FollowOptions): Promise<WriteOutcome> {
  const { timeoutMs, signal, lost, lostAfter, baseline, tolerate, excused } = options;
  const params = {
    allRejections: options.position === null,
    concerned: true,
    lostAfter,
    awaitsProbation: options.awaitsProbation,
  };
  let position = options.position ?? undefined;
  let rejectingSinceMs = new Map<string, number>();
  let failedAtMs: number | undefined;
  const probation = new ProbationWatch(options.position !== null);
  const judge = (summary: ReportSummary, nowMs: number, configs?: readonly RouterConfig[]): CommandVerdict => {
    const { rejections } = summary;
    rejectingSinceMs = new Map(rejections.map(({ router }) => [router, rejectingSinceMs.get(router) ?? nowMs]));
    const open = rejections.filter((each) => !isSettled(each, nowMs - (rejectingSinceMs.get(each.router) ?? nowMs)));
    return judgeCommand({ summary, configs, tolerate, excused, retrying: new Set(open.map(({ router }) => router)) });
  };
  return pollReports<WriteOutcome>(async (elapsed) => {
    const elapsedMs = elapsed();
    const timed = {
      prompt: elapsedMs >= promptAfterMs,
      knownOnly: elapsedMs >= unrecordedMaxMs,
      // During its probation, a router may die of a change that it has confirmed.
      lost: lost && probation.hasBegun ? ('any' as const) : lost,
    };
    const limitMs = timeoutMs + (probation.hasBegun ? probationWaitMaxMs : 0);
    const routers = options.routers && [...(await options.routers())];
    let summary = await client.request('routers.rollout', { ...params, ...timed, routers, position }, { signal });
    position = summary.position;
    summary = probation.withLost(summary);
    const dueInMs = (): number => Math.min(limitMs, (failedAtMs ?? Infinity) + afterFailureMs) - elapsedMs;
    let verdict = judge(summary, elapsed());
    // The rest of the evidence is expensive, so it is read only for an answer that may be the last one.
    if (!verdict.isOpen || dueInMs() <= 0) {
      summary = (await baseline?.addLostRouters(client, summary, routers)) ?? summary;
      const configs = (await options.readConfigs?.()) ?? [];
      verdict = judge(summary, elapsed(), configs);
      if (!verdict.isOpen || dueInMs() <= 0) {
        const isWatched = options.awaitsProbation && verdict.outcome !== 'failed';
        const { isOver, ...named } = isWatched ? probation.look(configs, elapsedMs) : { isOver: true };
        summary = { ...summary, ...named };
        if (isOver) return { result: { verdict, summary, configs } };
        options.onProgress?.(summary);
        return { dueInMs: Infinity };
      }
    }
    failedAtMs = verdict.isDoomed ? (failedAtMs ?? elapsed()) : undefined;
    options.onProgress?.(summary);
    return { dueInMs: dueInMs() };
  }, options);
}
