/**
 * The services of a controller that has a model: operations, the router service, and the duties of a leader. They start
 * and stop with the replica. Some of them run only while this controller is the leader.
 */

import { join } from 'node:path';
import { silentAfterMs } from '../../../messaging/rules/health/judge/limits.js';
import { isRouteLostAt, lostElsewhere } from '../../../messaging/rules/health/word/route-reasons.js';
import { compareModels } from '../../../messaging/rules/model/comparison.js';
import { readBarrier } from '../../member/callers/requests.js';
import type { AppliedEntry, Replica } from '../../member/replica.js';
import type { SnapshotServer } from '../../member/snapshot-transfer.js';
import type { ChangeRow, Outcome } from '../../model/index.js';
import type { Leadership } from '../../raft/index.js';
import type { ApiServer } from '../api/index.js';
import type { BaselineBarrier } from '../cluster/leader/baseline-barrier.js';
import { LeaderDuties } from '../cluster/leader/duties.js';
import { LateJoins } from '../cluster/leader/late-joins.js';
import { LeadershipNews } from '../cluster/leader/leadership-events.js';
import { OperationService } from '../cluster/operations/index.js';
import type { RestoreFiles } from '../cluster/operations/restore-files.js';
import type { OperationDeps } from '../cluster/operations/sources.js';
import { CatchUp } from '../cluster/replica/catch-up.js';
import type { LocalReplica } from '../cluster/replica/local-replica.js';
import { changeMode } from '../cluster/replica/mode-change.js';
import type { Watches } from '../cluster/watch/index.js';
import { RouteTest } from '../cluster/watch/route-test.js';
import type { Context } from '../context/index.js';
import { LostHistory } from '../fleet/divergence/lost-history.js';
import { Succession } from '../fleet/divergence/succession.js';
import { askForMissedRouters } from '../fleet/missed-routers.js';
import { endpointsOf, knownRouters, knownRoutersFile, RouterService, readerOf } from '../fleet/routers/index.js';

/** After a restart, a new leader republishes at most this many of the most recent changes. */
const republishedMax = 1_000;
/** Time limit for comparing the models of all members. */
const compareMaxMs = 300_000;
const outcomesThatFreeGates: ReadonlySet<Outcome['type']> = new Set([
  'described',
  'configured',
  'operation',
  'restored',
]);

export interface ServiceDeps {
  readonly replica: LocalReplica;
  readonly watches: Watches;
  readonly api: ApiServer;
  readonly barrier: BaselineBarrier;
  readonly snapshotServer: SnapshotServer;
  readonly restoreFiles: RestoreFiles;
}

/** A task that runs while this controller leads a cluster, or serves alone. */
interface LeaderTask {
  start(): void;
  stop(): void;
}

export class Services {
  readonly #context: Context;
  readonly #deps: ServiceDeps;
  readonly #catchUp: CatchUp;
  readonly #news: LeadershipNews;
  #routers: RouterService | undefined;
  #operations: OperationService | undefined;
  #duties: LeaderDuties | undefined;
  #leaderTasks: readonly LeaderTask[] = [];
  /** When this controller began to listen to routers. */
  #routersSinceMs = 0;
  #isElected = false;

  constructor(context: Context, deps: ServiceDeps) {
    this.#context = context;
    this.#deps = deps;
    const { signals } = context;
    this.#news = new LeadershipNews(context);
    signals
      .on('applied', (entries) => this.#applied(entries))
      .on('leadership', (leadership) => this.#leadership(leadership))
      .on('rivalsChanged', () => this.#rivalsChanged())
      .on('caughtUp', () => this.#caughtUp());
    this.#catchUp = new CatchUp(context, deps);
  }

  get routers(): RouterService | undefined {
    return this.#routers;
  }

  get operations(): OperationService | undefined {
    return this.#operations;
  }

  get whenGatesRaised(): Promise<void> | undefined {
    return this.#duties?.whenGatesRaised;
  }

  get #leading(): boolean {
    return this.#context.state.isLeading;
  }

  /** Republishes the changes whose events were lost with the connection. */
  connectionRestored(): void {
    this.#context.events.connectionRestored();
    this.#askForMissedRouters();
    if (this.#leading) this.#duties?.publishChanges();
  }

  start(): void {
    const { clock, storage, events, client } = this.#context;
    const { watches, api, barrier } = this.#deps;
    const { board, rivals } = watches;
    const replica = this.#deps.replica.current;
    if (replica === undefined) return;
    rivals.recall();
    const meta = storage.model.meta();
    // Changes applied just before the last stop may not have been published. Readers remove duplicates.
    events.restart(Math.max(meta?.journalStart ?? 0, (meta?.position.index ?? 0) - republishedMax));
    const compare = (nodes: readonly string[]) => compareModels(client, nodes, { timeoutMs: compareMaxMs });
    const operations = this.#createOperations(replica, compare);
    this.#operations = operations;
    const routers = () => this.#routers;
    const mustWait = () => operations.running() !== null || rivals.isAnyHeard || !this.#catchUp.leads;
    const isAdopting = () =>
      storage.model.record('operation', operations.running() ?? '')?.operation.parameters.workflow === 'adopt';
    const lateJoins = new LateJoins(this.#context, { board, operations });
    // Record nothing during an adoption, which settles the divergences while routers may still report their old models.
    const mayRecord = () => barrier.isOpen && !isAdopting();
    const lostHistory = new LostHistory(this.#context, { replica, routers, mustWait, mayRecord });
    const succession = new Succession(this.#context, {
      replica,
      routers,
      mustWait: () => mustWait() || !barrier.isOpen,
    });
    this.#leaderTasks = [lateJoins, lostHistory, succession];
    this.#routersSinceMs = clock.monotonicMs();
    this.#routers = this.#createRouterService(replica, lostHistory);
    this.#duties = new LeaderDuties(this.#context, { replica, board, compare, isCurrent: () => this.#catchUp.leads });
    api.setServing(!rivals.standsAside);
  }

  #createOperations(replica: Replica, compare: OperationDeps['compare']): OperationService {
    const { nodeId, clock } = this.#context;
    const { watches, barrier, snapshotServer, restoreFiles, replica: local } = this.#deps;
    return new OperationService(this.#context, {
      replica,
      board: watches.board,
      baselineRefusal: () => barrier.refusal(),
      snapshotServer,
      restoreFiles,
      compare,
      routers: () => this.#routers,
      mode: {
        change: (change) => changeMode(this.#context, local, this, change),
        deniedSubjects: () => watches.credentials.run(nodeId),
        routersHeardForMs: () => clock.monotonicMs() - this.#routersSinceMs,
      },
      compactLog: async () => (await local.member?.compact()) ?? 0,
    });
  }

  #createRouterService(replica: Replica, lostHistory: LostHistory): RouterService {
    const { cluster, nodeId, dataDirectory, clock, log, storage, events, state, routerHeartbeatMs } = this.#context;
    const { board, senders } = this.#deps.watches;
    const routeTest = new RouteTest(this.#context);
    return new RouterService({
      ...this.#context,
      heartbeatMs: routerHeartbeatMs,
      fullHeartbeats: this.#context.config.fullHeartbeats,
      model: readerOf(storage.model, () => (this.#leading ? state.leadershipId(replica.leadership().term) : undefined)),
      known: knownRouters(join(dataDirectory, knownRoutersFile), () => state.clusterId()),
      readBarrier: () => readBarrier(replica),
      serves: () => this.servesRouters(),
      isLeader: () => this.#answersAsLeader(),
      leader: () => replica.leadership().leader ?? null,
      isCurrent: () => this.#catchUp.leads,
      endpoints: endpointsOf(storage.model, cluster, nodeId),
      isSilent: (id) => clock.monotonicMs() - (board.get(id)?.heardAtMs ?? Number.NEGATIVE_INFINITY) > silentAfterMs,
      lostElsewhere: (isAnyOverdue) => [
        ...lostElsewhere(board.facts(cluster, true), nodeId),
        // Only a rollout acts on the silence of a router.
        ...routeTest.lostServers(isAnyOverdue && board.get(nodeId)?.status.rollout !== undefined),
      ],
      isRouteLost: () => isRouteLostAt(board.facts(cluster, true), nodeId),
      contentsOf: (claim) => (this.#catchUp.leads ? lostHistory.contentsOf(claim) : undefined),
      publishEvent: (event) => events.routerService(event),
      log: (code, message, fields) => log.error(code, message, fields),
      onMismatch: (claimed, bound) => senders.mismatch('a message', claimed, bound),
      now: clock.monotonicMs,
      every: clock.every,
    });
  }

  stop(): void {
    this.#deps.api.setServing(false);
    this.#news.stop();
    this.#duties?.close();
    for (const task of this.#leaderTasks) task.stop();
    this.#leaderTasks = [];
    this.#operations?.stop();
    this.#routers?.stop();
    this.#duties = undefined;
    this.#operations = undefined;
    this.#routers = undefined;
  }

  compareModelsNow(): void {
    this.#duties?.compareModelsNow();
  }

  #askForMissedRouters(): void {
    // A damaged model raises its own alarm.
    if (this.#routers !== undefined) askForMissedRouters(this.#context, this.#routers).catch(() => {});
  }

  #caughtUp(): void {
    this.#askForMissedRouters();
    this.#routers?.refresh();
    this.#duties?.raiseGates();
    if (this.#catchUp.leads) this.#news.writable(this.#deps.replica.member?.heardLeader);
  }

  #applied(entries: readonly AppliedEntry[]): void {
    const { signals } = this.#context;
    const changes: ChangeRow[] = [];
    for (const { index, outcome } of entries) {
      if (outcome.type === 'changed' && !outcome.repeated) changes.push(outcome.change);
      if (outcome.type === 'configured') {
        if (this.#leading) this.#duties?.configured(index, outcome.before, outcome.after);
      }
      if (outcome.type === 'gate' && outcome.raised) signals.emit('statusChanged');
      if (outcome.type === 'restored') this.#onRestored(outcome.index);
      // The model stays the same, but its changes belong to a new timeline from now on.
      if (outcome.type === 'timeline') this.historyChanged(outcome.index);
      if (outcome.type === 'configured' || outcome.type === 'described' || outcome.type === 'succeeded') this.refresh();
    }
    if (entries.some(({ outcome }) => outcomesThatFreeGates.has(outcome.type))) this.#duties?.raiseGates();
    this.#routers?.changed(changes);
    if (this.#leading && changes.length > 0) this.#duties?.publishApplied(changes);
  }

  /** Handles an applied restore. It begins a new timeline, so all tracking of indexes is reset. */
  #onRestored(index: number): void {
    const { storage, log, config, events } = this.#context;
    const position = storage.model.meta()?.position;
    log.info('restored the model', { index, timeline: position?.timeline });
    events.restart(index);
    if (this.#leading)
      events.cluster('model.restored', {
        index,
        position,
        message: `${config.nodeId} switched to a restored model: timeline ${position?.timeline.id}, epoch ${position?.timeline.epoch}`,
      });
    this.refresh();
  }

  /**
   * Makes events and the router service continue from `index`, after this controller has switched to another timeline.
   */
  historyChanged(index: number): void {
    this.#context.events.restart(index);
    this.refresh();
  }

  /** Updates the router service and the status, so that routers and other controllers promptly learn of a change. */
  refresh(): void {
    this.#routers?.refresh();
    this.#context.signals.emit('statusChanged');
  }

  #leadership({ role, term, leader }: Leadership): void {
    const { log, state, signals } = this.#context;
    log.info('leadership', { role, term, leader: leader ?? null });
    if (state.now === 'removed') return;
    this.setLeading(role === 'leader');
    this.#catchUp.look();
    // A standalone controller has no followers, so it publishes no leadership events.
    if (state.now === 'standalone') this.#news.stop();
    else this.#news.changed({ role, term, leader });
    signals.emit('statusChanged');
  }

  setLeading(isElected: boolean): void {
    this.#isElected = isElected;
    // A superseded cluster must not publish events, or invite the blank controllers that are meant for its successor.
    const leading = isElected && !this.#deps.watches.rivals.isSuperseded;
    if (this.#leading === leading) return;
    this.#context.state.isLeading = leading;
    this.#deps.api.setLeading(this.#answersAsLeader());
    if (leading) this.#duties?.start();
    else this.#duties?.stop();
    this.#operations?.setLeading(leading);
    for (const task of this.#leaderTasks) leading ? task.start() : task.stop();
    this.#routers?.refresh();
  }

  #answersAsLeader(): boolean {
    return this.#leading && !this.#deps.watches.rivals.standsAside;
  }

  /**
   * Stops answering requests when another cluster with the same name has priority, and resumes when it no longer has.
   */
  #rivalsChanged(): void {
    const { api, watches } = this.#deps;
    const { standsAside } = watches.rivals;
    const { log } = this.#context;
    if (standsAside)
      log.warn('standing-aside', 'another cluster with this name has priority; this one stops answering');
    else log.info('no other cluster with this name has priority; this one answers again');
    this.setLeading(this.#isElected);
    api.setLeading(this.#answersAsLeader());
    api.setServing(!standsAside && this.#operations !== undefined);
    this.#routers?.refresh();
  }

  /**
   * Whether this controller serves the model to routers. A member that is still catching up, or has just started and
   * not yet asked for the commit index, does not serve it, because a starting router would get an outdated model.
   * However, if there has been no leader for a while, a voter serves the model that it has, because routers must be
   * able to start during an outage too.
   */
  servesRouters(): boolean {
    const { state, storage, config } = this.#context;
    const { watches, replica } = this.#deps;
    if (watches.rivals.standsAside) return false;
    if (state.now === 'standalone') return true;
    const { member } = replica;
    if (member === undefined || state.now !== 'member') return false;
    this.#catchUp.look();
    if (this.#catchUp.once) return true;
    const voters = storage.model.meta()?.configuration.voters ?? [];
    const { appliedIndex, core } = member;
    return this.#catchUp.isAlone && appliedIndex >= core.commit && voters.includes(config.nodeId);
  }
}
