/**
 * The lifecycle of one controller. It starts in the mode that the start-up table has decided, and handles the
 * transitions between its states (blank, member, standalone, removed, damaged). `wiring.ts` lists its components.
 */

import { advertiseRemedy, skippedInWords } from '../../../messaging/nats/advertised.js';
import { reuseRemedy } from '../../../messaging/rules/health/advise/removed.js';
import { shellOperands } from '../../../messaging/util/shell-word.js';
import { listed } from '../../../messaging/util/words.js';
import { QuorateError, toQuorateError } from '../../../messaging/wire/errors.js';
import type { Timeline } from '../../../messaging/wire/position.js';
import type { NodeState } from '../../../messaging/wire/schemas/status.js';
import type { Member } from '../../member/member.js';
import type { InitialState } from '../../storage/index.js';
import { dropDamagedTail } from '../../storage/log/data-loss.js';
import { answerPeer } from '../api/peers.js';
import { settledSuccessor } from '../cluster/leader/settled-successor.js';
import type { LocalReplica } from '../cluster/replica/local-replica.js';
import type { ClusterPlan } from '../cluster/start/cluster-plan.js';
import {
  beginCluster,
  beginOnSnapshot,
  beginStandalone,
  bootstrap,
  listenIfAlone,
  refuseToBeTwin,
} from '../cluster/start/initialize.js';
import type { StartMode } from '../cluster/start/start-mode.js';
import type { Watches } from '../cluster/watch/index.js';
import { type Context, type ControllerOptions, createContext } from '../context/index.js';
import type { ConnectionName } from '../context/nats-outage.js';
import type { ControllerState } from '../context/state.js';
import { SenderLimits } from '../limits/senders.js';
import type { ControllerFacts } from '../observe/index.js';
import type { StatusPublisher } from '../publish/status.js';
import type { Services } from './services.js';
import { createDeps, type Deps } from './wiring.js';

/**
 * Rate limits for requests from other controllers, because a request may write to disk or create a file. Snapshot
 * chunks are exempt.
 */
export const peerLimits = { perSecondMax: 100, sendersMax: 128 } as const;

export class Controller {
  readonly #deps: Deps;
  readonly #context: Context;
  readonly #state: ControllerState;
  readonly #status: StatusPublisher;
  readonly #watches: Watches;
  readonly #replica: LocalReplica;
  readonly #services: Services;
  #hasRenewedIncarnation = false;

  constructor(options: ControllerOptions) {
    const context = createContext(options);
    this.#deps = createDeps(context, {
      begin: (plan) => this.#beginWhileBlank(plan),
      pause: () => this.#pause(),
      resume: (outcome) => this.#resume(outcome),
    });
    const { watches, replica, services, report } = this.#deps;
    this.#context = context;
    this.#state = context.state;
    this.#status = report.publisher;
    this.#watches = watches;
    this.#replica = replica;
    this.#services = services;
    context.signals
      .on('failed', (error) => this.failed(error))
      .on('removed', (by) => this.#onRemoved(by))
      .on('leftBehind', (by, logTimeline) => this.#onLeftBehind(by, logTimeline))
      .on('snapshotInstalled', (index) => this.#onSnapshotInstalled(index));
    context.storage.watchDamage((error) => this.failed(error));
  }

  #reportSkippedAddresses(): void {
    const { notAdvertised = [], advertise } = this.#context.config;
    if (notAdvertised.length === 0) return;
    this.#context.alarms.raise('bad-address', {
      code: 'bad-address',
      severity: 'warning',
      message: `routers cannot use the advertised ${skippedInWords(notAdvertised)}, and are given ${listed(advertise)}`,
      remedy: advertiseRemedy,
    });
  }

  /** Begins to serve. @throws QuorateError `cluster-exists`, `id-in-use` */
  async start(how: StartMode): Promise<void> {
    await refuseToBeTwin(this.#context);
    const limits = new SenderLimits({ ...peerLimits, now: () => this.#context.clock.monotonicMs() });
    this.#context.transport.answer(async (from, verb, body) => {
      const retryAfterMs = verb === 'snapshot.chunk' ? 0 : limits.take(from);
      if (retryAfterMs > 0) throw new QuorateError('overloaded', undefined, { details: { retryAfterMs } });
      return answerPeer(this.#deps, from, verb, body);
    });
    this.#reportSkippedAddresses();
    this.#watches.start();
    this.#deps.history.start();
    this.#deps.rolloutTimer.start();
    switch (how) {
      case 'removed':
        this.#state.now = 'removed';
        // After a recovery elsewhere, the member must not help others with the abandoned log to elect a leader.
        if (!this.#state.isLeftBehind) this.#replica.createMember().start();
        break;
      case 'blank':
        this.#startBlank();
        break;
      case 'bootstrap':
        if (await bootstrap(this.#context, this.#deps.bootstrapper)) {
          this.#startMember();
          // A single voter need not wait for an election timeout.
          this.#replica.member?.campaign();
        } else {
          this.#startBlank();
        }
        break;
      case 'restore':
        await beginOnSnapshot(this.#context, this.#deps.bootstrapper);
        this.#startMember();
        this.#replica.member?.campaign();
        break;
      case 'begin-standalone':
        await beginStandalone(this.#context, this.#deps.bootstrapper);
        this.#startStandalone();
        break;
      case 'start-standalone':
        await listenIfAlone(this.#context);
        this.#startStandalone();
        break;
      case 'member':
        await listenIfAlone(this.#context);
        this.#startMember();
        break;
    }
    if (this.#state.now === 'blank' || this.#state.now === 'member') this.#deps.bootstrapper.start();
    this.#deps.api.start(this.#deps.handlers);
    void this.#deps.backups?.start();
    this.#context.events.started(this.#deps.history.lastRun);
    this.#status.now();
  }

  /** Hands leadership over if possible, then stops all parts. The caller closes the connections. */
  async stop(): Promise<void> {
    this.#state.now = 'stopping';
    const { nodeId } = this.#context.config;
    this.#context.events.cluster('controller.stopped', { peers: [{ id: nodeId }], message: `${nodeId} was stopped` });
    this.#deps.backups?.stop();
    this.#deps.bootstrapper.stop();
    await this.handOver();
    this.#services.setLeading(false);
    this.#status.now();
    this.#status.stop();
    this.#deps.api.stop();
    this.#deps.downloads.stop();
    this.#watches.stop();
    this.#stopMember();
    this.#deps.history.stop();
    this.#deps.rolloutTimer.stop();
    this.#context.transport.close();
  }

  /**
   * Handles an error that stops the member or this controller. If data is damaged, the controller drops the damaged
   * entry if that is safe, or else keeps running out of service to report the damage. It also keeps running if its
   * files are gone, because this process has the only copy of their contents. Any other error is fatal.
   */
  failed(error: unknown): void {
    const failure = toQuorateError(error);
    // Renew the incarnation only once. Two live processes with the same id would otherwise outbid each other forever.
    if (failure.details?.['mayBeEnded'] === true && !this.#hasRenewedIncarnation) {
      this.#hasRenewedIncarnation = true;
      this.#services.setLeading(false);
      return void setImmediate(() => this.#renewIncarnation());
    }
    // Check for missing files, which may first surface as another error, for example in a compaction.
    const lost = this.#context.storage.lostFile();
    if (lost === null && failure.code !== 'damaged') return this.#context.onFatal(error);
    if (this.#state.now === 'damaged' || this.#state.now === 'stopping') return;
    // A removed controller has no data worth saving.
    if (lost !== null && this.#state.now === 'removed') return this.#replica.member?.stop();
    this.#state.hasLostFiles = lost !== null;
    const before = this.#state.now;
    this.#state.now = 'damaged';
    this.#services.setLeading(false);
    this.#replica.member?.stop();
    // Wait for the next turn of the event loop, because the damage was found inside a turn of the member or inside a
    // read.
    setImmediate(() => (lost === null ? this.#liveWithDamage(failure, before) : this.#liveWithoutFiles(lost)));
  }

  /**
   * Goes out of service after the files have disappeared. Nothing is marked on disk, because a directory that was only
   * moved or hidden is intact when it is put back.
   */
  #liveWithoutFiles(found: string): void {
    this.#stopMember();
    this.#watches.dataLoss.stop();
    this.#watches.directory.reportLoss(found);
    this.#status.now();
  }

  /** Restarts the member with a higher incarnation than that of an earlier process whose clock was wrong. */
  #renewIncarnation(): void {
    const { storage, log } = this.#context;
    if (this.#replica.member === undefined) return;
    this.#stopMember();
    storage.raft.renewIncarnation();
    log.info('an earlier process had a later incarnation; continuing above it', {
      incarnation: storage.raft.incarnation(),
    });
    if (this.#state.now === 'member') this.#startMember();
    else this.#replica.createMember().start();
    this.#status.now();
  }

  #liveWithDamage(failure: QuorateError, before: NodeState): void {
    this.#stopMember();
    try {
      if (before === 'member' && dropDamagedTail(this.#context.storage, failure)) {
        this.#context.log.warn('log-damaged', 'a damaged entry was dropped', { found: failure.message });
        return this.#startMember();
      }
    } catch (error) {
      this.#context.log.error('damaged', 'a damaged entry could not be dropped', {
        error: toQuorateError(error).message,
      });
    }
    this.#watches.dataLoss.outOfService(failure);
    this.#status.now();
  }

  /** Facts for metrics and health. */
  facts(): ControllerFacts {
    return this.#deps.report.facts();
  }

  /** Called when NATS denies permission for a subject. */
  permissionDenied(subject: string): void {
    this.#watches.credentials.denied(subject);
  }

  /** Called when NATS refuses a subscription because of a limit. */
  subscriptionRefused(name: ConnectionName): void {
    this.#watches.subscriptions.refused(name);
  }

  connectionLost(name: ConnectionName): void {
    this.#context.outage.lost(name, this.routersOnline);
    this.#watches.subscriptions.disconnected(name);
    if (name === 'service') this.#deps.api.connectionLost();
  }

  /** Called when a connection to NATS is back after an interruption. */
  connectionRestored(name: ConnectionName): void {
    if (name === 'service') this.#services.connectionRestored();
    const downMs = this.#context.outage.restored(name);
    if (downMs !== undefined) this.#context.events.reconnected(downMs, this.#context.state.isLeading);
    this.#deps.history.connectionRestored();
    this.#watches.payload.look();
    this.#replica.member?.connectionRestored();
    this.#status.changed();
  }

  get routersOnline(): number {
    return this.#services.routers?.reports.presence.online ?? 0;
  }

  // ------------------------------------------------------------------------------------------------ starting a cluster

  #startBlank(): void {
    this.#state.now = 'blank';
    const { log, config } = this.#context;
    const { bootstrapExpect: expected, nodeId } = config;
    if (expected === undefined)
      log.info('blank: waiting to be joined', { command: `quorate members join ${shellOperands(nodeId)}` });
    else log.info('blank: waiting for other controllers to form or join a cluster', { expected });
  }

  /** Founds a cluster from the plan that blank controllers have agreed on, or alone from a snapshot. */
  async #beginWhileBlank(plan: ClusterPlan | InitialState): Promise<void> {
    if (this.#state.now !== 'blank' || this.#state.preparedFor !== null)
      throw new QuorateError('cluster-exists', `${this.#context.config.nodeId} is being joined to a cluster`);
    // Leave the state `blank`, so that this controller cannot be joined to another cluster meanwhile.
    this.#state.now = 'starting';
    try {
      await ('identity' in plan ? this.#context.storage.initialise(plan) : beginCluster(this.#context, plan));
    } catch (error) {
      this.#state.now = 'blank';
      throw error;
    }
    this.#startMember();
    this.#status.now();
  }

  // -------------------------------------------------------------------------------------------------------- the member

  #startMember(): void {
    // Start the API first. If NATS limits subscriptions, those that answer `quorate status` are the most important.
    this.#deps.api.start(this.#deps.handlers);
    this.#state.now = 'member';
    let member: Member;
    try {
      member = this.#replica.createMember();
    } catch (error) {
      // Starting a member reads the end of the log, which may be damaged.
      if (toQuorateError(error).code !== 'damaged') throw error;
      return this.failed(error);
    }
    this.#watches.dataLoss.watchLostEntries(member);
    member.start();
    this.#services.start();
  }

  #startStandalone(): void {
    this.#deps.api.start(this.#deps.handlers);
    this.#state.now = 'standalone';
    const replica = this.#replica.createStandalone();
    this.#services.start();
    replica.start();
  }

  #stopMember(): void {
    this.#services.stop();
    this.#replica.stop();
  }

  /** Stops the member, so that a recovery has exclusive use of the log. */
  #pause(): void {
    this.#state.now = 'starting';
    this.#stopMember();
    this.#status.now();
  }

  #resume(outcome: 'recovered' | 'as-before'): void {
    this.#startMember();
    if (outcome === 'recovered') this.#replica.member?.campaign();
    this.#status.now();
  }

  #onSnapshotInstalled(index: number): void {
    this.#context.log.info('installed a snapshot', { index });
    this.#state.preparedFor = null;
    this.#context.events.restart(index);
    if (this.#state.now === 'blank') {
      this.#state.now = 'member';
      if (this.#replica.member !== undefined) this.#watches.dataLoss.watchLostEntries(this.#replica.member);
      this.#services.start();
    }
    this.#services.refresh();
  }

  /**
   * A removed controller stops serving, but its Raft member keeps running, even after a restart. It may be the only
   * member that knows that its removal is committed, and the other members cannot elect a leader until they learn that.
   */
  #onRemoved(by: string): void {
    if (this.#state.now === 'removed') return;
    const { config, log } = this.#context;
    log.warn('removed', 'removed from the cluster', {
      by,
      remedy: reuseRemedy(config.nodeId, this.#context.state.isLeftBehind, config.dataDirectory, config.place),
    });
    this.#leave();
  }

  /**
   * Stops serving, and stops the member even if it was already removed, because it must not help other members with the
   * old log to elect a leader.
   */
  #onLeftBehind(by: string, logTimeline: Timeline): void {
    if (this.#state.isLeftBehind || this.#state.now === 'stopping') return;
    this.#leave();
    this.#replica.member?.stop();
    this.#watches.dataLoss.leftBehind(by, logTimeline);
  }

  #leave(): void {
    this.#services.setLeading(false);
    this.#state.now = 'removed';
    // Wait for the next turn of the event loop, because this may be called inside a turn of the member.
    setImmediate(() => {
      this.#services.stop();
      this.#status.now();
    });
  }

  /**
   * Transfers leadership before a planned stop. A transfer pauses writes for a few milliseconds, and avoids waiting for
   * an election timeout.
   */
  async handOver(): Promise<void> {
    if (this.#state.isLeading) await this.#replica.handOver();
  }

  /** Like `handOver`, but chooses a voter that is on its preferred NATS server, if there is one. */
  async handOverToSettled(): Promise<void> {
    if (this.#state.isLeading) await this.#replica.handOver(this.#settledSuccessor());
  }

  /** Whether this controller leads other voters, none of which can take over on its preferred NATS server. */
  get awaitsSettledSuccessor(): boolean {
    return this.#replica.followingVoters().length > 0 && this.#settledSuccessor() === undefined;
  }

  #settledSuccessor(): string | undefined {
    const statuses = this.#watches.board.all().map(({ status }) => status);
    return settledSuccessor(this.#replica.followingVoters(), statuses);
  }
}
