/** The note for a cluster whose election timeout has grown, or whose leader changes often. It never affects the level. */
import { formatDuration, listed } from '../../util/words.js';
import type { Instability } from '../../wire/schemas/status.js';
import { instabilityWindowMs } from './limits.js';
import { type ClusterFacts, isFresh } from './members.js';
import type { Reason } from './reason.js';

/** Restarting three controllers without a hand-over can cause three elections. */
const electionsMax = 3;

type Report = Instability & { readonly node: string };

export function instabilityReasons(facts: ClusterFacts): readonly Reason[] {
  const reports = [...facts.nodes.values()]
    .filter((record) => isFresh(facts, record))
    .flatMap(({ status: { node, instability } }) => (instability === undefined ? [] : { node, ...instability }));
  const elections = largest(reports, 'elections');
  const addedMs = largest(reports, 'addedMs');
  if (elections <= electionsMax && addedMs === 0) return [];
  const configuredMs = largest(reports, 'electionTimeoutMs');
  const { cause, remedy } = likelyCause(reports);
  const note = { level: 'info', node: null } as const;
  if (elections > electionsMax)
    return [
      {
        ...note,
        code: 'leader-changes-often',
        sentence: `There were ${elections} unrequested elections within ${instabilityWindowMs / 60_000} minutes. ${cause}`,
        remedy: `${remedy} Otherwise, give all controllers an --election-timeout above ${formatDuration(Math.max(configuredMs + addedMs, longestPauseMs(reports)))}, which also slows a failover.`,
      },
    ];
  return [
    {
      ...note,
      code: 'election-timeout-grown',
      sentence: `The election timeout has grown from ${formatDuration(configuredMs)} to ${formatDuration(configuredMs + addedMs)}, so a failover takes longer. ${cause}`,
      remedy: `${remedy} The timeout returns after five calm minutes; --election-timeout sets a fixed one.`,
    },
  ];
}

function largest(reports: readonly Report[], field: keyof Instability): number {
  return Math.max(0, ...reports.map((report) => report[field]));
}

function longestPauseMs(reports: readonly Report[]): number {
  return Math.max(largest(reports, 'silenceMs'), largest(reports, 'processorStallMs'), largest(reports, 'diskStallMs'));
}

/** A stall explains a silence if it lasted at least half as long. Otherwise, the processes ran, but were not heard. */
function likelyCause(reports: readonly Report[]): { readonly cause: string; readonly remedy: string } {
  const isDisk = largest(reports, 'diskStallMs') > largest(reports, 'processorStallMs');
  const field = isDisk ? 'diskStallMs' : 'processorStallMs';
  const silenceMs = largest(reports, 'silenceMs');
  const stalled = reports.filter((report) => report[field] > silenceMs / 2).map(({ node }) => node);
  if (stalled.length === 0)
    return {
      cause: `The likely cause is the network${silenceMs === 0 ? ', or controllers that crash' : ''}.`,
      remedy: `Check the NATS servers and the links to them${silenceMs === 0 ? ', and the uptime of the controllers' : ''}.`,
    };
  const evidence = `${listed(stalled.toSorted())} stood still for up to ${formatDuration(largest(reports, field))}`;
  return isDisk
    ? { cause: `The likely cause is the disk: ${evidence}.`, remedy: 'Use a faster disk, or one that is not shared.' }
    : {
        cause: `The likely cause is the processor: ${evidence}.`,
        remedy: 'Reduce the load there, or raise the CPU limit.',
      };
}
