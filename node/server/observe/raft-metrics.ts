/** Metrics of the controller itself, Raft, replication and latencies. */
import { readiness } from './health.js';
import {
  counted,
  counter,
  eachOf,
  gauge,
  histogram,
  type MetricTable,
  of,
  ofFollowers,
  ofRaft,
  one,
  type Sample,
} from './metric.js';

const states = ['starting', 'blank', 'standalone', 'member', 'removed', 'damaged', 'stopping'];
const roles = ['leader', 'follower', 'candidate', 'pre-candidate', 'learner'];

export const controllerMetrics: MetricTable = {
  quorate_info: gauge(
    'Always 1; the labels give the software version and the range of protocol versions',
    ({ version, protocol }) => [
      { labels: { version, protocol_min: String(protocol.min), protocol_max: String(protocol.max) }, value: 1 },
    ],
    ['version', 'protocol_min', 'protocol_max'],
  ),
  quorate_state: gauge(
    '1 for the current state of the controller, and 0 for the other states',
    of(({ status }) => eachOf('state', states, (state) => state === status.state)),
    ['state'],
  ),
  quorate_ready: gauge('Whether the controller is ready, as reported by /readyz', (facts) =>
    one(readiness(facts).every(({ failure }) => failure === null)),
  ),
  quorate_ready_condition: gauge(
    'Whether this condition of /readyz is met',
    (facts) =>
      readiness(facts).map(({ name, failure }) => ({ labels: { condition: name }, value: one(failure === null) })),
    ['condition'],
  ),
  quorate_alarms: gauge(
    'Number of active alarms, as `quorate status` shows them',
    of(({ status }) => {
      const counts = new Map<string, Sample>();
      for (const { code, severity } of status.alarms) {
        const value = (counts.get(`${code} ${severity}`)?.value ?? 0) + 1;
        counts.set(`${code} ${severity}`, { labels: { code, severity }, value });
      }
      return [...counts.values()];
    }),
    ['code', 'severity'],
  ),
  quorate_upgrade_pending: gauge(
    'Whether the upgrade of this host is not final, which keeps new features disabled',
    of(({ status }) => one(status.upgradePending === true)),
  ),
  quorate_operation_running: gauge(
    'Whether the controller is the leader and is running an operation',
    of(({ status }) => one(status.operation !== null)),
  ),
  quorate_timeline_epoch: gauge(
    'Epoch of the current timeline; it increases with each restore, recovery or migration',
    of(({ status }) => status.position?.timeline.epoch ?? null),
  ),
  quorate_model_index: gauge(
    'Index of the model; comparable only within one timeline and index type',
    of(({ status }) =>
      status.position === null
        ? []
        : [{ labels: { index_type: status.position.indexType }, value: status.position.index }],
    ),
    ['index_type'],
  ),
};

export const raftMetrics: MetricTable = {
  quorate_raft_term: gauge(
    'Current term',
    ofRaft(({ term }) => term),
  ),
  quorate_raft_role: gauge(
    '1 for the current Raft role, and 0 for the other roles',
    ofRaft((raft) => eachOf('role', roles, (role) => role === raft.role)),
    ['role'],
  ),
  quorate_raft_is_leader: gauge(
    'Whether the controller is the leader',
    ofRaft(({ role }) => one(role === 'leader')),
  ),
  quorate_raft_has_leader: gauge(
    'Whether the controller knows of a leader; if this is 0 on all members, the cluster accepts no writes',
    ofRaft(({ leader }) => one(leader !== null)),
  ),
  quorate_raft_commit_index: gauge(
    'Highest index that the controller knows to be committed',
    ofRaft(({ commit }) => commit),
  ),
  quorate_raft_applied_index: gauge(
    'Highest index that has been applied to the model',
    ofRaft(({ applied }) => applied),
  ),
  quorate_raft_last_index: gauge(
    'Highest index of the log',
    ofRaft(({ lastIndex }) => lastIndex),
  ),
  quorate_raft_first_index: gauge(
    'Lowest index of the log; earlier entries were compacted',
    ofRaft(({ firstIndex }) => firstIndex),
  ),
  quorate_raft_elections_total: counter('Number of elections that the controller has started', counted('elections')),
  quorate_raft_leader_changes_total: counter(
    'Number of leader changes that the controller has seen',
    counted('leaderChanges'),
  ),
  quorate_raft_proposals_total: counter(
    'Number of commands that were proposed on this controller',
    counted('proposals'),
  ),
  quorate_raft_committed_total: counter('Number of entries that were committed and applied', counted('committed')),
  quorate_raft_reads_total: counter('Number of linearizable reads', counted('reads')),
};

export const replicationMetrics: MetricTable = {
  quorate_raft_voters: gauge(
    'Number of voters in the applied configuration',
    ofRaft(({ configuration }) => configuration.voters.length),
  ),
  quorate_raft_voters_active: gauge(
    'Leader only: number of reachable voters, including the leader',
    ofRaft(({ role, configuration, progress }) =>
      role === 'leader'
        ? progress.filter(({ id, active }) => active && configuration.voters.includes(id)).length
        : null,
    ),
  ),
  quorate_raft_voters_able: gauge(
    'Leader only: number of voters that are reachable, have free disk space and acknowledge entries',
    of(({ status, health }) => (status.raft?.role === 'leader' ? health.ableVoters.length : null)),
  ),
  quorate_failures_survived: gauge(
    'Leader only: number of further failures of voters or NATS servers that the cluster survives',
    of(({ status, health }) => (status.raft?.role === 'leader' ? health.failuresSurvived : null)),
  ),
  quorate_raft_commit_stalled_seconds: gauge(
    'Leader only: time for which entries have waited without any commit',
    ofRaft(({ stalledMs }) => (stalledMs === undefined ? null : stalledMs / 1_000)),
  ),
  quorate_raft_learners: gauge(
    'Number of learners in the applied configuration',
    ofRaft(({ configuration }) => configuration.learners.length),
  ),
  quorate_raft_follower_lag_entries: gauge(
    'Leader only: number of entries by which the follower is behind',
    ofFollowers(({ lag }) => lag),
    ['follower'],
  ),
  quorate_raft_follower_active: gauge(
    'Leader only: whether the follower is reachable',
    ofFollowers(({ active }) => one(active)),
    ['follower'],
  ),
  quorate_raft_follower_last_contact_seconds: gauge(
    'Leader only: time since the last message from the follower',
    ofFollowers(({ lastContactMs }) => (lastContactMs === null ? null : lastContactMs / 1_000)),
    ['follower'],
  ),
  quorate_snapshots_written_total: counter(
    'Number of snapshots written',
    of(({ snapshots }) => snapshots.written),
  ),
  quorate_snapshots_installed_total: counter(
    'Number of snapshots that were received from other members and installed',
    counted('snapshotsInstalled'),
  ),
  quorate_snapshot_sent_bytes_total: counter(
    'Bytes of snapshots sent to followers',
    of(({ snapshots }) => snapshots.sentBytes),
  ),
};

export const latencyMetrics: MetricTable = {
  quorate_commit_duration_seconds: histogram(
    'Time from the proposal of a command until it was applied',
    of(({ commit }) => commit),
  ),
  quorate_log_sync_duration_seconds: histogram(
    'Duration of a write to the log, including its sync',
    of(({ sync }) => sync),
  ),
  quorate_event_loop_delay_seconds: histogram(
    'Time for which the event loop was blocked, measured as the delay of a timer that is due every 250 ms',
    ({ runtime }) => runtime.loopDelay,
  ),
};
