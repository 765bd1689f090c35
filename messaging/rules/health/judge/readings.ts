/**
 * Extracts the values that the console draws as charts from a status. Each controller keeps its own values for
 * `readingSecondsMax`.
 */
import type { NodeStatus } from '../../../wire/schemas/status.js';
import { lagOf } from './members.js';

/** Seconds for which readings are kept and drawn: a quarter of an hour. */
export const readingSecondsMax = 900;

export const readingNames = [
  'commits',
  'proposals',
  'commitP50',
  'commitP99',
  'syncP99',
  'applyLag',
  'replicationLag',
  'reads',
  'requests',
  'routers',
] as const;
export type ReadingName = (typeof readingNames)[number];

/**
 * A value is null if the status does not report it. Counters are raw totals, from which the caller calculates rates.
 */
export type Readings = Readonly<Record<ReadingName, number | null>>;

export function readingsOf(status: NodeStatus): Readings {
  const { raft, counters, latency, state } = status;
  return {
    commits: raft?.commit ?? null,
    proposals: counters['proposals'] ?? null,
    commitP50: latency.commitP50Ms,
    commitP99: latency.commitP99Ms,
    syncP99: latency.syncP99Ms,
    applyLag: raft === null ? null : Math.max(0, raft.commit - raft.applied),
    replicationLag: replicationLag(status),
    reads: counters['reads'] ?? null,
    requests: counters['requests'] ?? null,
    routers: state === 'member' || state === 'standalone' ? status.routers.online : null,
  };
}

/**
 * The largest lag among the followers. Null unless the status is that of a leader, because only the leader knows it.
 */
function replicationLag({ raft, node }: NodeStatus): number | null {
  if (raft === null || raft.role !== 'leader') return null;
  const lags = raft.progress.filter((each) => each.id !== node).flatMap((each) => lagOf(each) ?? []);
  return lags.length === 0 ? null : Math.max(...lags);
}
