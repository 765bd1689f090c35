/**
 * Finds two clusters of the same name on one NATS. Such clusters began while they could not hear each other. Both answer
 * requests to "the leader", and the wrong one may acknowledge a write. All members judge by the same statuses which cluster
 * goes on answering: the one with more voters, then the one that began first. The others stand aside: they keep their data,
 * report the conflict, and answer nobody until an operator has decided.
 *
 * A cluster counts from the moment it is heard with a quorum, so that the remains of a dead cluster stop nobody. It counts
 * for as long as any of its members is heard, so that an election in it changes nothing.
 */
import type { NodeStatus } from '../../../messaging/schemas/status.js';
import { shellWord } from '../../../messaging/text/shell-word.js';
import type { Context } from '../context/index.js';

/** The properties that decide between clusters of one name. */
export interface Standing {
  readonly clusterId: string;
  readonly voters: number;
  /** Time of the cluster's beginning in milliseconds since 1970, by its founder's clock. */
  readonly begunAt: number;
}

/** A cluster without any status for this long is gone. */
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

  /** Whether another cluster of this name is heard, whichever takes precedence. */
  get isAnyHeard(): boolean {
    return this.#rivals.size > 0;
  }

  /**
   * Takes every status that is heard, including this controller's own, and also removes clusters that are no longer heard. A
   * status with this controller's id may come from another process.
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

/** Null if the controller belongs to no cluster. */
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

/** Whether the controller's cluster takes writes, as far as the controller knows. */
export function isServed({ state, raft }: NodeStatus): boolean {
  return state === 'standalone' || (state === 'member' && raft?.hasQuorum === true);
}
