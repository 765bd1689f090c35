/**
 * Decides whether the routers run what a command has changed, which sets the command's exit code. Every command that waits for
 * routers uses this verdict. It rests on the leader's summary of the change, which covers entities of all kinds, and on the
 * leader's verdict on each config, which `quorate routers configs` shows too. Pure.
 *
 * Example: a command changes the nginx config of five routers, and tolerates one failure. Router a runs the config, b is offline,
 * c runs it but has an exporter that was edited by hand, d rejects it, and e has no rule for it. The command fails because of d
 * and e, and also mentions b and c.
 */
import type { ReportSummary } from '../../wire/schemas/rollout.js';
import type { ConfigCause, RunningConfig } from '../../wire/schemas/running-configs.js';
import { toleratedAmong } from '../rollout-policy/settings.js';
import { lossOf } from './reports.js';

/** The verdict on one config of one online router. */
export interface RouterConfig {
  readonly router: string;
  readonly row: RunningConfig;
  /** True if the command has changed this config or, in a run without changes, if the command's files describe it. */
  readonly isOwn: boolean;
}

/** One entry for each router of these rows. A config is the command's own if its row is `changed`. */
export const routerConfigsOf = (rows: readonly RunningConfig[]): readonly RouterConfig[] =>
  rows.flatMap((row) => row.routers.map((router) => ({ router, row, isOwn: row.changed === true })));

interface Summary extends Pick<ReportSummary, 'counts' | 'lost' | 'pending' | 'unconfirmed'> {
  readonly rejections: readonly Pick<ReportSummary['rejections'][number], 'router' | 'reason' | 'unverified'>[];
}

export interface Evidence {
  /** The summary of the routers that the command concerns. */
  readonly summary: Summary;
  readonly configs?: readonly RouterConfig[] | undefined;
  /** A count or a percentage. */
  readonly tolerate?: string | undefined;
  /** The routers that a rollout has already found to be within the tolerance. */
  readonly excused?: readonly string[] | undefined;
  /** The routers of `summary.rejections` whose next attempt may succeed. */
  readonly retrying?: ReadonlySet<string> | undefined;
}

/** The reasons for which an online router counts against a command. The failure is named after the first one that occurs. */
export const faultCauses = [
  'rejected',
  'lost',
  'unverified',
  'edited',
  'no-rule',
  'unhealthy',
  'clone',
  'paused',
  'pending',
] as const;
export type FaultCause = (typeof faultCauses)[number];

export interface Fault {
  readonly router: string;
  readonly cause: FaultCause;
  /** The type of the config, if the fault was found in the verdict on one. */
  readonly type?: string;
  readonly reason?: string | undefined;
}

export interface CommandVerdict {
  /** `unconfirmed`: the command succeeds, but no router has shown that it runs the change. */
  readonly outcome: 'confirmed' | 'unconfirmed' | 'failed';
  /** Whether a router that is pending or retrying may still confirm the change. */
  readonly isOpen: boolean;
  /** Whether the command fails whatever the pending and the retrying routers report. */
  readonly isDoomed: boolean;
  /** The number of online routers that do not run the change. If there are many, `faults` does not list them all. */
  readonly faulty: number;
  readonly faults: readonly Fault[];
  /** The command's configs for which no report says whether they run. They do not fail the command. */
  readonly unproven: readonly RouterConfig[];
  /** Configs that the command has not changed, and that its routers do not run. They do not fail the command. */
  readonly earlier: readonly RouterConfig[];
}

export function judgeCommand(evidence: Evidence): CommandVerdict {
  const { summary, configs = [], tolerate, retrying = new Set() } = evidence;
  const { counts } = summary;
  const excused = new Set(evidence.excused);
  const own = configs.filter(({ isOwn }) => isOwn);
  const reported = reportedFaults(summary);
  // Skip the configs of routers that the summary already names. A router may still be working on the change.
  const named = new Set(reported.map(({ router }) => router));
  const found = own.flatMap(({ router, row: { cause, type, reason } }): Fault | [] =>
    isFault(cause) && !named.has(router) ? { router, cause, type, reason } : [],
  );
  const faults = [...reported, ...found];
  // The summary lists only the first routers of each state, and counts the rest. Those unnamed routers may be among `found`.
  const unnamed = {
    rejected: counts.rejected - summary.rejections.length,
    lost: (counts.lost ?? 0) - (summary.lost?.length ?? 0),
    pending: counts.pending - summary.pending.length,
  };
  const isRejection = ({ cause }: Fault): boolean => cause === 'rejected' || cause === 'unverified';
  const isPending = ({ cause }: Fault): boolean => cause === 'pending';
  const unseen = {
    rejected: Math.max(0, unnamed.rejected - countOf(found.filter(isRejection))),
    pending: Math.max(0, unnamed.pending - countOf(found.filter(isPending))),
  };
  const faulty = countOf(faults) + unseen.rejected + unseen.pending + unnamed.lost;

  const mayPass = (fault: Fault): boolean =>
    isPending(fault) ||
    (isRejection(fault) && (named.has(fault.router) ? retrying.has(fault.router) : retrying.size > 0));
  const certain =
    countOf(faults.filter((each) => !mayPass(each))) + unnamed.lost + (retrying.size ? 0 : unseen.rejected);
  const isOpen = unseen.pending > 0 || faults.some((each) => mayPass(each) && !excused.has(each.router));

  const faultyRouters = new Set(faults.map(({ router }) => router));
  const taken = counts.applied + (counts.stopped ?? 0) + (counts.disabled ?? 0);
  const isConfirmed =
    own.length > 0
      ? own.some(({ router, row }) => row.cause === undefined && !faultyRouters.has(router))
      : taken > 0 && summary.unconfirmed !== true;
  const online = taken + counts.received + counts.rejected + counts.pending + (counts.lost ?? 0);
  const reached = Math.max(online, countOf(configs.filter(({ isOwn }) => isOwn)));
  const forgiven = [...excused].filter((router) => faultyRouters.has(router)).length;
  const tolerated = Math.max(toleratedAmong(reached, tolerate), forgiven);
  // As in a stage, the tolerance does not cover a change that no router runs.
  const hasFailed = faulty > (isConfirmed ? tolerated : forgiven);
  return {
    outcome: hasFailed ? 'failed' : isConfirmed ? 'confirmed' : 'unconfirmed',
    isOpen,
    isDoomed: certain > tolerated,
    faulty,
    faults,
    unproven: own.filter(
      ({ router, row: { cause } }) => cause && cause !== 'waiting' && !isFault(cause) && !faultyRouters.has(router),
    ),
    earlier: configs.filter(
      ({ isOwn, row }) => !isOwn && isFault(row.cause) && !['pending', 'unhealthy', 'paused'].includes(row.cause),
    ),
  };
}

function isFault(cause: ConfigCause | undefined): cause is ConfigCause & FaultCause {
  return faultCauses.some((each) => each === cause);
}

function reportedFaults({ rejections, lost = [], pending }: Summary): readonly Fault[] {
  return [
    ...rejections.map(
      ({ router, reason, unverified }): Fault => ({ router, cause: unverified ? 'unverified' : 'rejected', reason }),
    ),
    ...lost.map((each): Fault => ({ ...lossOf(each), cause: 'lost' })),
    ...pending.map((router): Fault => ({ router, cause: 'pending' })),
  ];
}

const countOf = (all: readonly { readonly router: string }[]): number => new Set(all.map(({ router }) => router)).size;
