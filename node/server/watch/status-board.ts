/** The last status of every controller with this cluster's name, itself included. */
import { parseJson } from '../../../messaging/api-client.js';
import { type ClusterFacts, heard, isOfEarlierDirectory } from '../../../messaging/health/members.js';
import type { Subscription } from '../../../messaging/nats/connection.js';
import { type NodeStatus, nodeStatusSchema } from '../../../messaging/schemas/status.js';
import { subjectToken } from '../../../messaging/subjects.js';
import { generationOf } from '../../raft/index.js';
import type { Context } from '../context/index.js';
import { SenderLimits } from '../limits/senders.js';
import type { SenderWatch } from './senders.js';

export interface HeardStatus {
  readonly status: NodeStatus;
  /** Monotonic, milliseconds. */
  readonly heardAtMs: number;
  /** Statuses of an earlier incarnation that arrived after this one's. One may be late; two prove a second process. */
  readonly strays: number;
  /** Monotonic time of the last of them, in milliseconds. */
  readonly strayAtMs: number;
}

export interface StatusBoardParts {
  readonly senders: Pick<SenderWatch, 'mismatch'>;
}

/** Bound on statuses per second. A controller publishes one every 25 ms at most, so this leaves room. */
const statusesPerSecondMax = 200;
/** Bound on the size of a status, above that of the largest possible cluster. */
const statusBytesMax = 512 * 1024;
/** A process that is silent for this long has ended, so a new one with its id is no duplicate. */
const endedAfterMs = 5_000;
/** Bound on remembered controllers; the one that was silent longest is forgotten first. */
const controllersMax = 128;

export class StatusBoard {
  readonly #heard = new Map<string, HeardStatus>();
  readonly #context: Context;
  readonly #parts: StatusBoardParts;
  readonly #listeners = new Set<(status: NodeStatus) => void>();
  readonly #limits: SenderLimits;
  #subscription: Subscription | undefined;
  undecodable = 0;

  constructor(context: Context, parts: StatusBoardParts) {
    this.#context = context;
    this.#parts = parts;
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
        const parsed = nodeStatusSchema.safeParse(parseJson(message));
        if (!parsed.success) this.undecodable += 1;
        else if (parsed.data.node !== subjectToken(message.subject, 1))
          this.#parts.senders.mismatch('a status', parsed.data.node, subjectToken(message.subject, 1));
        else if (parsed.data.node !== nodeId) this.note(parsed.data);
        else if (!this.#isOwn(parsed.data)) signals.emit('twinHeard', parsed.data);
      },
    });
  }

  stop(): void {
    this.#subscription?.unsubscribe();
  }

  /** Our own statuses are noted before they are published. */
  #isOwn(status: NodeStatus): boolean {
    const own = this.#heard.get(this.#context.nodeId)?.status;
    // This process may have raised its incarnation since it published the status.
    return own === undefined || (status.startedAt === own.startedAt && status.incarnation <= own.incarnation);
  }

  /** Whether the status comes from an old directory of an id that was joined again. */
  #isReplaced({ node, clusterId, generation = 0 }: NodeStatus): boolean {
    const { state, storage } = this.#context;
    const meta = state.hasModel ? storage.model.meta() : undefined;
    return meta?.clusterId === clusterId && generation < generationOf(meta.configuration, node);
  }

  note(status: NodeStatus): void {
    if (status.node !== this.#context.nodeId && this.#isReplaced(status)) {
      // Listeners tell it of its removal, but it must not stand in for the member that has its id now.
      for (const listener of this.#listeners) listener(status);
      return;
    }
    const last = this.#heard.get(status.node);
    const entry = last !== undefined && isOfEarlierDirectory(last.status, status) ? undefined : last;
    const held = entry?.status;
    const now = this.#context.clock.monotonicMs();
    const hasEnded = entry !== undefined && now - entry.heardAtMs > endedAfterMs;
    // A directory that was made blank counts its starts anew, so the start time tells which incarnation is later.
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
    // Two processes may each be the later one by one of the two measures.
    const isOrderUnclear =
      held !== undefined &&
      !hasEnded &&
      !sameIncarnation &&
      status.incarnation > held.incarnation !== status.startedAt > held.startedAt;
    const strayAtMs = isOrderUnclear ? now : (entry?.strayAtMs ?? Number.NEGATIVE_INFINITY);
    const strays = now - strayAtMs > endedAfterMs ? 0 : (entry?.strays ?? 0);
    this.#heard.delete(status.node);
    this.#heard.set(status.node, {
      status,
      heardAtMs: now,
      strays: sameIncarnation || isOrderUnclear ? strays + (isOrderUnclear ? 1 : 0) : 0,
      strayAtMs,
    });
    if (this.#heard.size > controllersMax) this.#heard.delete(this.#heard.keys().next().value ?? '');
    for (const listener of this.#listeners) listener(status);
  }

  onStatus(listener: (status: NodeStatus) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  get(node: string): HeardStatus | undefined {
    return this.#heard.get(node);
  }

  /** Ids of the other controllers of this cluster that are heard now. */
  othersOf(clusterId: string | null): readonly string[] {
    const now = this.#context.clock.monotonicMs();
    return this.all()
      .filter(({ status, heardAtMs }) => status.clusterId === clusterId && now - heardAtMs <= endedAfterMs)
      .flatMap(({ status }) => (clusterId === null || status.node === this.#context.nodeId ? [] : [status.node]));
  }

  /** Facts for the judgement of health. */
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
    return [...this.#heard.values()];
  }
}

function isSameIncarnation(one: NodeStatus, other: NodeStatus): boolean {
  return one.incarnation === other.incarnation && one.startedAt === other.startedAt;
}
