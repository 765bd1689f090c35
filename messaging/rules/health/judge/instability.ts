/** The note for a cluster whose election timeout has grown, or whose leader changes often. It never affects the level. */
import { listed } from '../../../util/words.js';
import type { Instability } from '../../../wire/schemas/status.js';
import type { Reason } from '../word/reason.js';
import { instabilityWindowMs } from './limits.js';
import { type ClusterFacts, isFresh } from './members.js';

/** Restarting three controllers without a hand-over can cause three elections. */
const electionsMax = 3;

type Report = Instability & { readonly node: string };

export function instabilityReasons(facts: ClusterFacts): readonly Reason[] {
  const reports = [...facts.nodes.values()]
    .filter((record) => isFresh(facts, record))
    .flatMap(({ status: { node, instability } }) => (instability === undefined ? [] : { node, ...instability }));
  const isRestless = largest(reports, 'elections') > electionsMax;
  return [
    ...(isRestless ? [electionsNote(reports)] : []),
    ...(largest(reports, 'addedMs') > 0 ? [timeoutNote(reports)] : []),
  ];
}

function electionsNote(reports: readonly Report[]): Reason {
  const { cause, remedy } =
    largest(reports, 'longStallMs') > 0 ? stallCause(reports, 'longStallMs') : likelyCause(reports);
  const fields = ['electionTimeoutMs', 'silenceMs', 'processorStallMs', 'diskStallMs', 'longStallMs'] as const;
  const longestMs = Math.max(...fields.map((field) => largest(reports, field)));
  return {
    code: 'leader-changes-often',
    level: 'info',
    sentence: `There were ${largest(reports, 'elections')} unrequested elections within ${instabilityWindowMs / 60_000} minutes. ${cause}`,
    remedy: `${remedy} Otherwise, give all controllers an --election-timeout above ${timeText(longestMs)}, which also slows a failover.`,
    node: null,
  };
}

function timeoutNote(reports: readonly Report[]): Reason {
  const { cause, remedy } = likelyCause(reports);
  const configuredMs = largest(
    reports.filter(({ addedMs }) => addedMs > 0),
    'electionTimeoutMs',
  );
  return {
    code: 'election-timeout-grown',
    level: 'info',
    sentence: `The election timeout has grown from ${timeText(configuredMs)} to ${timeText(configuredMs + largest(reports, 'addedMs'))}, so a failover takes longer. ${cause}`,
    remedy: `${remedy} The timeout returns after five calm minutes; --election-timeout sets a fixed one.`,
    node: null,
  };
}

function largest(reports: readonly Report[], field: keyof Instability): number {
  return Math.max(0, ...reports.map((report) => report[field]));
}

/** Rounds up, because the operator may derive a timeout from it. */
function timeText(durationMs: number): string {
  return durationMs < 1_000 ? `${durationMs} ms` : `${Math.ceil(durationMs / 100) / 10} s`;
}

interface Diagnosis {
  readonly cause: string;
  readonly remedy: string;
}

/** A stall explains a silence if it lasted at least half as long. Otherwise, the processes ran, but were not heard. */
function likelyCause(reports: readonly Report[]): Diagnosis {
  // Some pauses of a process fall into a sync, so the disk is blamed only if nothing similar happens outside of syncs.
  const isDisk = largest(reports, 'diskStallMs') > 2 * largest(reports, 'processorStallMs');
  const silenceMs = largest(reports, 'silenceMs');
  if (Math.max(largest(reports, 'diskStallMs'), largest(reports, 'processorStallMs')) > silenceMs / 2)
    return stallCause(reports, isDisk ? 'diskStallMs' : 'processorStallMs');
  return {
    cause: `The likely cause is the network${silenceMs === 0 ? ', or controllers that crash' : ''}.`,
    remedy: `Check the NATS servers and the links to them${silenceMs === 0 ? ', and the uptime of the controllers' : ''}.`,
  };
}

const stalls = {
  processorStallMs: { part: 'the processor', remedy: 'Reduce the load there, or raise the CPU limit.' },
  diskStallMs: { part: 'the disk', remedy: 'Use a faster disk, or one that is not shared.' },
  longStallMs: { part: 'the processor or the disk', remedy: 'Check the load, the swap and the disk there.' },
} as const;

function stallCause(reports: readonly Report[], field: keyof typeof stalls): Diagnosis {
  const { part, remedy } = stalls[field];
  const longestMs = largest(reports, field);
  const stalled = reports.filter((report) => report[field] > longestMs / 2).map(({ node }) => node);
  return {
    cause: `The likely cause is ${part}: ${listed(stalled.toSorted())} stood still for up to ${timeText(longestMs)}.`,
    remedy,
  };
}
