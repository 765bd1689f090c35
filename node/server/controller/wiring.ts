/**
 * Builds the parts of a controller. Each part gets the context, and only parts that were built before it. Whatever flows the
 * other way is a signal: see `context/signals.ts`.
 */
import { join } from 'node:path';
import { silentAfterMs } from '../../../messaging/health/limits.js';
import { SnapshotServer } from '../../member/snapshot-transfer.js';
import { type CataloguedSnapshot, transferFolderName } from '../../storage/index.js';
import { createHandlers } from '../api/handlers.js';
import { ApiServer } from '../api/index.js';
import { SnapshotDownloads } from '../backups/downloads.js';
import { ScheduledBackups } from '../backups/schedule.js';
import type { Context } from '../context/index.js';
import { answerEnrolments } from '../enrolment/index.js';
import { History } from '../history/index.js';
import { RecentMetrics } from '../history/recent-metrics.js';
import { Probation, prioritiesOf } from '../leader/preference.js';
import { RestoreFiles } from '../operations/restore-files.js';
import { LocalReplica } from '../replica/local-replica.js';
import { type ClusterPlan, Founding } from '../start/bootstrap-expect.js';
import { Seat } from '../start/bootstrap-lock.js';
import { Candidate } from '../start/candidate.js';
import { EarlierCluster } from '../start/earlier-cluster.js';
import { unusedPlan } from '../start/initialize.js';
import { Recovery } from '../start/recovery.js';
import { Watches } from '../watch/index.js';
import { Report } from './report.js';
import { Services } from './services.js';

/** Changes of the controller's state that its parts ask for, and wait for. */
export interface Lifecycle {
  /** Blank controllers agreed on a plan for a new cluster. */
  readonly begin: (plan: ClusterPlan) => Promise<void>;
  /** A recovery begins on the stopped log, and ends. */
  readonly pause: () => void;
  readonly resume: (outcome: 'recovered' | 'as-before') => void;
}

export type Parts = ReturnType<typeof createParts>;

/** A controller that is about to recover alone listens this long for others. */
const recoveryListenMs = 1_000;
/** The first of several founders listens this long for an existing cluster. */
const foundersListenMs = 500;

export function createParts(context: Context, { begin, pause, resume }: Lifecycle) {
  const { config, storage, log, client, onFatal } = context;
  const watches = new Watches(context);
  const replica = new LocalReplica(context, watches);
  const snapshotServer = new SnapshotServer(storage);
  const restoreFiles = new RestoreFiles(context);
  const history = createHistory(context, watches);
  const recentMetrics = new RecentMetrics(context);
  watches.board.onStatus((status) => recentMetrics.note(status));
  const backups = createBackups(context);
  const downloads = new SnapshotDownloads(context);
  const api = new ApiServer({ ...context, requestsPerSecondMax: config.requestsPerSecondMax });
  const services = new Services(context, { watches, replica, snapshotServer, restoreFiles, api });
  const report = new Report(context, { watches, replica, snapshotServer, backups, api, services });
  const candidate = new Candidate(context, { credentials: watches.credentials, replica, services });
  const founding = createFounding(context, { watches, replica, report }, begin);
  const recovery = new Recovery({
    ...context,
    collect: () => client.collectStatus(recoveryListenMs),
    status: () => report.status(),
    fatal: onFatal,
    pause,
    resume,
  });
  const parts = {
    watches,
    replica,
    snapshotServer,
    restoreFiles,
    history,
    recentMetrics,
    backups,
    downloads,
    api,
    services,
    report,
    candidate,
    founding,
    recovery,
  };
  log.describe(() => ({ term: replica.member?.core.term }));
  informMember(context, parts);
  const handlers = createHandlers(context, parts);
  answerEnrolments(context, handlers);
  return { ...parts, handlers };
}

function createHistory(context: Context, { board }: Watches): History {
  const { config, storage, transport, state, signals } = context;
  const peers = { transport, heard: () => board.othersOf(state.clusterId()) };
  const history = new History({ ...context, model: storage.model, limits: config.history, peers });
  signals.on('eventPublished', (text) => history.keep(text));
  return history;
}

function createBackups(context: Context): ScheduledBackups | undefined {
  const { config, storage, state, signals, dataDirectory } = context;
  if (config.backup === undefined) return undefined;
  return new ScheduledBackups({
    ...context,
    schedule: config.backup,
    meta: () => (state.hasModel ? storage.model.meta() : undefined),
    create: (path, origin, sequence) => storage.createSnapshot(path, origin, sequence),
    folder: context.openBackupFolder(config.backup.directory),
    localPath: join(dataDirectory, transferFolderName, 'scheduled.snapshot'),
    onChange: () => signals.emit('statusChanged'),
  });
}

function createFounding(
  context: Context,
  { watches, replica, report }: { watches: Watches; replica: LocalReplica; report: Report },
  adopt: Lifecycle['begin'],
): Founding {
  const { config, storage, connections, client, signals } = context;
  const status = () => report.status();
  const seat = new Seat({ ...context, connection: connections.control, status });
  signals.on('leadership', ({ leader }) => {
    if (leader !== undefined) void seat.passTo(connections.service);
  });
  const earlier = new EarlierCluster({
    ...context,
    notes: storage.raft,
    onStatus: (listener) => watches.board.onStatus(listener),
    backups: () => scheduledBackupsOf(context),
  });
  return new Founding({
    ...context,
    seat,
    earlier,
    notes: storage.raft,
    expected: config.bootstrapExpect,
    heard: () => watches.board.all(),
    collect: () => client.collectStatus(foundersListenMs),
    status,
    unusedPlan: () => unusedPlan(storage),
    adopt,
    campaign: () => replica.member?.campaign(),
  });
}

async function scheduledBackupsOf({ config, openBackupFolder }: Context): Promise<readonly CataloguedSnapshot[]> {
  if (config.backup === undefined) return [];
  const folder = openBackupFolder(config.backup.directory);
  try {
    return await folder.run('list');
  } finally {
    folder.close();
  }
}

/** Gives the member what it can learn only from statuses: priorities, and the speed of the other voters' disks. */
function informMember(
  { nodeId, clock, storage }: Context,
  { watches, replica, services }: { watches: Watches; replica: LocalReplica; services: Services },
): void {
  const probation = new Probation();
  watches.board.onStatus(() => {
    const nowMs = clock.monotonicMs();
    const heard = watches.board.all();
    const statuses = heard.map(({ status }) => status);
    const isOperating = (services.operations?.running() ?? null) !== null;
    replica.member?.setPriorities(prioritiesOf(statuses, isOperating, probation.update(statuses, nowMs)));
    const voters = storage.model.meta()?.configuration.voters ?? [];
    const others = heard.filter(
      ({ status: { node }, heardAtMs }) =>
        node !== nodeId && voters.includes(node) && nowMs - heardAtMs <= silentAfterMs,
    );
    replica.member?.setOthersSyncMs(Math.max(0, ...others.map(({ status }) => status.latency.slowSyncMs ?? 0)));
  });
}
