/** The parts of a controller, and how they are connected. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { silentAfterMs } from '../../../messaging/health/limits.js';
import { formatPosition, type Timeline } from '../../../messaging/position.js';
import { supportedVersions } from '../../../messaging/protocol.js';
import { subjectsOf } from '../../../messaging/subjects.js';
import { SnapshotServer } from '../../cluster/snapshot-transfer.js';
import { NatsTransport } from '../../cluster/transport/nats-transport.js';
import { BackupFolder, backupsFolderName, type CataloguedSnapshot, transferFolderName } from '../../storage/index.js';
import { createHandlers } from '../api/handlers.js';
import { ApiServer } from '../api/index.js';
import type { PeerSources } from '../api/peers.js';
import { type Context, type ControllerOptions, clientOf } from '../context/index.js';
import { ControllerState } from '../context/state.js';
import { History } from '../history/index.js';
import { ScheduledBackups } from '../leader/backups.js';
import { Probation, prioritiesOf } from '../leader/preference.js';
import { RestoreFiles } from '../operations/restore-files.js';
import { EventPublisher } from '../publish/events.js';
import { StatusPublisher } from '../publish/status.js';
import { LocalReplica } from '../replica/local-replica.js';
import { serviceLimits } from '../routers/index.js';
import { unusedPlan } from '../start/beginnings.js';
import { Candidate } from '../start/candidate.js';
import { EarlierCluster } from '../start/earlier-cluster.js';
import { type ClusterPlan, Founding } from '../start/founding.js';
import { Recovery } from '../start/recovery.js';
import { Seat } from '../start/seat.js';
import { Watches } from '../watch/index.js';
import { Report } from './report.js';
import { Services } from './services.js';

/** Events upon which the controller changes its state. */
export interface StateChanges {
  readonly failed: (error: unknown) => void;
  readonly removed: (by: string) => void;
  readonly leftBehind: (by: string, logTimeline: Timeline) => void;
  readonly snapshotInstalled: (index: number) => void;
  /** Blank controllers agreed on a plan for a new cluster. */
  readonly begin: (plan: ClusterPlan) => Promise<void>;
  /** A recovery begins on the stopped log, and ends. */
  readonly pause: () => void;
  readonly resume: (outcome: 'recovered' | 'as-before') => void;
}

/** A controller that is about to recover alone listens this long for others. */
const recoveryListenMs = 1_000;
/** The first of several founders listens this long for an existing cluster. */
const foundersListenMs = 500;

export class Parts {
  readonly context: Context;
  readonly watches: Watches;
  /** The keeper of the model. */
  readonly replica: LocalReplica;
  readonly services: Services;
  readonly report: Report;
  readonly api: ApiServer;
  readonly founding: Founding;
  readonly backups: ScheduledBackups | undefined;
  readonly history: History;
  readonly #candidate: Candidate;
  readonly #snapshotServer: SnapshotServer;
  readonly #restoreFiles: RestoreFiles;
  readonly #recovery: Recovery;
  readonly #seat: Seat;
  readonly #probation = new Probation();

  constructor(options: ControllerOptions, changes: StateChanges) {
    const common = this.#createCommon(options);
    const { config, storage, clock, log, transport, backupDirectory } = context;
    this.common = context;
    this.#snapshotServer = new SnapshotServer(storage);
    this.#seat = new Seat({
      ...{ connection: context.connections.control, subjects: context.subjects, nodeId: config.nodeId, clock },
      status: () => this.report.status(),
    });
    this.#restoreFiles = new RestoreFiles({
      ...{ storage, clock, log, transport, backupDirectory, dataDirectory: config.dataDirectory },
    });
    this.watches = new Watches(context, {
      isLeader: () => this.services.isLeading,
      onLeftBehind: changes.leftBehind,
      failed: changes.failed,
      onRivals: () => this.services.rivalsChanged(),
    });
    this.replica = new LocalReplica(context, this.watches, {
      applied: (entries) => this.services.applied(entries),
      leadership: (leadership) => {
        this.services.leadership(leadership);
        if (leadership.leader !== undefined) void this.#seat.passTo(context.connections.service);
      },
      failed: changes.failed,
      removed: changes.removed,
      snapshotInstalled: changes.snapshotInstalled,
    });
    this.history = new History({
      ...{ connection: context.connections.service, subjects: context.subjects, clock, log, nodeId: config.nodeId },
      ...{ dataDirectory: config.dataDirectory, model: storage.model, limits: config.history },
      peers: { transport, heard: () => this.watches.board.othersOf(context.state.clusterId()) },
    });
    log.describe(() => ({ term: this.replica.member?.core.term }));
    storage.watchDamage(changes.failed);
    this.watches.board.onStatus(() => this.#tellMemberOfOthers());
    this.founding = this.#createFounding(changes);
    this.backups = this.#createBackups();
    this.#recovery = this.#createRecovery(changes);
    this.api = this.#createApi();
    const parts = {
      ...{ replica: this.replica, watches: this.watches, api: this.api },
      ...{ snapshotServer: this.#snapshotServer, restoreFiles: this.#restoreFiles },
    };
    this.services = new Services(context, parts);
    const { credentials } = this.watches;
    this.#candidate = new Candidate(context, { credentials, replica: this.replica, services: this.services });
    this.report = new Report(context, { ...parts, services: this.services, backups: this.backups });
  }

  /** Gives the member what it can learn only from statuses: priorities, and the speed of the other voters' disks. */
  #tellMemberOfOthers(): void {
    const { config, clock, storage } = this.context;
    const nowMs = clock.monotonicMs();
    const heard = this.watches.board.all();
    const statuses = heard.map(({ status }) => status);
    const isOperating = (this.services.operations?.running() ?? null) !== null;
    this.replica.member?.setPriorities(prioritiesOf(statuses, isOperating, this.#probation.update(statuses, nowMs)));
    const voters = storage.model.meta()?.configuration.voters ?? [];
    const others = heard.filter(
      ({ status: { node }, heardAtMs }) =>
        node !== config.nodeId && voters.includes(node) && nowMs - heardAtMs <= silentAfterMs,
    );
    this.replica.member?.setOthersSyncMs(Math.max(0, ...others.map(({ status }) => status.latency.slowSyncMs ?? 0)));
  }

  #createCommon(options: ControllerOptions): Context {
    const { config, connections, clock, storage, log } = options;
    const { nodeId } = config;
    const incarnation = storage.raft.incarnation();
    const protocol = config.protocol ?? supportedVersions;
    const subjects = subjectsOf(config.cluster);
    const state = new ControllerState(options);
    const backupDirectory = join(config.dataDirectory, backupsFolderName);
    mkdirSync(backupDirectory, { recursive: true });
    const transport = new NatsTransport({
      ...{ control: connections.control, bulk: connections.bulk },
      ...{ cluster: config.cluster, nodeId, protocol },
      incarnation: () => storage.raft.incarnation(),
      clusterId: () => state.clusterId(),
      logTimeline: () => state.logTimeline(),
      onOtherLog: (from, timeline, relation) => this.watches.timelines.otherLog(from, timeline, relation),
      onOtherVersion: (from, version) => this.watches.versions.refused(from, version),
    });
    const events = new EventPublisher({
      ...{ connection: connections.service, subjects, clock, nodeId, incarnation, log },
      timeline: () => state.timeline(),
      keep: (text) => this.history.keep(text),
    });
    const status = new StatusPublisher(
      clock,
      connections.service,
      subjects,
      nodeId,
      (sequence) => this.report.status(sequence),
      (published) => this.watches.board.note(published),
    );
    return { ...options, subjects, protocol, backupDirectory, state, transport, events, status };
  }

  #createFounding({ begin }: StateChanges): Founding {
    const { config, storage, clock, log, transport, connections, subjects } = this.context;
    const earlier = new EarlierCluster({
      cluster: config.cluster,
      nodeId: config.nodeId,
      connection: connections.service,
      subjects,
      clock,
      notes: storage.raft,
      alarms: this.watches.alarms,
      onStatus: (listener) => this.watches.board.onStatus(listener),
      backups: async () => (config.backup === undefined ? [] : listOnce(config.backup.directory)),
      routerHeartbeatMs: config.routerHeartbeatMs ?? serviceLimits.heartbeatMs,
    });
    return new Founding({
      earlier,
      notes: storage.raft,
      ...{ nodeId: config.nodeId, clock, log, transport, seat: this.#seat },
      expected: config.bootstrapExpect,
      heard: () => this.watches.board.all(),
      collect: () => clientOf(this.context).collectStatus(foundersListenMs),
      status: () => this.report.status(),
      unusedPlan: () => unusedPlan(storage),
      adopt: begin,
      campaign: () => this.replica.member?.campaign(),
    });
  }

  #createBackups(): ScheduledBackups | undefined {
    const { config, storage, clock, log, state, status } = this.context;
    return (
      config.backup &&
      new ScheduledBackups({
        ...{ schedule: config.backup, cluster: config.cluster, nodeId: config.nodeId },
        ...{ clock, log, alarms: this.watches.alarms },
        meta: () => (state.hasModel ? storage.model.meta() : undefined),
        create: (path, origin, sequence) => storage.createSnapshot(path, origin, sequence),
        folder: new BackupFolder(config.backup.directory),
        localPath: join(config.dataDirectory, transferFolderName, 'scheduled.snapshot'),
        onChange: () => status.changed(),
      })
    );
  }

  #createRecovery({ pause, resume }: StateChanges): Recovery {
    const { config, clock, storage, transport, log, events, onFatal } = this.context;
    return new Recovery({
      ...{ nodeId: config.nodeId, cluster: config.cluster, clock, storage, transport, log, events },
      collect: () => clientOf(this.context).collectStatus(recoveryListenMs),
      status: () => this.report.status(),
      fatal: (error) => onFatal(error),
      ...{ pause, resume },
    });
  }

  #createApi(): ApiServer {
    const { config, connections, clock, storage, log, logLevels, subjects, protocol, state, events } = this.context;
    const { nodeId, requestsPerSecondMax } = config;
    const handlers = createHandlers({
      ...{
        clock,
        storage,
        nodeId,
        logLevels,
        restoreFiles: this.#restoreFiles,
        recovery: this.#recovery,
        history: this.history,
      },
      backupDirectory: this.context.backupDirectory,
      // Requests get a process of their own, so that they do not wait for a backup.
      scheduleFolder: config.backup && new BackupFolder(config.backup.directory),
      replica: () => (state.now === 'removed' ? undefined : this.replica.current),
      absence: () => state.absence,
      routers: () => this.services.routers,
      operations: () => this.services.operations,
      status: () => this.report.status(),
      compareModelsNow: () => this.services.compareModelsNow(),
      overruleSigns: () => this.founding.overruleSigns(),
      acknowledgeLoss: (by) => this.watches.lostPast.acknowledge(by),
      onSnapshot: (position) =>
        events.cluster('snapshot.taken', {
          position,
          message: `${nodeId} wrote a snapshot at ${formatPosition(position)}`,
        }),
    });
    const connection = connections.service;
    return new ApiServer({ connection, subjects, nodeId, log, handlers, protocol, requestsPerSecondMax });
  }

  /** Answers to other controllers. */
  peerSources(): PeerSources {
    return {
      probe: (from) => this.#candidate.probe(from),
      membership: () => this.#candidate.membership(),
      prepare: (invitation, from) => this.#candidate.prepare(invitation, from),
      comeBack: (invitation, from) => this.#candidate.comeBack(invitation, from),
      release: (clusterId) => this.#candidate.release(clusterId),
      promiseBootstrap: (from, ask) => this.founding.promise(from, ask),
      beginBootstrap: (from, plan) => this.founding.begin(from, plan),
      promiseRecovery: (from) => this.#recovery.promise(from),
      describeSnapshot: (body) => this.#snapshotServer.describe(body),
      snapshotChunk: (from, body) => this.#snapshotServer.chunk(from, body),
      askRestore: (ask) => this.#restoreFiles.ask(ask),
      discardRestore: (sha256) => this.#restoreFiles.discard(sha256),
      history: (body) => this.history.answerPeer(body),
    };
  }
}

async function listOnce(backupDirectory: string): Promise<readonly CataloguedSnapshot[]> {
  const folder = new BackupFolder(backupDirectory);
  try {
    return await folder.run('list');
  } finally {
    folder.close();
  }
}
