/**
 * Detects two clusters with the same name on one NATS system, which can happen if they were founded while they could
 * not reach each other. Both would answer requests to "the leader", and the wrong one might acknowledge a write. From
 * the same statuses, all members decide which cluster keeps answering: the one with more voters or, in a tie, the older
 * one. The other clusters *stand aside*: they keep their data, report the conflict, and answer no requests until an
 * operator resolves it.
 *
 * A cluster becomes a rival only once it reports a quorum, so that the remains of a dead cluster cannot stop a live
 * one. It remains a rival as long as any of its members publishes a status, so that an election in it changes nothing.
 *
 * A cluster that an operator has replaced is not ranked. It is *superseded*: it stands aside for good, even while its
 * successor is down, because the routers no longer follow it.
 */

import {
  contentsInWords,
  contentsOf,
  outranks,
  remedyAmong,
  type Standing,
  standingOf,
} from '../../../../messaging/rules/health/advise/two-clusters.js';
import { boundedCache } from '../../../../messaging/util/caches.js';
import { shellOption, shellWord } from '../../../../messaging/util/shell-word.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import type { NodeStatus } from '../../../../messaging/wire/schemas/status.js';
import {
  type ClusterLineage,
  noteSuccessor,
  readLineage,
  type Successor,
  supersedes,
} from '../../../storage/lineage.js';
import type { Context } from '../../context/index.js';

/** A cluster is forgotten if none of its members has published a status for this long. */
const forgottenMs = 10_000;
const rivalsMax = 16;
const controllersMax = 128;
const alarm = 'standing-aside';

export class RivalClusters {
  readonly #context: Context;
  readonly #rivals = new Map<string, Standing & { readonly heardAtMs: number }>();
  /** The last statuses, by cluster and id, because two clusters may use the same ids. */
  readonly #heard = boundedCache<string, { readonly status: NodeStatus; readonly heardAtMs: number }>(controllersMax);
  #own: Standing | null = null;
  /** Null until this controller has started. */
  #lineage: ClusterLineage | null = null;
  #standsAside = false;
  #isSuperseded = false;

  constructor(context: Context) {
    this.#context = context;
  }

  get standsAside(): boolean {
    return this.#standsAside;
  }

  get isSuperseded(): boolean {
    return this.#isSuperseded;
  }

  /** Guards the reads and writes that are addressed to this controller by its id. @throws QuorateError `cluster-exists` */
  refuseIfSuperseded(): void {
    if (this.#isSuperseded)
      throw new QuorateError('cluster-exists', `the cluster of ${this.#context.nodeId} was replaced by another one`, {
        remedy: 'Send the request to a controller of its successor; `quorate status` lists them.',
      });
  }

  /** Reads from the disk whether this cluster is superseded. Call this before the controller begins to answer. */
  recall(): void {
    this.#lineage = readLineage(this.#context.storage);
    this.#decide();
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
    const heardAtMs = this.#context.clock.monotonicMs();
    this.#heard.set(`${status.clusterId} ${status.node}`, { status, heardAtMs });
    for (const [key, each] of [...this.#heard]) if (heardAtMs - each.heardAtMs > forgottenMs) this.#heard.delete(key);
    if (isOwn) {
      this.#own = standingOf(status);
      this.#lineage = status;
    } else this.#heardOther(status, heardAtMs);
    for (const [clusterId, rival] of this.#rivals)
      if (
        clusterId === this.#own?.clusterId ||
        heardAtMs - rival.heardAtMs > forgottenMs ||
        this.#rivals.size > rivalsMax
      )
        this.#rivals.delete(clusterId);
    this.#decide();
  }

  /** The remedy for this cluster and the one with this id. */
  remedyFor(clusterId: string | null): string {
    return remedyAmong(this.#statuses(), this.#lineage?.clusterId ?? null, clusterId);
  }

  #statuses(): readonly NodeStatus[] {
    return [...this.#heard.values()].reverse().map(({ status }) => status);
  }

  #heardOther(status: NodeStatus, heardAtMs: number): void {
    const { storage, signals, state } = this.#context;
    const own = this.#lineage;
    const isOpen = own !== null && own.supersededBy === undefined && state.hasModel;
    if (isOpen && noteSuccessor(storage.raft, status, own)) this.#lineage = readLineage(storage);
    const standing = standingOf(status);
    if (standing === null) return;
    const isPredecessor = own !== null && supersedes(own, status);
    // Answer at once, so that a returning predecessor hears of this cluster before it has elected a leader.
    if (isPredecessor && status.supersededBy === undefined) signals.emit('statusChanged');
    if (isPredecessor || status.supersededBy !== undefined) this.#rivals.delete(standing.clusterId);
    else if (this.#rivals.has(standing.clusterId) || isServed(status))
      this.#rivals.set(standing.clusterId, { ...standing, heardAtMs });
  }

  #decide(): void {
    const own = this.#own;
    const successor = this.#lineage?.supersededBy;
    const first = own === null ? undefined : [...this.#rivals.values()].find((rival) => outranks(rival, own));
    if (successor === undefined) this.#reportRival(first);
    else this.#reportSuccessor(successor);
    const isSuperseded = successor !== undefined;
    const standsAside = isSuperseded || first !== undefined;
    if (this.#standsAside === standsAside && this.#isSuperseded === isSuperseded) return;
    this.#standsAside = standsAside;
    this.#isSuperseded = isSuperseded;
    this.#context.signals.emit('rivalsChanged');
  }

  #reportSuccessor({ clusterId }: Successor): void {
    const { alarms, cluster, dataDirectory, nodeId } = this.#context;
    const clusters = [this.#lineage?.clusterId, clusterId].map((id) =>
      contentsOf(this.#statuses().filter((each) => each.clusterId === id)),
    );
    const held = clusters.flatMap((each) => (each.controllers.length === 0 ? [] : `The ${contentsInWords(each)}. `));
    const restore = clusters[1]?.entities === 0 ? ' Give it to the successor: `quorate restore FILE`.' : '';
    alarms.raise(alarm, {
      code: alarm,
      severity: 'error',
      message: `the cluster of ${nodeId} was replaced by another one named ${cluster} (cluster id ${clusterId}): it answers no requests and serves no routers, even while that one is down`,
      remedy: `${held.join('')}Save the model of ${nodeId}, which may have changes that its successor lacks: \`quorate snapshot save FILE ${shellOption('node', nodeId)}\`.${restore} After a crash, only a snapshot from its disk has its last writes. Then stop ${nodeId}, and make it blank: \`quorate reset --data-dir ${shellWord(dataDirectory)}\`. If the successor is lost, stop all controllers, and begin from the newest file: \`quorate restore --from FILE --id ID --data-dir DIR\`.`,
    });
  }

  #reportRival(first: Standing | undefined): void {
    const { alarms, cluster } = this.#context;
    if (first === undefined) return alarms.clear(alarm);
    alarms.raise(alarm, {
      code: alarm,
      severity: 'error',
      message: `another cluster named ${cluster} has priority (cluster id ${first.clusterId}, ${first.voters} ${first.voters === 1 ? 'voter' : 'voters'}): this one answers no requests and serves no routers`,
      remedy: this.remedyFor(first.clusterId),
    });
  }
}

/** Whether the controller's cluster accepts writes, as far as the controller knows. */
export function isServed({ state, raft }: NodeStatus): boolean {
  return state === 'standalone' || (state === 'member' && raft?.hasQuorum === true);
}

/** The error that stops a controller of a superseded cluster whose id a controller of the successor uses. */
export function idOfSuccessor({ nodeId, dataDirectory }: { nodeId: string; dataDirectory: string }): QuorateError {
  return new QuorateError(
    'id-in-use',
    `the cluster of this data directory was replaced, and a controller of its successor is running as ${nodeId}`,
    `Leave the other controller running. To use this machine again, make it blank with \`quorate reset --data-dir ${shellWord(dataDirectory)}\` (a backup is kept), and start it with another --id.`,
  );
}
