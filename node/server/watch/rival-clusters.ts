/**
 * Detects two clusters with the same name on one NATS system, which can happen if they were founded while they could
 * not reach each other. Both would answer requests to "the leader", and the wrong one might acknowledge a write. From
 * the same statuses, all members decide which cluster keeps answering: the one with more voters or, in a tie, the older
 * one. The other clusters *stand aside*: they keep their data, report the conflict, and answer no requests until an
 * operator resolves it.
 *
 * A cluster becomes a rival only once it reports a quorum, so that the remains of a dead cluster cannot stop a live
 * one. It remains a rival as long as any of its members publishes a status, so that an election in it changes nothing.
 */
import type { NodeStatus } from '../../../messaging/schemas/status.js';
import { shellWord } from '../../../messaging/util/shell-word.js';
import type { Context } from '../context/index.js';

/** The properties that decide which of several clusters with the same name has priority. */
export interface Standing {
  readonly clusterId: string;
  readonly voters: number;
  /** When the cluster was founded, in milliseconds since 1970 by its founder's clock. */
  readonly begunAt: number;
}

/** A cluster is forgotten if none of its members has published a status for this long. */
const forgottenMs = 10_000;
const rivalsMax = 16;
const alarm = 'standing-aside';

export class RivalClusters {
  readonly #context: Context;
  readonly #rivals = new Map<string, Standing & { readonly heardAtMs: number }>();
  #own: Standing | null = null;
  #standsAside = false;

  constructor(context: Context) {
    this.#context = context;
  }

  get standsAside(): boolean {
    return this.#standsAside;
  }

  /** Whether another cluster with this name is present, regardless of which has priority. */
  get isAnyHeard(): boolean {
    return this.#rivals.size > 0;
  }

  /**
   * Called for every received status, including this controller's own. Also forgets the clusters that have gone silent.
   * `isOwn` can be overridden because a status with this controller's id may come from another process.
   */
  heard(status: NodeStatus, isOwn = status.node === this.#context.nodeId): void {
    const { clock, signals } = this.#context;
    const standing = standingOf(status);
    const heardAtMs = clock.monotonicMs();
    if (isOwn) this.#own = standing;
    else if (standing !== null && (this.#rivals.has(standing.clusterId) || isServed(status)))
      this.#rivals.set(standing.clusterId, { ...standing, heardAtMs });
    for (const [clusterId, rival] of this.#rivals)
      if (
        clusterId === this.#own?.clusterId ||
        heardAtMs - rival.heardAtMs > forgottenMs ||
        this.#rivals.size > rivalsMax
      )
        this.#rivals.delete(clusterId);
    const own = this.#own;
    const first = own === null ? undefined : [...this.#rivals.values()].find((rival) => outranks(rival, own));
    this.#tell(status.cluster, first);
    if (this.#standsAside === (first !== undefined)) return;
    this.#standsAside = first !== undefined;
    signals.emit('rivalsChanged');
  }

  #tell(cluster: string, first: Standing | undefined): void {
    const { alarms, dataDirectory } = this.#context;
    if (first === undefined) return alarms.clear(alarm);
    alarms.raise(alarm, {
      code: alarm,
      severity: 'error',
      message: `another cluster named ${cluster} has priority (cluster id ${first.clusterId}, ${first.voters} ${first.voters === 1 ? 'voter' : 'voters'}): this one answers no requests and serves no routers`,
      remedy: `Stop this controller, make it blank (\`quorate reset --data-dir ${shellWord(dataDirectory)}\`), and join it. If this cluster is the right one, stop the controllers of the other instead.`,
    });
  }
}

/** Returns the standing of the controller's cluster, or null if the controller belongs to no cluster. */
export function standingOf({ clusterId, state, raft, members }: NodeStatus): Standing | null {
  if (clusterId === null || (state !== 'member' && state !== 'standalone')) return null;
  const begunAt = Math.min(...members.map(({ addedAt }) => addedAt));
  return { clusterId, voters: raft?.configuration.voters.length ?? 1, begunAt };
}

export function outranks(one: Standing, other: Standing): boolean {
  if (one.voters !== other.voters) return one.voters > other.voters;
  if (one.begunAt !== other.begunAt) return one.begunAt < other.begunAt;
  return one.clusterId < other.clusterId;
}

/** Whether the controller's cluster accepts writes, as far as the controller knows. */
export function isServed({ state, raft }: NodeStatus): boolean {
  return state === 'standalone' || (state === 'member' && raft?.hasQuorum === true);
}
