import { silentAfterMs } from '../../../messaging/rules/health/judge/limits.js';
import { SnapshotServer } from '../../member/snapshot-transfer.js';
import type { InitialState } from '../../storage/index.js';
import { createHandlers } from '../api/handlers.js';
import { ApiServer } from '../api/index.js';
import { BackupCatalogue } from '../cluster/backups/catalogue.js';
import { SnapshotDownloads } from '../cluster/backups/downloads.js';
import { ScheduledBackups } from '../cluster/backups/schedule.js';
import { BaselineBarrier } from '../cluster/leader/baseline-barrier.js';
import { Probation, prioritiesOf } from '../cluster/leader/preference.js';
import { RestoreFiles } from '../cluster/operations/restore-files.js';
import { LocalReplica } from '../cluster/replica/local-replica.js';
import { Bootstrapper } from '../cluster/start/bootstrap-expect.js';
import { BootstrapLock } from '../cluster/start/bootstrap-lock.js';
import { Candidate } from '../cluster/start/candidate.js';
import type { ClusterPlan } from '../cluster/start/cluster-plan.js';
import { EarlierCluster } from '../cluster/start/earlier-cluster.js';
import { Recovery } from '../cluster/start/recovery.js';
import { Watches } from '../cluster/watch/index.js';
import { watchOldAddresses } from '../cluster/watch/old-addresses.js';
import type { Context } from '../context/index.js';
import { auditSources } from '../fleet/enrolment/audit-sources.js';
import { answerEnrolments } from '../fleet/enrolment/index.js';
import { KeyRegister } from '../fleet/enrolment/register.js';
import { ServerAudit } from '../fleet/enrolment/server-audit.js';
import { StagedRollouts } from '../fleet/rollouts/staged-rollouts.js';
import { History } from '../history/index.js';
import { RecentMetrics } from '../history/recent-metrics.js';
import { Leftovers } from './leftovers.js';
import { Report } from './report.js';
import { Services } from './services.js';

/** State transitions of the controller that its components can request and wait for. */
export interface Lifecycle {
  /** Starts the cluster whose plan the blank controllers have agreed on. */
  readonly begin: (plan: ClusterPlan | InitialState) => Promise<void>;
  /** `pause` stops the member before a recovery, and `resume` starts it again afterwards. */
  readonly pause: () => void;
  readonly resume: (outcome: 'recovered' | 'as-before') => void;
}

export type Deps = ReturnType<typeof createDeps>;

export function createDeps(context: Context, { begin, pause, resume }: Lifecycle) {
  const { config, storage, log } = context;
  const watches = new Watches(context);
  const { board } = watches;
  const replica = new LocalReplica(context, watches);
  const snapshotServer = new SnapshotServer(storage);
  const catalogue = new BackupCatalogue(context);
  const restoreFiles = new RestoreFiles(context, catalogue);
  const history = new History(context, { board });
  const recentMetrics = new RecentMetrics(context);
  board.onStatus((status) => recentMetrics.note(status));
  const backups = config.backup && new ScheduledBackups(context, config.backup);
  const downloads = new SnapshotDownloads(context, catalogue);
  const keyRegister = new KeyRegister(context, { replica });
  const serverAudit = new ServerAudit(context, auditSources(context, keyRegister));
  if (config.nats.credsFile !== undefined) board.onStatus(() => void serverAudit.look());
  if (config.place?.platform === 'systemd') watchOldAddresses(context, board, keyRegister);
  const api = new ApiServer(context, {
    admit: (from) => keyRegister.refuseRevoked(from),
    whenGatesRaised: () => services.whenGatesRaised,
  });
  const barrier = new BaselineBarrier(context, { board });
  const services: Services = new Services(context, { barrier, watches, replica, snapshotServer, restoreFiles, api });
  const stagedRollouts = new StagedRollouts(context);
  const leftovers = new Leftovers(context, keyRegister);
  const reported = { watches, replica, snapshotServer, backups, api, services, stagedRollouts, serverAudit, leftovers };
  const report = new Report(context, reported);
  const candidate = new Candidate(context, { credentials: watches.credentials, replica, services });
  const bootstrapLock = new BootstrapLock(context, { report });
  const earlier = new EarlierCluster(context, { board });
  const bootstrapper = new Bootstrapper(context, { bootstrapLock, earlier, board, report, replica, adopt: begin });
  const recovery = new Recovery(context, { report, pause, resume });
  const deps = {
    ...reported,
    restoreFiles,
    history,
    recentMetrics,
    catalogue,
    downloads,
    report,
    candidate,
    bootstrapper,
    recovery,
    keyRegister,
    barrier,
  };
  log.describe(() => ({ term: replica.member?.core.term }));
  informMember(context, deps);
  const { handlers, rolloutTimer } = createHandlers(context, deps);
  answerEnrolments(context, handlers, deps);
  return { ...deps, handlers, rolloutTimer };
}

/**
 * Passes to the member the information that only statuses provide: the priorities, the speed of the other voters'
 * disks, and the silences that they have seen.
 */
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
    const own = watches.board.get(nodeId)?.status;
    replica.member?.setPriorities(prioritiesOf(statuses, isOperating, probation.update(statuses, nowMs), own));
    const voters = storage.model.meta()?.configuration.voters ?? [];
    const others = heard.filter(
      ({ status: { node }, heardAtMs }) =>
        node !== nodeId && voters.includes(node) && nowMs - heardAtMs <= silentAfterMs,
    );
    replica.member?.timeout.setOthersSyncMs(Math.max(0, ...others.map(({ status }) => status.latency.slowSyncMs ?? 0)));
    replica.member?.timeout.setOthersSilenceMs(
      Math.max(0, ...others.map(({ status }) => status.instability?.silenceMs ?? 0)),
    );
  });
}
