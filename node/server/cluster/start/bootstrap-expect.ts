/**
 * Founds exactly one cluster from several controllers that were started with the same command (`--bootstrap-expect N`).
 * Once N blank controllers see each other and no existing cluster, the one with the lowest id asks the others for a
 * promise. When it has all promises, it writes the plan of the cluster. Every founder then starts from the same plan,
 * which lists all N as voters.
 *
 * Promises keep concurrent attempts apart, and the quorum makes a second cluster impossible: a founder that is cut off
 * with the plan cannot elect a leader alone, a directory holds at most one plan, and N directories can form only one
 * majority.
 *
 * A founder accepts the plan only if the promise for that plan is stored in its directory. A directory without the
 * promise may have replaced one that has already voted, so a leader must call it back like any other member that lost
 * its data. A controller that has seen evidence of an earlier cluster gives no promise: see `earlier-cluster.ts`.
 *
 * `--bootstrap` starts a cluster with one voter, so no quorum keeps two such controllers apart. The bootstrap lock does
 * that instead: see `bootstrap-lock.ts`. Founders take the lock too, so that no controller starts a cluster alone at
 * the same time.
 */

import { randomUUID } from 'node:crypto';
import { encode } from '@msgpack/msgpack';
import * as z from 'zod';
import { existingClusterRemedy } from '../../../../messaging/rules/health/advise/two-clusters.js';
import { knowsEarlierCluster } from '../../../../messaging/rules/health/judge/members.js';
import { shellOperands } from '../../../../messaging/util/shell-word.js';
import { asLasting, QuorateError, toQuorateError } from '../../../../messaging/wire/errors.js';
import type { NodeStatus } from '../../../../messaging/wire/schemas/status.js';
import type { Member } from '../../../member/member.js';
import { createTimeline } from '../../../member/start/timeline.js';
import type { PeerVerb } from '../../../member/transport/index.js';
import type { InitialState } from '../../../storage/index.js';
import type { Requester } from '../../../workflows/engine/control.js';
import type { Context } from '../../context/index.js';
import { memberRecordOf } from '../../publish/status.js';
import type { StatusBoard } from '../watch/status-board.js';
import type { BootstrapLock } from './bootstrap-lock.js';
import { type ClusterPlan, unusedPlan } from './cluster-plan.js';
import type { EarlierCluster } from './earlier-cluster.js';
import { successorState } from './initialize.js';
import { leadersElsewhere } from './leaders-elsewhere.js';

export const promiseAskSchema = z.object({ clusterId: z.string().min(1).max(64) });

export interface BootstrapperDeps {
  readonly bootstrapLock: Pick<BootstrapLock, 'take' | 'hold' | 'release'>;
  readonly earlier: EarlierCluster;
  readonly board: Pick<StatusBoard, 'all'>;
  readonly report: { status(): NodeStatus };
  readonly replica: { readonly member: Pick<Member, 'campaign'> | undefined };
  /** Writes the plan to storage, and starts this controller as a member of the new cluster. */
  readonly adopt: (plan: ClusterPlan | InitialState) => Promise<void>;
}

const lookEveryMs = 250;
/** Statuses older than this are ignored, because their controller may be gone. */
const freshMs = 3_000;
/** How long the founder with the lowest id listens for an existing cluster. */
const listenMs = 500;
const askTimeoutMs = 2_000;
/** Lifetime of a promise. A founder that needs longer is assumed to have failed. */
const promiseMs = 10_000;
/** How long named founders keep trying. Afterwards the operator's command has ended, and they wait for another. */
const namedForMs = 60_000;

export class Bootstrapper {
  readonly #context: Context;
  readonly #deps: BootstrapperDeps;
  #stopLooking: (() => void) | undefined;
  #working = false;
  #promised: { readonly by: string; readonly clusterId: string; readonly atMs: number } | undefined;
  #lastReason = '';
  /** Whether this controller is starting a cluster with itself as the only voter, or trying to. */
  #beginsAlone = false;
  /** The founders that an operator has named to a controller without --bootstrap-expect. */
  #named: { readonly ids: readonly string[]; readonly atMs: number } | undefined;

  constructor(context: Context, deps: BootstrapperDeps) {
    this.#context = context;
    this.#deps = deps;
  }

  start(): void {
    const { clock } = this.#context;
    const { report, earlier } = this.#deps;
    if (report.status().state === 'blank') earlier.start();
    this.#stopLooking ??= clock.every(lookEveryMs, () => void this.#look());
  }

  stop(): void {
    this.#stopLooking?.();
    this.#stopLooking = undefined;
    this.#deps.earlier.stop();
  }

  // ---------------------------------------------------------------- requests from other controllers and from operators

  /**
   * Promises the founder `by` to take part in its cluster, and stores the promise.
   * @throws QuorateError `cluster-exists` if a cluster exists or another one is being founded
   */
  promise(by: string, { clusterId }: z.infer<typeof promiseAskSchema>): void {
    const { nodeId, clock, storage } = this.#context;
    const { report, earlier } = this.#deps;
    const refuse = (because: string): never => {
      throw new QuorateError('cluster-exists', because);
    };
    const own = report.status();
    if (own.clusterId !== null) refuse(`${nodeId} belongs to the cluster ${own.clusterId} of this name`);
    if (this.#working || this.#beginsAlone) refuse(`${nodeId} is beginning a cluster of this name`);
    if (earlier.sign !== undefined) refuse(`${nodeId} knows of an earlier cluster of this name: ${earlier.sign}`);
    if (earlier.awaitsBackups) refuse(`${nodeId} has not checked its backup directory for an earlier cluster yet`);
    const now = clock.monotonicMs();
    const held = this.#promised;
    const isOther = held !== undefined && held.clusterId !== clusterId && held.by !== by;
    if (isOther && now - held.atMs < promiseMs) refuse(`${nodeId} has promised ${held.by} to begin a cluster with it`);
    storage.raft.note({ promisedPlan: clusterId });
    this.#promised = { by, clusterId, atMs: now };
  }

  /**
   * Allows a new cluster despite the evidence of an earlier one, at an operator's request.
   * @param founders lets a controller without --bootstrap-expect found the cluster with these controllers
   * @throws QuorateError `cluster-exists`
   */
  overruleSigns(founders?: readonly string[]): void {
    const { report, earlier } = this.#deps;
    const there = [report.status(), ...this.#fresh()].find(({ clusterId }) => clusterId !== null);
    if (there !== undefined)
      throw new QuorateError('cluster-exists', `${there.node} belongs to the cluster ${there.clusterId} of this name`, {
        remedy: existingClusterRemedy(there),
      });
    earlier.overrule();
    this.#named = founders && { ids: founders, atMs: this.#context.clock.monotonicMs() };
  }

  /** Adopts the plan that the founder `by` sends once it has all promises. @throws QuorateError `cluster-exists` */
  async begin(by: string, plan: ClusterPlan): Promise<void> {
    const { nodeId, storage } = this.#context;
    const { report, adopt } = this.#deps;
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

  // ------------------------------------------------------------------------------------- a cluster with a single voter

  /** Begins a new cluster from a staged file, at an operator's request. @throws QuorateError `cluster-exists` */
  async beginSuccessor(
    file: { readonly sha256: string; readonly name: string },
    by: Requester & { readonly id: string },
  ): Promise<void> {
    const { nodeId, storage, log } = this.#context;
    const { report, adopt, bootstrapLock, replica } = this.#deps;
    const { state, clusterId } = report.status();
    if (state !== 'blank' || clusterId !== null) throw new QuorateError('cluster-exists', `${nodeId} is not blank`);
    if (this.#working || this.#beginsAlone)
      throw new QuorateError('cluster-exists', `${nodeId} is beginning a cluster of this name already`);
    this.#beginsAlone = true;
    try {
      const initial = await successorState(this.#context, this, file, by);
      await adopt(initial);
      log.info('began a new cluster from a snapshot', { clusterId: initial.identity.clusterId, file: file.name });
    } catch (error) {
      bootstrapLock.release();
      this.#beginsAlone = false;
      // Mark the error as lasting. Otherwise, the client would retry silently, although only an operator can free space.
      throw error instanceof QuorateError && error.code === 'storage-full' ? asLasting(error) : error;
    }
    storage.discardRestore();
    replica.member?.campaign();
  }

  /** Resolves if this controller may start a cluster as its only voter. @throws QuorateError `cluster-exists` */
  async agreeToBeginAlone(listen: () => Promise<void>): Promise<void> {
    const { nodeId } = this.#context;
    const { bootstrapLock } = this.#deps;
    this.#beginsAlone = true;
    bootstrapLock.take();
    try {
      await listen();
      // Check the statuses again, because members of a leaderless cluster may have started while this controller
      // listened.
      const there = this.#fresh().find(({ clusterId }) => clusterId !== null);
      if (there !== undefined)
        throw new QuorateError(
          'cluster-exists',
          `${there.node} belongs to the cluster ${there.clusterId} of this name`,
          {
            remedy: `Start it without --bootstrap, then join it: quorate members join ${shellOperands(nodeId)}`,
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

  // ---------------------------------------------------------------------------------------------------------- founders

  async #look(): Promise<void> {
    if (this.#working) return;
    this.#working = true;
    try {
      const own = this.#deps.report.status();
      if (own.state === 'member') await this.#complete();
      else if (own.state === 'blank' && own.clusterId === null && !this.#beginsAlone) await this.#gather(own);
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
    const { bootstrapLock, earlier, adopt } = this.#deps;
    if (config.bootstrapExpect !== undefined) earlier.report();
    if (earlier.sign !== undefined || !earlier.hasSearched || this.#hasPromised(clock.monotonicMs())) return;
    if (!isFirst(this.#foundersAmong([own, ...this.#fresh()]), nodeId)) return;
    // Collect fresh statuses, because the known ones may be stale, and those of an existing cluster may not have
    // arrived yet.
    const [here, leaders] = await Promise.all([client.collectStatus(listenMs), leadersElsewhere(this.#context)]);
    for (const leader of leaders) earlier.heard(leader);
    if (leaders.length > 0) return;
    const heard = new Map([...this.#fresh(), ...here].map((status) => [status.node, status]));
    heard.set(nodeId, own);
    const founders = this.#foundersAmong([...heard.values()]);
    if (!isFirst(founders, nodeId)) return;
    const addedAt = clock.now();
    const plan: ClusterPlan = {
      clusterId: randomUUID(),
      timeline: createTimeline([]),
      members: founders.map((status) => memberRecordOf(status, addedAt)),
    };
    const others = founders.filter(({ node }) => node !== nodeId);
    bootstrapLock.take();
    try {
      await bootstrapLock.hold();
      await Promise.all(
        others.map(({ node }) => this.#request(node, 'bootstrap.promise', { clusterId: plan.clusterId })),
      );
      if (earlier.sign !== undefined) throw new QuorateError('cluster-exists', earlier.sign);
      await adopt(plan);
    } catch (error) {
      bootstrapLock.release();
      throw error;
    }
    log.info('began a new cluster', { clusterId: plan.clusterId, voters: plan.members.map(({ id }) => id) });
    await Promise.all(others.map(({ node }) => this.#tell(node, plan)));
    this.#deps.replica.member?.campaign();
  }

  #foundersAmong(heard: readonly NodeStatus[]): readonly NodeStatus[] {
    const { config, clock } = this.#context;
    if (config.bootstrapExpect !== undefined) return foundersAmong(heard, config.bootstrapExpect);
    const named = this.#named;
    return named !== undefined && clock.monotonicMs() - named.atMs < namedForMs ? namedFounders(heard, named.ids) : [];
  }

  /** Resends the plan to founders that missed it. This stops once there is a leader, which calls them back instead. */
  async #complete(): Promise<void> {
    this.#deps.earlier.stop();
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
    return this.#deps.board
      .all()
      .filter(({ status, heardAtMs }) => status.node !== nodeId && now - heardAtMs < freshMs)
      .map(({ status }) => status);
  }
}

/**
 * Returns the controllers that should found a cluster together, ordered by id. Returns none if there are too few, or if
 * any controller knows of a cluster.
 */
export function foundersAmong(heard: readonly NodeStatus[], expected: number): readonly NodeStatus[] {
  if (heard.some(knowsCluster)) return [];
  const waiting = heard.filter((status) => waits(status) && status.bootstrapExpect === expected);
  if (waiting.length < expected) return [];
  return waiting.toSorted((a, b) => (a.node < b.node ? -1 : 1)).slice(0, expected);
}

/**
 * The same for founders that an operator has named. Exactly one of them runs without --bootstrap-expect. It comes
 * first, because the others are too few to begin without it.
 */
export function namedFounders(heard: readonly NodeStatus[], ids: readonly string[]): readonly NodeStatus[] {
  if (heard.some(knowsCluster)) return [];
  const named = heard.filter(({ node, state }) => state === 'blank' && ids.includes(node));
  const first = named.find(({ bootstrapExpect }) => bootstrapExpect === null);
  const others = named.filter(({ bootstrapExpect }) => bootstrapExpect === ids.length);
  return first !== undefined && others.length === ids.length - 1 ? [first, ...others] : [];
}

function knowsCluster(status: NodeStatus): boolean {
  return status.clusterId !== null || knowsEarlierCluster(status);
}

function isFirst([first]: readonly NodeStatus[], nodeId: string): boolean {
  return first?.node === nodeId;
}

function waits(status: NodeStatus | undefined): boolean {
  return status?.state === 'blank' && status.clusterId === null && status.bootstrapExpect !== null;
}
