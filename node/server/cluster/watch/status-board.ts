/** Keeps the latest status of every controller with this cluster's name, including this controller. */

import { parseJson } from '../../../../messaging/clients/api/client.js';
import type { Subscription } from '../../../../messaging/nats/connection.js';
import { type ClusterFacts, heard, isOfEarlierDirectory } from '../../../../messaging/rules/health/judge/members.js';
import { boundedCache } from '../../../../messaging/util/caches.js';
import { compiled } from '../../../../messaging/util/compiled-schema.js';
import { type NodeStatus, nodeStatusSchema } from '../../../../messaging/wire/schemas/status.js';
import { subjectToken } from '../../../../messaging/wire/subjects.js';
import { generationOf } from '../../../raft/index.js';
import type { Context } from '../../context/index.js';
import { SenderLimits } from '../../limits/senders.js';
import { PeerWatch } from './peers.js';
import type { SenderWatch } from './senders.js';

export interface HeardStatus {
  readonly status: NodeStatus;
  /** When the status was received, in milliseconds on the monotonic clock. */
  readonly heardAtMs: number;
  /**
   * Number of statuses of an earlier incarnation that arrived after a status of this incarnation. One may just have
   * been delayed, but two prove that a second process is running.
   */
  readonly strays: number;
  /** When the last stray status arrived, in milliseconds on the monotonic clock. */
  readonly strayAtMs: number;
}

export interface StatusBoardDeps {
  readonly senders: Pick<SenderWatch, 'mismatch'>;
}

/**
 * Rate limit on the statuses of one sender. A controller publishes at most one every 25 ms, so this leaves a margin.
 */
export const statusesPerSecondMax = 200;
/** Maximum size of a status. The status of the largest possible cluster is smaller. */
export const statusBytesMax = 512 * 1024;
/**
 * A process that is silent for this long is assumed to have exited, so a new process with its id is not a duplicate.
 */
const endedAfterMs = 5_000;
/** Maximum number of tracked controllers. The one that has been silent longest is evicted first. */
const controllersMax = 128;

type Life = Pick<NodeStatus, 'at' | 'startedAt' | 'incarnation'>;

/**
 * Which process has published a status with this controller's id. A frozen NATS server can deliver the statuses of the
 * predecessor after a restart. A twin with a slow clock looks the same, but itself recognises this process as a twin.
 */
export function authorOf(status: Life, own: Life | undefined): 'self' | 'predecessor' | 'twin' {
  // This process may have raised its incarnation since it published the status.
  if (own === undefined || (status.startedAt === own.startedAt && status.incarnation <= own.incarnation)) return 'self';
  return status.at < own.startedAt && status.incarnation < own.incarnation ? 'predecessor' : 'twin';
}

export class StatusBoard {
  readonly peers = new PeerWatch(controllersMax);
  readonly #heard = boundedCache<string, HeardStatus>(controllersMax);
  readonly #context: Context;
  readonly #deps: StatusBoardDeps;
  readonly #listeners = new Set<(status: NodeStatus) => void>();
  readonly #limits: SenderLimits;
  #subscription: Subscription | undefined;
  undecodable = 0;

  constructor(context: Context, deps: StatusBoardDeps) {
    this.#context = context;
    this.#deps = deps;
    this.#limits = new SenderLimits({
      perSecondMax: statusesPerSecondMax,
      sendersMax: 10 * controllersMax,
      now: () => context.clock.monotonicMs(),
    });
  }

  start(): void {
    const { connection, subjects, nodeId, signals } = this.#context;
    this.#subscription = connection.subscribe(subjects.status('*'), {
      callback: (error, message) => {
        if (error !== null) return;
        const isTooMuch =
          message.data.length > statusBytesMax || this.#limits.take(subjectToken(message.subject, 1)) > 0;
        if (isTooMuch) {
          this.undecodable += 1;
          return;
        }
        const parsed = compiled(nodeStatusSchema).safeParse(parseJson(message));
        if (!parsed.success) this.undecodable += 1;
        else if (parsed.data.node !== subjectToken(message.subject, 1))
          this.#deps.senders.mismatch('a status', parsed.data.node, subjectToken(message.subject, 1));
        else if (parsed.data.node !== nodeId) this.note(parsed.data);
        else {
          const author = authorOf(parsed.data, this.#heard.peek(nodeId)?.status);
          if (author === 'twin') signals.emit('twinHeard', parsed.data);
          if (author === 'self') this.peers.echoed(this.#context.clock.monotonicMs());
        }
      },
    });
  }

  stop(): void {
    this.#subscription?.unsubscribe();
  }

  /** Whether the status comes from the old data directory of an id that has been joined again. */
  #isReplaced({ node, clusterId, generation = 0 }: NodeStatus): boolean {
    const { state, storage } = this.#context;
    const meta = state.hasModel ? storage.model.meta() : undefined;
    return meta?.clusterId === clusterId && generation < generationOf(meta.configuration, node);
  }

  note(status: NodeStatus): void {
    if (status.node !== this.#context.nodeId && this.#isReplaced(status)) {
      // Pass the status to the listeners, which notify the sender of its removal. Do not store it, because it would
      // replace the status of the member that now has this id.
      for (const listener of this.#listeners) listener(status);
      return;
    }
    // A controller of another cluster is not the member with its id.
    if ((status.clusterId ?? this.#context.state.clusterId()) === this.#context.state.clusterId())
      this.peers.heard(status);
    const last = this.#heard.peek(status.node);
    const entry = last !== undefined && isOfEarlierDirectory(last.status, status) ? undefined : last;
    const held = entry?.status;
    const now = this.#context.clock.monotonicMs();
    const hasEnded = entry !== undefined && now - entry.heardAtMs > endedAfterMs;
    // Resetting a directory restarts its incarnation count, so the start time is also needed to tell which process is
    // later.
    if (
      entry !== undefined &&
      !hasEnded &&
      status.incarnation <= entry.status.incarnation &&
      status.startedAt <= entry.status.startedAt &&
      !isSameIncarnation(status, entry.status)
    ) {
      this.#heard.set(status.node, { ...entry, strays: entry.strays + 1, strayAtMs: now });
      return;
    }
    const sameIncarnation = held !== undefined && isSameIncarnation(status, held);
    if (held !== undefined && sameIncarnation && status.sequence < held.sequence) return;
    // The order of two processes is unclear if one has the higher incarnation and the other has the later start time.
    const isOrderUnclear =
      held !== undefined &&
      !hasEnded &&
      !sameIncarnation &&
      status.incarnation > held.incarnation !== status.startedAt > held.startedAt;
    const strayAtMs = isOrderUnclear ? now : (entry?.strayAtMs ?? Number.NEGATIVE_INFINITY);
    const strays = now - strayAtMs > endedAfterMs ? 0 : (entry?.strays ?? 0);
    this.#heard.set(status.node, {
      status,
      heardAtMs: now,
      strays: sameIncarnation || isOrderUnclear ? strays + (isOrderUnclear ? 1 : 0) : 0,
      strayAtMs,
    });
    for (const listener of this.#listeners) listener(status);
  }

  onStatus(listener: (status: NodeStatus) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  get(node: string): HeardStatus | undefined {
    return this.#heard.peek(node);
  }

  /** The statuses that were received in the last `withinMs`. */
  running(withinMs = endedAfterMs): readonly NodeStatus[] {
    const now = this.#context.clock.monotonicMs();
    return this.all().flatMap(({ status, heardAtMs }) => (now - heardAtMs <= withinMs ? [status] : []));
  }

  /** Ids of the other controllers of this cluster that have recently published a status. */
  othersOf(clusterId: string | null): readonly string[] {
    const ofCluster = this.running().filter((status) => clusterId !== null && status.clusterId === clusterId);
    return ofCluster.map(({ node }) => node).filter((node) => node !== this.#context.nodeId);
  }

  /** Returns the input for the evaluation of the cluster's health. */
  facts(cluster: string, isConnected: boolean): ClusterFacts {
    const now = this.#context.clock.monotonicMs();
    return {
      now,
      startedAt: 0,
      cluster,
      connection: { up: isConnected, since: now, lastHeardAt: now },
      nodes: new Map(this.all().map(({ status, heardAtMs }) => [status.node, heard(status, heardAtMs)])),
    };
  }

  all(): readonly HeardStatus[] {
    return [...this.#heard.values()].reverse();
  }
}

function isSameIncarnation(one: NodeStatus, other: NodeStatus): boolean {
  return one.incarnation === other.incarnation && one.startedAt === other.startedAt;
}
