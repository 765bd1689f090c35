/**
 * A simulated controller: a disk, on which incarnations of the production `Member` run one after another. Each
 * incarnation has its own clock, transport and storage. Starts are decided by `decideStart`, as in production.
 */

import { encode } from '@msgpack/msgpack';
import { QuorateError } from '../../../messaging/wire/errors.js';
import type { Timeline } from '../../../messaging/wire/position.js';
import { supportedVersions } from '../../../messaging/wire/protocol.js';
import type { NodeStatus } from '../../../messaging/wire/schemas/status.js';
import type { Clock } from '../../../node/member/clock.js';
import type { AppliedEntry, Member } from '../../../node/member/member.js';
import type { SnapshotServer } from '../../../node/member/snapshot-transfer.js';
import { decideStart } from '../../../node/member/start/decide-start.js';
import { examineForRecovery } from '../../../node/member/start/recover-directory.js';
import { createTimelineUnasked } from '../../../node/member/start/timeline.js';
import type { PeerVerb, Transport } from '../../../node/member/transport/index.js';
import { otherLogOf } from '../../../node/member/transport/other-log.js';
import { unknownLogEnd } from '../../../node/raft/data-loss.js';
import type { Message, NodeId, Role, Term } from '../../../node/raft/types.js';
import type { OperationService } from '../../../node/server/cluster/operations/index.js';
import { DataLossWatch } from '../../../node/server/cluster/watch/data-loss.js';
import { dropDamagedTail, markCopyAsRecovering } from '../../../node/storage/log/data-loss.js';
import type { BackgroundSync, Identity, Storage } from '../../../node/storage/types.js';
import { fakeContext } from '../../support/context.js';
import { type Random, seededRandom } from '../../support/random.js';
import { type Build, carried, olderBuild, thisBuild } from './builds.js';
import { directoryOf, type Watched } from './checker.js';
import { PowerLoss, SimulatedDisk, SimulatedStorage } from './disk.js';
import type { Log } from './logs.js';
import { clusterId, clusterName } from './names.js';
import { Office } from './office.js';
import { operationServiceOf } from './operations.js';
import type { World } from './world.js';

/** A request to a peer outside the Raft protocol, such as for a chunk of a snapshot. */
interface PeerRequest {
  readonly from: SimulatedController;
  readonly verb: string;
  readonly body: Uint8Array;
  readonly settle: (answer: Uint8Array | QuorateError) => void;
}

const pace = { describeTimeoutMs: 150, retryWaitMs: 10, noRoomWaitMs: 100 };
/** A controller does not start on a full disk; its supervisor tries again after this time. */
const startAgainMs = 40;

/** A controller process: its storage and its components other than the member. */
interface Process {
  readonly number: number;
  readonly storage: SimulatedStorage;
  readonly server: SnapshotServer;
  readonly transport: Transport;
  readonly clock: Clock;
  readonly dataLoss: DataLossWatch;
  readonly office: Office | undefined;
}

/**
 * The member that runs in a process. When a recovery begins a new log, the member stops and a new one takes its place
 * in the same process.
 */
interface Incarnation {
  readonly number: number;
  readonly member: Member;
  readonly watched: Watched;
  receive: ((message: Message) => void) | undefined;
  operations: OperationService | undefined;
}

/**
 * The state of a controller. `refused` is permanent, because the disk is damaged. `left behind` means that a recovery
 * has begun a new log without this controller.
 */
export type Standing = 'blank' | 'running' | 'recovering' | 'damaged' | 'left behind' | 'down' | 'refused';

export class SimulatedController {
  readonly id: NodeId;
  readonly generation: number;
  /** The controller's name in the checker, which treats each generation of an id as a separate member. */
  readonly directory: string;
  readonly place: number;
  readonly disk = new SimulatedDisk();
  readonly #world: World;
  readonly #random: Random;
  standing: Standing = 'blank';
  knowsRemoved = false;
  incarnation: Incarnation | undefined;
  #process: Process | undefined;
  /** The build of the current or last process. */
  build = thisBuild;
  /** The controller is lost, or thought to be, so its supervisor does not start it. */
  isGone = false;
  /** The log that a blank controller is to join. */
  #joins: Log | undefined;
  /** Whether the controller runs while it is blank, so that an operation can join it. */
  #awaitsJoining = false;
  /** Numbers the processes of this controller, so that callbacks of an ended process do not run in the next one. */
  #starts = 0;
  #paused = false;
  readonly #deferred: (() => void)[] = [];
  #clockRate = 1;
  #clockBase = { at: 0, value: 0 };
  clockOffsetMs = 0;
  slowDisk: number;
  /** The time until which writes to the disk are stalled. */
  stalledUntil = 0;

  constructor(world: World, { id, generation }: { id: NodeId; generation: number }, place: number, seed: number) {
    this.#world = world;
    this.id = id;
    this.generation = generation;
    this.directory = directoryOf(id, generation);
    this.place = place;
    this.#random = seededRandom(seed);
    this.slowDisk = world.plan.slowDisk;
    this.clockOffsetMs = this.#random.between(-1_000, 1_000);
  }

  /** The speed of the controller's clock, relative to virtual time. */
  get clockRate(): number {
    return this.#clockRate;
  }

  set clockRate(rate: number) {
    this.#clockBase = { at: this.#world.queue.now, value: this.#monotonicMs };
    this.#clockRate = rate;
  }

  /** The monotonic clock. It never goes back, even when the clock rate changes. */
  get #monotonicMs(): number {
    const { at, value } = this.#clockBase;
    return value + (this.#world.queue.now - at) * this.#clockRate;
  }

  get isRunning(): boolean {
    return this.incarnation !== undefined;
  }

  /** Whether the controller has a process, with or without a member. */
  get isAlive(): boolean {
    return this.#process !== undefined;
  }

  get office(): Office | undefined {
    return this.#process?.office;
  }

  /** The number of the running process, which is unique on this controller. */
  get processNumber(): number | undefined {
    return this.#process?.number;
  }

  /** The log that is on the controller's disk, or the log that it is about to join. */
  get log(): Log {
    const id = this.disk.model.meta()?.logTimeline.id;
    const { logs, log } = this.#world;
    return (id === undefined ? this.#joins : logs.find(({ timeline }) => timeline.id === id)) ?? log;
  }

  /** The newest log timeline that the controller knows of, determined as in production. */
  get logTimeline(): Timeline | null {
    return this.#process?.storage.raft.removedMark()?.leftBehindBy ?? this.disk.model.meta()?.logTimeline ?? null;
  }

  get isLeftBehind(): boolean {
    return (this.#process?.storage.raft.removedMark() ?? this.disk.removed)?.leftBehindBy !== undefined;
  }

  get isPaused(): boolean {
    return this.#paused;
  }

  get member(): Member | undefined {
    return this.incarnation?.member;
  }

  get role(): Role | undefined {
    return this.incarnation?.member.core.role;
  }

  get term(): Term {
    return this.incarnation?.member.core.term ?? 0;
  }

  // ------------------------------------------------------------------------------------------------------ incarnations

  /** Gives a blank controller the identity of the cluster, as the join workflow does, and starts it. */
  prepare(log: Log): void {
    this.#joins = log;
    this.disk.identity = this.#identity();
    this.start();
  }

  /** Starts blank, and waits to be joined. */
  awaitJoining(): void {
    this.#awaitsJoining = true;
    this.start();
  }

  #takeInvitation(): void {
    if (this.disk.identity !== null) return;
    this.#joins = this.#world.log;
    this.disk.identity = this.#identity();
    this.#live();
  }

  #dropInvitation(): void {
    if (this.disk.model.meta() !== undefined) throw new QuorateError('not-blank');
    this.disk.identity = null;
    this.endMember('blank');
  }

  start(): void {
    if (this.isAlive || this.isGone || this.standing === 'refused') return;
    if (this.disk.isFull) {
      this.#world.cover('start: no room');
      return this.#world.restartLater(this, startAgainMs);
    }
    const wish = { clusterName, nodeId: this.id, bootstrap: false, restoreFrom: null, recover: false };
    const decided = decideStart(this.disk.facts(), wish);
    this.#world.cover(`start: ${decided.rule}`);
    switch (decided.outcome) {
      case 'start-blank':
        this.standing = 'blank';
        if (!this.#awaitsJoining) return;
        this.#begin();
        this.office?.start();
        return;
      case 'start-member':
      case 'serve-as-removed':
        if (this.disk.damagedMark !== null)
          this.#world.violate('start', `${this.id} is out of service for damage, and serves again`);
        this.#begin();
        if (!this.#mendLog()) return;
        if (this.isLeftBehind) this.standing = 'left behind';
        else this.#live();
        this.office?.start();
        return;
      case 'refuse':
        this.standing = 'refused';
        if (this.disk.damagedMark === null && !this.disk.logLost)
          this.#world.violate('start refused', `${this.id}: ${decided.found}`);
        return;
      default:
        this.#world.violate('start', `${this.id} would ${decided.outcome}`);
    }
  }

  /** Creates a process, without a member. */
  #begin(): Process {
    this.#starts += 1;
    const number = this.#starts;
    const world = this.#world;
    this.build = this.#drawBuild();
    const storage = new SimulatedStorage(this.id, this.disk, world.snapshots, {
      random: this.#random,
      now: () => this.#monotonicMs + this.clockOffsetMs + 1_000_000,
      later: (delayMs, call) => this.#later(delayMs, call),
      powerOff: () => this.#powerOff(),
      persisted: (entries, hardState) => {
        if (this.#process?.number !== number) world.violate('simulator', `${this.id}: a process that is gone wrote`);
        this.log.checker.persisted(this.directory, this.disk, entries, hardState);
      },
      installed: (meta) => this.log.checker.installed(this.directory, meta),
      recovered: (meta, model, before) => world.recovered(this, meta, model, before),
      fired: (fault) => world.cover(`disk: ${fault}`),
      doubted: (what) => world.cover(`past: ${what}`),
    });
    const transport: Transport = {
      send: (message) => this.#send(message),
      receive: (handler) => {
        if (this.incarnation !== undefined) this.incarnation.receive = handler;
      },
      request: (to, verb, body, timeoutMs) => this.#request(to, verb, body, timeoutMs),
      answer: () => undefined,
    };
    const clock: Clock = {
      now: () => this.#monotonicMs + this.clockOffsetMs + 1_000_000,
      monotonicMs: () => this.#monotonicMs,
      after: (delayMs, call) => {
        const scheduled = world.queue.schedule(delayMs / this.clockRate, () => this.inProcess(number, call));
        return () => {
          scheduled.run = undefined;
        };
      },
      every: (intervalMs, call) => this.#tick(number, intervalMs, call),
    };
    const dataLoss = new DataLossWatch(
      fakeContext({
        nodeId: this.id,
        dataDirectory: '',
        storage,
        clock,
        events: { cluster: (eventType) => world.cover(`event: ${eventType}`) },
      }),
    );
    const office = world.hasStatuses ? new Office(world, this, { storage, transport, clock }) : undefined;
    this.#process = {
      number,
      storage,
      server: new this.build.SnapshotServer(storage),
      transport,
      clock,
      dataLoss,
      office,
    };
    return this.#process;
  }

  #drawBuild(): Build {
    if (olderBuild === undefined || this.#random.chance(0.5)) return thisBuild;
    this.#world.cover('start: as the older build');
    return olderBuild;
  }

  #live(): void {
    const world = this.#world;
    const process = this.#process;
    if (process === undefined) return;
    const { number, storage, transport, clock } = process;
    if (world.plan.backgroundSyncs === true) Object.assign(storage.raft, { background: this.#backgroundOf(storage) });
    let member: Member;
    try {
      member = new this.build.Member({
        alwaysSyncsInBackground: true,
        nodeId: this.id,
        identity: () => this.#identity(),
        storage,
        transport,
        snapshots: new this.build.SnapshotFetcher({
          storage,
          transport,
          clock,
          pace: { ...pace, chunkBytes: world.plan.chunkBytes, requestTimeoutMs: world.plan.requestTimeoutMs },
          onAbandoned: () => world.cover('snapshot: transfer given up'),
        }),
        clock,
        scheduler: { turn: (call) => this.#turn(number, call), afterSend: (call) => this.#afterSend(number, call) },
        random: () => this.#random.next(),
        timing: world.plan.timing,
        compaction: world.plan.compactions[this.place % world.plan.compactions.length],
        limits: world.plan.limits,
        listener: {
          applied: (entries) => {
            this.#applied(number, entries);
            this.office?.context.signals.emit('applied', entries);
          },
          leadership: ({ role }) => {
            this.office?.changed();
            if (this.incarnation?.number === number) this.incarnation.operations?.setLeading(role === 'leader');
          },
          removed: () => this.#onRemoved(),
          snapshotInstalled: () => undefined,
          compacted: () => world.cover('log: compacted'),
          storageFull: (full) => world.cover(full ? 'role: stays without room' : 'role: has room again'),
          failed: (error) => this.#failed(number, error),
        },
      });
    } catch (error) {
      return this.#startFailed(error);
    }
    const { core } = member;
    const watched: Watched = {
      id: this.id,
      generation: this.generation,
      directory: this.directory,
      get role() {
        return core.role;
      },
      get term() {
        return core.term;
      },
      get leader() {
        return core.leader;
      },
      get commit() {
        return core.commit;
      },
      get isRecovering() {
        return core.isRecovering;
      },
      status: () => core.status(),
    };
    this.#watchInputs(member, watched);
    member.setPriorities(world.priorities);
    this.incarnation = { number, member, watched, receive: undefined, operations: undefined };
    if (world.hasOperations && process.office !== undefined) {
      this.#watchChanges(member, watched);
      this.incarnation.operations = operationServiceOf(member, process.server, process.office);
    }
    this.standing = 'running';
    this.log.checker.started(this.disk, watched);
    process.dataLoss.watchLostEntries(member);
    member.start();
  }

  /**
   * Simulates background syncs: stores at once, and reports the sync later. Losing such a write to a power failure
   * needs no simulation, because it is equivalent to a write that never began.
   */
  #backgroundOf({ raft }: Storage): BackgroundSync {
    const sync = (): Promise<void> => {
      const delayMs = this.#random.chance(this.slowDisk) ? this.#random.next() * 90 : this.#random.next();
      return new Promise((resolve) =>
        this.#later(Math.max(delayMs, this.stalledUntil - this.#world.queue.now), resolve),
      );
    };
    return {
      persist: (batch) => {
        raft.persist(batch);
        return sync();
      },
      probe: sync,
    };
  }

  /**
   * Reports ticks and messages to the checker in the order in which the core receives them. The order matters because a
   * sleeping member delivers its missed ticks only when it wakes, for example just before a message.
   */
  #watchInputs({ core }: Member, watched: Watched): void {
    const [tick, step] = [core.tick.bind(core), core.step.bind(core)];
    core.tick = () => {
      tick();
      this.log.checker.ticked(watched);
    };
    core.step = (message) => {
      const { checker } = this.log;
      // A missed tick that was delivered just before this message may have changed the role.
      checker.observe(watched);
      const heldOff = checker.isHeldOff(watched, message);
      const { term } = watched;
      checker.delivered(watched, message);
      step(message);
      checker.followed(watched, message);
      if (heldOff && watched.term > term)
        checker.violate(
          'stickiness',
          `${this.id} let ${message.from} raise its term to ${message.term} although it had just heard of its leader`,
        );
    };
  }

  /** Reports to the checker the membership changes and leadership transfers that an operation requests. */
  #watchChanges(member: Member, watched: Watched): void {
    const { checker } = this.log;
    const propose = member.proposeConfChange.bind(member);
    member.proposeConfChange = (change, callback) => {
      const before = member.core.status();
      propose(change, callback);
      if (member.core.role === 'leader' && member.core.status().lastIndex > before.lastIndex)
        checker.changeAccepted(watched, before.applied, before.lastIndex);
    };
    const transfer = member.transferLeadership.bind(member);
    member.transferLeadership = (target) => {
      checker.transferAsked(this.directory);
      return transfer(target);
    };
  }

  #startFailed(error: unknown): void {
    if (error instanceof QuorateError && error.code === 'damaged') this.#meetDamage(error);
    else
      this.#world.violate(
        'member cannot start',
        `${this.id}: ${error instanceof Error ? error.message : String(error)}`,
      );
  }

  /** Ends the process at once. A kill keeps written data; a loss of power keeps only synced data. */
  crash(how: 'kill' | 'power'): void {
    if (this.#process === undefined) return;
    this.incarnation = undefined;
    this.#process = undefined;
    this.#starts += 1;
    this.standing = 'down';
    this.#paused = false;
    this.#deferred.length = 0;
    if (how === 'power') this.disk.losePower(this.#random);
    else this.disk.loseProcess();
  }

  #powerOff(): void {
    this.crash('power');
    this.#world.restartLater(this, this.#random.between(1, 200));
  }

  /** Readmits an emptied controller under its old id, as a leader does when it calls a member back. */
  comeBack(): void {
    this.#joins = this.#world.log;
    this.disk.identity = this.#identity();
    this.disk.requiredLogEnd = unknownLogEnd;
    this.#world.restartLater(this, 0);
  }

  rotSnapshot(): boolean {
    return this.#process?.storage.rotSnapshot() ?? false;
  }

  pause(): void {
    this.#paused = true;
  }

  resume(): void {
    if (!this.#paused) return;
    this.#paused = false;
    for (const call of this.#deferred.splice(0)) this.#world.soon(call);
  }

  // --------------------------------------------------------------------------------------------------------------- damage

  /**
   * Repairs the log, as the real storage does when it is opened. Returns false if the process ended during the repair.
   */
  #mendLog(): boolean {
    const process = this.#process;
    if (process === undefined) return false;
    try {
      if (dropDamagedTail(process.storage)) this.#world.cover('disk: damaged end of a log dropped');
      if (this.disk.isCopy && markCopyAsRecovering(process.storage))
        this.#world.cover('past: a copied directory is doubted');
      this.disk.isCopy = false;
      return true;
    } catch (error) {
      if (error instanceof PowerLoss) return false;
      this.crash('kill');
      this.#world.restartLater(this, this.#random.between(1, 200));
      return false;
    }
  }

  /**
   * Handles damage as in production: drops the damaged entries and restarts the member if that is allowed, and
   * otherwise goes out of service permanently.
   */
  #meetDamage(error: QuorateError): void {
    const process = this.#process;
    if (process === undefined) return;
    this.endMember('damaged');
    this.#world.soon(() => this.inProcess(process.number, () => this.#liveWithDamage(process, error)));
  }

  #liveWithDamage({ dataLoss, storage }: Process, error: QuorateError): void {
    try {
      if (dropDamagedTail(storage, error)) {
        this.#world.cover('disk: damaged entries dropped');
        return this.#live();
      }
    } catch (failure) {
      if (failure instanceof PowerLoss) return;
    }
    dataLoss.outOfService(error);
    this.#world.cover('role: out of service');
    this.crash('kill');
    // The supervisor starts the controller again, and that start is refused.
    this.#world.restartLater(this, startAgainMs);
  }

  // ----------------------------------------------------------------------------------------------------------- a recovery

  /** Stops the member, and keeps the process running. */
  endMember(standing: Standing): void {
    this.standing = standing;
    const { incarnation } = this;
    this.incarnation = undefined;
    incarnation?.operations?.stop();
    incarnation?.member.stop();
  }

  /** Starts a member on the current contents of the storage. */
  beginMember(isAlone: boolean): void {
    this.#live();
    if (isAlone) this.incarnation?.member.campaign();
  }

  /** Called when the controller learns that a recovery has begun a new log. Its own data stays on its disk. */
  leaveBehind(by: NodeId, logTimeline: Timeline): void {
    const process = this.#process;
    if (process === undefined || this.isLeftBehind) return;
    this.#world.cover('recovery: left behind, and knows it');
    process.dataLoss.leftBehind(by, logTimeline);
    this.knowsRemoved = true;
    this.endMember('left behind');
    this.office?.changed();
  }

  /** Ends a process that could not finish a committed recovery. The next start finishes it. */
  fatal(error: unknown): void {
    if (!isDiskTrouble(error)) this.#world.violate('recovery', `${this.id}: ${String(error)}`);
    this.crash('kill');
    this.#world.restartLater(this, this.#random.between(1, 100));
  }

  /**
   * Recovers the directory of a stopped controller, as `quorate recover --data-dir` does. Calls `settled` unless the
   * power fails.
   */
  recoverOffline(newId: () => string, settled: (error: unknown) => void): void {
    if (this.isAlive || this.disk.isFull) return settled(new QuorateError('data-dir-locked'));
    const { storage } = this.#begin();
    this.standing = 'recovering';
    const end = (error: unknown): void => {
      this.crash('kill');
      settled(error);
    };
    try {
      const { position } = examineForRecovery(this.disk.facts(), {
        cluster: undefined,
        node: undefined,
        fromRemoved: false,
      });
      const timeline = createTimelineUnasked([position.timeline], newId);
      const request = { clusterName, nodeId: this.id, timeline, leftBehind: [], now: 0 };
      storage.recover(request).then(() => end(null), end);
    } catch (error) {
      end(error);
    }
  }

  #failed(number: number, error: unknown): void {
    if (this.incarnation?.number !== number || error instanceof PowerLoss) return;
    if (error instanceof QuorateError && error.code === 'damaged') return this.#meetDamage(error);
    if (error instanceof QuorateError && error.code === 'id-in-use') {
      if (this.#isOnlyOutlivedByOtherGeneration())
        this.#world.violate(
          'old directory',
          `${this.directory} gives way to an incarnation of another directory with its id`,
        );
      this.#world.cover('past: gives way to a later incarnation');
      this.crash('kill');
      return this.#world.restartLater(this, this.#random.between(1, 50));
    }
    // A full disk may stop a member only during a restore, which the next start then continues.
    const mayBeFull = this.#world.plan.actions.some((each) => each.type === 'restore');
    const isFull = error instanceof QuorateError && error.code === 'storage-full';
    if (!isDiskTrouble(error) || (isFull && !mayBeFull)) {
      const text =
        error instanceof Error ? (this.#world.traces ? (error.stack ?? error.message) : error.message) : String(error);
      return this.#world.violate('member stopped', `${this.id}: ${text}`);
    }
    this.#world.cover('role: stopped by its disk');
    this.crash('kill');
    this.#world.restartLater(this, this.#random.between(1, 200));
  }

  /**
   * Whether a later incarnation of this id can only belong to another generation. Unless a disk was rolled back or
   * emptied, no earlier process of this directory can have had a later incarnation.
   */
  #isOnlyOutlivedByOtherGeneration(): boolean {
    const losesPast = this.#world.plan.actions.some(({ type }) => type === 'set back' || type === 'empty disk');
    return !losesPast && this.#world.allWithId(this.id).length > 1;
  }

  /** The member keeps running, because it may be the only one that knows that its removal is committed. */
  #onRemoved(): void {
    this.knowsRemoved = true;
    // Check only on the current log, because a recovery removes members without an entry in their old log.
    if (this.log === this.#world.log)
      this.#world.soon(() => this.log.checker.believesRemoved(this.id, this.generation));
    this.#world.cover('membership: knows that it is removed');
  }

  #applied(number: number, entries: readonly AppliedEntry[]): void {
    if (this.incarnation?.number === number) this.log.checker.applied(this.incarnation.watched, entries);
  }

  #identity(): Identity {
    return { clusterName, clusterId, nodeId: this.id, ...(this.generation > 0 && { generation: this.generation }) };
  }

  // ----------------------------------------------------------------------------------------------------------- time, turns

  /** Runs `call` if process `number` is still alive. A paused process runs it when it resumes. */
  inProcess(number: number, call: () => void): void {
    if (this.#process?.number !== number) return;
    if (this.#paused) this.#deferred.push(() => this.inProcess(number, call));
    else {
      this.#world.active = this;
      call();
    }
  }

  #later(delayMs: number, call: () => void): void {
    const number = this.#starts;
    this.#world.queue.schedule(delayMs, () => this.inProcess(number, call));
  }

  #tick(number: number, intervalMs: number, call: () => void): () => void {
    let stopped = false;
    const next = (): void => {
      if (stopped || this.#process?.number !== number) return;
      this.#world.queue.schedule(intervalMs / this.clockRate, next);
      // Ticks that fall into a pause of the process are dropped.
      if (this.#paused) return;
      this.#world.active = this;
      call();
    };
    this.#world.queue.schedule((this.#random.next() * intervalMs) / this.clockRate, next);
    return () => {
      stopped = true;
    };
  }

  #turn(number: number, call: () => void): void {
    const { plan } = this.#world;
    if (plan.lateTurns > 0 && this.#random.chance(plan.lateTurns))
      this.#world.queue.schedule(2 * this.#random.next(), () => this.inProcess(number, call));
    else this.#world.soon(() => this.inProcess(number, call));
  }

  /** Simulates the latency of the disk. Usually `call` runs at once, but sometimes many other events come first. */
  #afterSend(number: number, call: () => void): void {
    const stalledMs = this.stalledUntil - this.#world.queue.now;
    if (stalledMs > 0) {
      this.#world.cover('disk: stalled');
      this.#world.queue.schedule(stalledMs, () => this.inProcess(number, call));
      return;
    }
    if (this.slowDisk > 0 && this.#random.chance(this.slowDisk)) {
      this.#world.cover('disk: slow');
      this.#world.queue.schedule((this.#random.chance(0.15) ? 90 : 12) * this.#random.next(), () =>
        this.inProcess(number, call),
      );
    } else if (this.#process?.number === number) call();
  }

  // --------------------------------------------------------------------------------------------------------------- network

  #send(message: Message): void {
    const world = this.#world;
    if (!this.isAlive) return;
    if (this.incarnation !== undefined) this.log.checker.sent(this.incarnation.watched, message);
    if (this.isLeftBehind && message.type !== 'removed')
      world.violate('left behind', `${this.id} knows that recovery left its log behind, and sends ${message.type}`);
    world.trace?.(() => `${this.directory} -> ${message.to}  ${describeMessage(message)}`);
    const { logTimeline, build } = this;
    const incarnation = olderBuild === undefined ? 0 : (this.#process?.storage.raft.incarnation() ?? 0);
    for (const target of world.allWithId(message.to))
      world.network.carry(this.place, target.place, message.type, () =>
        target.#receive(carried(message, build, target.build, incarnation), logTimeline),
      );
  }

  #receive(message: Message, theirs: Timeline | null): void {
    const process = this.#process;
    // A controller without a cluster receives no Raft messages.
    if (process === undefined || this.disk.identity === null) return;
    this.inProcess(process.number, () => {
      const relation = otherLogOf(this.logTimeline, theirs);
      if (relation !== undefined && theirs !== null) {
        this.#world.cover(`recovery: heard from a log that is ${relation === 'conflict' ? 'in conflict' : relation}`);
        process.office?.otherLog(message.from, theirs, relation);
      } else this.#hear(message);
    });
  }

  #hear(message: Message): void {
    const { incarnation } = this;
    if (incarnation === undefined) return;
    this.#world.trace?.(() => `${this.directory} <- ${message.from}  ${describeMessage(message)}`);
    if ((message.toGeneration ?? 0) > this.generation)
      this.#world.cover('rejoin: the old directory hears messages for the new one');
    if ((message.generation ?? 0) < (this.#world.byId.get(message.from)?.generation ?? 0))
      this.#world.cover('rejoin: the old directory is heard');
    incarnation.receive?.(message);
  }

  /** Sends a status to all other reachable controllers. */
  publish(status: NodeStatus): void {
    for (const each of this.#world.controllers) {
      if (each === this || !each.isAlive) continue;
      this.#world.network.carry(this.place, each.place, 'status', () => each.#hearStatus(status));
    }
  }

  #hearStatus(status: NodeStatus): void {
    const process = this.#process;
    if (process !== undefined) this.inProcess(process.number, () => process.office?.hear(status));
  }

  /** Collects the statuses of the reachable controllers that answer within `listenMs`. */
  collect(listenMs: number): Promise<readonly NodeStatus[]> {
    const world = this.#world;
    const heard: NodeStatus[] = [];
    for (const each of world.controllers) {
      if (each === this) continue;
      world.network.carry(this.place, each.place, 'request', () => {
        if (each.office === undefined || each.isPaused) return;
        const status = each.office.status();
        world.network.carry(each.place, this.place, 'answer', () => void heard.push(status));
      });
    }
    return new Promise((resolve) => this.#later(listenMs, () => resolve([...heard])));
  }

  #request(to: string, verb: PeerVerb, body: Uint8Array, timeoutMs: number): Promise<Uint8Array> {
    const world = this.#world;
    const number = this.#starts;
    world.cover(`peer: ${verb}`);
    if (verb === 'snapshot.describe') world.onFetch?.(this);
    return new Promise((resolve, reject) => {
      let settled = false;
      const settle = (answer: Uint8Array | QuorateError): void =>
        this.inProcess(number, () => {
          if (settled) return;
          settled = true;
          timer.run = undefined;
          if (answer instanceof QuorateError) reject(answer);
          else resolve(answer);
        });
      const timer = world.queue.schedule(timeoutMs, () => settle(new QuorateError('timeout')));
      for (const target of world.allWithId(to))
        world.network.carry(this.place, target.place, 'request', () =>
          target.#answer({ from: this, verb, body, settle }),
        );
    });
  }

  #answer({ from, verb, body, settle }: PeerRequest): void {
    const process = this.#process;
    const world = this.#world;
    const carry = (answer: Uint8Array | QuorateError): void =>
      world.network.carry(this.place, from.place, 'answer', () => settle(answer));
    if (process === undefined) {
      if (this.#random.chance(0.5)) carry(new QuorateError('no-responders'));
      return;
    }
    // Requests carry no generation, so an old directory also receives those for its successor. In production, an old
    // directory exits once it knows of its removal and hears the successor.
    if (this.knowsRemoved && world.byId.get(this.id) !== this) {
      // A follower may keep running without answering. A leader must exit, because it would block its followers forever
      // by sending no snapshot.
      if (this.member?.core.role !== 'leader') return;
      this.crash('kill');
      this.standing = 'refused';
      return;
    }
    this.inProcess(process.number, () => {
      this.#answerPeer(process, from.id, verb, body).then(carry, (error: unknown) =>
        carry(error instanceof QuorateError ? error : new QuorateError('internal', String(error))),
      );
    });
  }

  #membership() {
    const state = this.office?.status().state ?? 'blank';
    const now = this.#process?.clock.now() ?? 0;
    return { state, clusterId: this.disk.identity?.clusterId ?? null, position: null, now };
  }

  #probe() {
    const { name, version, protocol, addresses } = memberDescription(this.id);
    return {
      node: this.id,
      name,
      version,
      protocol,
      addresses,
      ...this.#membership(),
      cluster: clusterName,
      diskFreeBytes: 1e12,
      syncLatencyMs: 1,
      maxPayloadBytes: 1 << 20,
      deniedSubjects: [],
    };
  }

  async #answerPeer({ server, office }: Process, from: NodeId, verb: string, body: Uint8Array): Promise<Uint8Array> {
    switch (verb) {
      case 'snapshot.describe':
        return server.describe(body);
      case 'snapshot.chunk':
        return server.chunk(from, body);
      case 'recovery.claim':
        office?.promise(from);
        return new Uint8Array();
      case 'membership.ask':
        return encode(this.#membership());
      case 'candidate.probe':
        return encode(this.#probe());
      case 'candidate.prepare':
        this.#takeInvitation();
        return encode(this.#probe());
      case 'member.return':
        this.disk.requiredLogEnd = unknownLogEnd;
        this.#takeInvitation();
        return encode(this.#membership());
      case 'candidate.release':
        this.#dropInvitation();
        return encode(this.#membership());
      default:
        throw new QuorateError('unknown-verb');
    }
  }
}

/** Whether the error was caused by the disk rather than by the member. */
function isDiskTrouble(error: unknown): boolean {
  return (
    error instanceof QuorateError &&
    (error.code === 'internal' ||
      error.code === 'storage-full' ||
      error.code === 'damaged' ||
      error.code === 'snapshot-invalid')
  );
}

export function memberDescription(id: NodeId) {
  return { id, name: id, version: '0.0.0', protocol: supportedVersions, addresses: [], addedAt: 0 };
}

export function membershipContext(ids: readonly NodeId[]): Uint8Array {
  return encode([1, ids.map(memberDescription)]);
}

export function describeMessage(message: Message): string {
  const pasts = 'pasts' in message ? message.pasts : undefined;
  const remembers = pasts?.map(({ id, life, term, index }) => `${id}:${life}/${term}/${index}`).join(' ');
  return `${describeKind(message)}${remembers ? ` remembers ${remembers}` : ''}`;
}

function describeKind(message: Message): string {
  const { type, term } = message;
  switch (message.type) {
    case 'append':
      return `append term ${term} after ${message.prevIndex}/${message.prevTerm} commit ${message.commit} [${message.entries.map((each) => `${each.index}/${each.term}${each.type === 'normal' ? '' : ` ${each.type}`}`).join(' ')}]`;
    case 'appendReply':
      return `appendReply term ${term} ${message.rejected ? `rejected ${message.index} hint ${message.hintIndex}/${message.hintTerm}` : `has ${message.index}`}`;
    case 'preVote':
    case 'vote':
      return `${type} term ${term} last ${message.lastIndex}/${message.lastTerm}`;
    case 'preVoteReply':
    case 'voteReply':
      return `${type} term ${term} ${message.granted ? 'granted' : 'refused'}`;
    case 'heartbeat':
      return `heartbeat term ${term} commit ${message.commit}${message.readContext === undefined ? '' : ` round ${message.readContext.round}`}`;
    default:
      return `${type} term ${term}`;
  }
}
