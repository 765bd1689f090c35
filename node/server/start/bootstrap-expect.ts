/**
 * Begins exactly one cluster from several controllers that were started with the same command (`--bootstrap-expect N`). Once
 * N blank controllers hear each other and no cluster, the one with the lowest id asks the others for a promise. When it has
 * all promises, it writes the plan of the cluster. Every founder then begins with the same plan, in which all N are voters.
 *
 * Promises keep the attempts apart, and the quorum makes a second cluster impossible: a founder that is cut off with the
 * plan can elect nobody alone, a directory holds at most one plan, and N directories have only one majority.
 *
 * A founder takes the plan only if its directory holds the promise for it. A directory without that promise may have replaced
 * one that has voted, so it must be called back by a leader like any member that lost its data. Nobody promises after a sign
 * of an earlier cluster: see `earlier-cluster.ts`.
 *
 * `--bootstrap` begins with one voter, so no quorum keeps two such controllers apart, but the bootstrap lock does: see
 * `bootstrap-lock.ts`. Founders take it too, so that nobody begins alone beside them.
 */
import { randomUUID } from 'node:crypto';
import { encode } from '@msgpack/msgpack';
import * as z from 'zod';
import { QuorateError, toQuorateError } from '../../../messaging/errors.js';
import { knowsEarlierCluster } from '../../../messaging/health/members.js';
import type { Member as MemberRecord, NodeStatus } from '../../../messaging/schemas/status.js';
import type { Member } from '../../member/member.js';
import { createTimeline } from '../../member/start/timeline.js';
import type { PeerVerb } from '../../member/transport/index.js';
import type { Context } from '../context/index.js';
import type { StatusBoard } from '../watch/status-board.js';
import type { BootstrapLock } from './bootstrap-lock.js';
import { type ClusterPlan, unusedPlan } from './cluster-plan.js';
import type { EarlierCluster } from './earlier-cluster.js';

export const promiseAskSchema = z.object({ clusterId: z.string().min(1).max(64) });

export interface BootstrapperParts {
  readonly bootstrapLock: Pick<BootstrapLock, 'take' | 'hold' | 'release'>;
  readonly earlier: EarlierCluster;
  readonly board: Pick<StatusBoard, 'all'>;
  readonly report: { status(): NodeStatus };
  readonly replica: { readonly member: Pick<Member, 'campaign'> | undefined };
  /** Writes the plan and starts as a member of it. */
  readonly adopt: (plan: ClusterPlan) => Promise<void>;
}

const lookEveryMs = 250;
/** A controller that was silent for longer may be gone. */
const freshMs = 3_000;
/** The first of the founders listens this long for an existing cluster. */
const listenMs = 500;
const askTimeoutMs = 2_000;
/** Lifetime of a promise: a founder that needs longer has failed. */
const promiseMs = 10_000;

export class Bootstrapper {
  readonly #context: Context;
  readonly #parts: BootstrapperParts;
  #stopLooking: (() => void) | undefined;
  #working = false;
  #promised: { readonly by: string; readonly clusterId: string; readonly atMs: number } | undefined;
  #lastReason = '';
  /** Whether this controller begins a cluster with itself as the only voter, or tries to. */
  #beginsAlone = false;

  constructor(context: Context, parts: BootstrapperParts) {
    this.#context = context;
    this.#parts = parts;
  }

  start(): void {
    const { clock } = this.#context;
    const { report, earlier } = this.#parts;
    if (report.status().state === 'blank') earlier.start();
    this.#stopLooking ??= clock.every(lookEveryMs, () => void this.#look());
  }

  stop(): void {
    this.#stopLooking?.();
    this.#stopLooking = undefined;
    this.#parts.earlier.stop();
  }

  // --------------------------------------------------------------------------------------------------- what others ask

  /** @throws QuorateError `cluster-exists` if a cluster exists or another one is being begun. */
  promise(by: string, { clusterId }: z.infer<typeof promiseAskSchema>): void {
    const { nodeId, clock, storage } = this.#context;
    const { report, earlier } = this.#parts;
    const refuse = (because: string): never => {
      throw new QuorateError('cluster-exists', because);
    };
    const own = report.status();
    if (own.clusterId !== null) refuse(`${nodeId} belongs to the cluster ${own.clusterId} of this name`);
    if (this.#working || this.#beginsAlone) refuse(`${nodeId} is beginning a cluster of this name`);
    if (earlier.sign !== undefined) refuse(`${nodeId} knows of an earlier cluster of this name: ${earlier.sign}`);
    const now = clock.monotonicMs();
    const held = this.#promised;
    const isOther = held !== undefined && held.clusterId !== clusterId && held.by !== by;
    if (isOther && now - held.atMs < promiseMs) refuse(`${nodeId} has promised ${held.by} to begin a cluster with it`);
    storage.raft.note({ promisedPlan: clusterId });
    this.#promised = { by, clusterId, atMs: now };
  }

  /** An operator wants a new cluster in spite of the signs of an earlier one. @throws QuorateError `cluster-exists` */
  overruleSigns(): void {
    const { report, earlier } = this.#parts;
    const there = [report.status(), ...this.#fresh()].find(({ clusterId }) => clusterId !== null);
    if (there !== undefined)
      throw new QuorateError('cluster-exists', `${there.node} belongs to the cluster ${there.clusterId} of this name`, {
        remedy: `Use that cluster: \`quorate status\`. To give it up, stop ${there.node} and make it blank with \`quorate reset --data-dir DIR\`.`,
      });
    earlier.overrule();
  }

  /** The others have promised too: the cluster begins. @throws QuorateError `cluster-exists` */
  async begin(by: string, plan: ClusterPlan): Promise<void> {
    const { nodeId, storage } = this.#context;
    const { report, adopt } = this.#parts;
    if (report.status().clusterId === plan.clusterId) return;
    const isPromised = storage.raft.notes().promisedPlan === plan.clusterId && !this.#working;
    if (!isPromised || !plan.members.some(({ id }) => id === nodeId))
      throw new QuorateError('cluster-exists', `${nodeId} has not promised ${by} to begin this cluster`);
    this.#working = true;
    try {
      await adopt(plan);
    } finally {
      this.#working = false;
    }
  }

  // ---------------------------------------------------------------------------------------------------- one voter alone

  /** Whether this controller may begin a cluster of one voter. @throws QuorateError `cluster-exists` */
  async agreeToBeginAlone(listen: () => Promise<void>): Promise<void> {
    const { nodeId } = this.#context;
    const { bootstrapLock } = this.#parts;
    this.#beginsAlone = true;
    bootstrapLock.take();
    try {
      await listen();
      // The members of a cluster without a leader may have started while this controller listened.
      const there = this.#fresh().find(({ clusterId }) => clusterId !== null);
      if (there !== undefined)
        throw new QuorateError(
          'cluster-exists',
          `${there.node} belongs to the cluster ${there.clusterId} of this name`,
          {
            details: { isMember: there.members.some(({ id }) => id === nodeId) },
          },
        );
      await bootstrapLock.hold();
    } catch (error) {
      bootstrapLock.release();
      this.#beginsAlone = false;
      throw error;
    }
  }

  // ------------------------------------------------------------------------------------------------------------ founders

  async #look(): Promise<void> {
    if (this.#working) return;
    this.#working = true;
    try {
      const own = this.#parts.report.status();
      if (own.state === 'member') await this.#complete();
      else if (own.state === 'blank' && own.clusterId === null) await this.#gather(own);
    } catch (error) {
      const because = toQuorateError(error).message;
      if (because !== this.#lastReason) this.#context.log.info('the cluster has not begun yet', { because });
      this.#lastReason = because;
    } finally {
      this.#working = false;
    }
  }

  async #gather(own: NodeStatus): Promise<void> {
    const { config, clock, client, nodeId, log } = this.#context;
    const { bootstrapLock, earlier, adopt } = this.#parts;
    const expected = config.bootstrapExpect;
    if (expected === undefined) return;
    earlier.report();
    if (earlier.sign !== undefined || !earlier.hasSearched || this.#hasPromised(clock.monotonicMs())) return;
    if (!isFirst(foundersAmong([own, ...this.#fresh()], expected), nodeId)) return;
    // Ask now, because earlier statuses may be old, and an existing cluster may not have been heard yet.
    const heard = new Map(
      [...this.#fresh(), ...(await client.collectStatus(listenMs))].map((status) => [status.node, status]),
    );
    heard.set(nodeId, own);
    const founders = foundersAmong([...heard.values()], expected);
    if (!isFirst(founders, nodeId)) return;
    const addedAt = clock.now();
    const plan: ClusterPlan = {
      clusterId: randomUUID(),
      timeline: createTimeline([]),
      members: founders.map((status) => recordOf(status, addedAt)),
    };
    const others = founders.filter(({ node }) => node !== nodeId);
    bootstrapLock.take();
    try {
      await bootstrapLock.hold();
      await Promise.all(others.map(({ node }) => this.#ask(node, plan.clusterId)));
      if (earlier.sign !== undefined) throw new QuorateError('cluster-exists', earlier.sign);
      await adopt(plan);
    } catch (error) {
      bootstrapLock.release();
      throw error;
    }
    log.info('began a new cluster', { clusterId: plan.clusterId, voters: plan.members.map(({ id }) => id) });
    await Promise.all(others.map(({ node }) => this.#tell(node, plan)));
    this.#parts.replica.member?.campaign();
  }

  /** Tells the plan to founders that missed the beginning, until there is a leader, which calls them back instead. */
  async #complete(): Promise<void> {
    this.#parts.earlier.stop();
    const plan = unusedPlan(this.#context.storage);
    if (plan === undefined) return this.stop();
    const missing = this.#fresh().filter(
      (status) => waits(status) && plan.members.some(({ id }) => id === status.node),
    );
    await Promise.all(missing.map(({ node }) => this.#tell(node, plan)));
  }

  async #tell(node: string, plan: ClusterPlan): Promise<void> {
    // `#complete` repeats this for founders that do not answer.
    await this.#request(node, 'bootstrap.begin', plan).catch(() => undefined);
  }

  async #ask(node: string, clusterId: string): Promise<void> {
    await this.#request(node, 'bootstrap.promise', { clusterId });
  }

  #request(node: string, verb: PeerVerb, body: unknown): Promise<Uint8Array> {
    return this.#context.transport.request(node, verb, encode(body), askTimeoutMs);
  }

  #hasPromised(now: number): boolean {
    return this.#promised !== undefined && now - this.#promised.atMs < promiseMs;
  }

  /** Recent statuses of the other controllers. */
  #fresh(): readonly NodeStatus[] {
    const { clock, nodeId } = this.#context;
    const now = clock.monotonicMs();
    return this.#parts.board
      .all()
      .filter(({ status, heardAtMs }) => status.node !== nodeId && now - heardAtMs < freshMs)
      .map(({ status }) => status);
  }
}

/**
 * The controllers that are to begin a cluster together, in the order of their ids; none if founders are missing, or if
 * any controller knows of a cluster.
 */
export function foundersAmong(heard: readonly NodeStatus[], expected: number): readonly NodeStatus[] {
  if (heard.some((status) => status.clusterId !== null || knowsEarlierCluster(status))) return [];
  const waiting = heard.filter((status) => waits(status) && status.bootstrapExpect === expected);
  if (waiting.length < expected) return [];
  return waiting.toSorted((a, b) => (a.node < b.node ? -1 : 1)).slice(0, expected);
}

function isFirst([first]: readonly NodeStatus[], nodeId: string): boolean {
  return first?.node === nodeId;
}

function waits(status: NodeStatus | undefined): boolean {
  return status?.state === 'blank' && status.clusterId === null && status.bootstrapExpect !== null;
}

function recordOf({ node, name, version, protocol, addresses }: NodeStatus, addedAt: number): MemberRecord {
  return { id: node, name, version, protocol, addresses, addedAt };
}
