/** Metrics of the controller itself, Raft, replication and latencies. */
import { readiness } from './health.js';
import { counted, eachOf, type Metric, of, ofFollowers, ofRaft, one, type Sample } from './metric.js';

const states = ['starting', 'blank', 'standalone', 'member', 'removed', 'damaged', 'stopping'];
const roles = ['leader', 'follower', 'candidate', 'pre-candidate', 'learner'];

export const controllerMetrics: readonly Metric[] = [
  {
    name: 'quorate_info',
    type: 'gauge',
    group: 'Controller',
    labels: ['version', 'protocol_min', 'protocol_max'],
    help: 'Always 1; the version, and its protocol versions',
    read: ({ version, protocol }) => [
      { labels: { version, protocol_min: String(protocol.min), protocol_max: String(protocol.max) }, value: 1 },
    ],
  },
  {
    name: 'quorate_state',
    type: 'gauge',
    group: 'Controller',
    labels: ['state'],
    help: '1 for the present state, 0 for the others',
    read: of(({ status }) => eachOf('state', states, (state) => state === status.state)),
  },
  {
    name: 'quorate_ready',
    type: 'gauge',
    group: 'Controller',
    help: 'Whether the controller can serve, as /readyz says',
    read: (facts) => one(readiness(facts).every(({ failure }) => failure === null)),
  },
  {
    name: 'quorate_ready_condition',
    type: 'gauge',
    group: 'Controller',
    labels: ['condition'],
    help: 'Whether this condition of /readyz is met',
    read: (facts) =>
      readiness(facts).map(({ name, failure }) => ({ labels: { condition: name }, value: one(failure === null) })),
  },
  {
    name: 'quorate_alarms',
    type: 'gauge',
    group: 'Controller',
    labels: ['code', 'severity'],
    help: 'Active alarms, as `quorate status` shows them',
    read: of(({ status }) => {
      const counts = new Map<string, Sample>();
      for (const { code, severity } of status.alarms) {
        const value = (counts.get(`${code} ${severity}`)?.value ?? 0) + 1;
        counts.set(`${code} ${severity}`, { labels: { code, severity }, value });
      }
      return [...counts.values()];
    }),
  },
  {
    name: 'quorate_operation_running',
    type: 'gauge',
    group: 'Controller',
    help: 'Whether the controller, as leader, runs an operation',
    read: of(({ status }) => one(status.operation !== null)),
  },
  {
    name: 'quorate_timeline_epoch',
    type: 'gauge',
    group: 'Controller',
    help: 'Epoch of the timeline; a restore, a recovery or a migration raises it',
    read: of(({ status }) => status.position?.timeline.epoch ?? null),
  },
  {
    name: 'quorate_model_index',
    type: 'gauge',
    group: 'Controller',
    labels: ['index_type'],
    help: 'Index of the model; comparable only within one timeline and index type',
    read: of(({ status }) =>
      status.position === null
        ? []
        : [{ labels: { index_type: status.position.indexType }, value: status.position.index }],
    ),
  },
];

export const raftMetrics: readonly Metric[] = [
  {
    name: 'quorate_raft_term',
    type: 'gauge',
    group: 'Raft',
    help: 'Current term',
    read: ofRaft(({ term }) => term),
  },
  {
    name: 'quorate_raft_role',
    type: 'gauge',
    group: 'Raft',
    labels: ['role'],
    help: '1 for the present role, 0 for the others',
    read: ofRaft((raft) => eachOf('role', roles, (role) => role === raft.role)),
  },
  {
    name: 'quorate_raft_is_leader',
    type: 'gauge',
    group: 'Raft',
    help: 'Whether the controller leads a cluster',
    read: ofRaft(({ role }) => one(role === 'leader')),
  },
  {
    name: 'quorate_raft_has_leader',
    type: 'gauge',
    group: 'Raft',
    help: 'Whether a leader is known; 0 on all members: the cluster takes no writes',
    read: ofRaft(({ leader }) => one(leader !== null)),
  },
  {
    name: 'quorate_raft_commit_index',
    type: 'gauge',
    group: 'Raft',
    help: 'Highest committed index that is known',
    read: ofRaft(({ commit }) => commit),
  },
  {
    name: 'quorate_raft_applied_index',
    type: 'gauge',
    group: 'Raft',
    help: 'Highest index that the model contains',
    read: ofRaft(({ applied }) => applied),
  },
  {
    name: 'quorate_raft_last_index',
    type: 'gauge',
    group: 'Raft',
    help: 'Highest index of the log',
    read: ofRaft(({ lastIndex }) => lastIndex),
  },
  {
    name: 'quorate_raft_first_index',
    type: 'gauge',
    group: 'Raft',
    help: 'Lowest index of the log; earlier entries were compacted',
    read: ofRaft(({ firstIndex }) => firstIndex),
  },
  {
    name: 'quorate_raft_elections_total',
    type: 'counter',
    group: 'Raft',
    help: 'Elections that the controller began',
    read: counted('elections'),
  },
  {
    name: 'quorate_raft_leader_changes_total',
    type: 'counter',
    group: 'Raft',
    help: 'Changes of the known leader',
    read: counted('leaderChanges'),
  },
  {
    name: 'quorate_raft_proposals_total',
    type: 'counter',
    group: 'Raft',
    help: 'Commands that were proposed on this controller',
    read: counted('proposals'),
  },
  {
    name: 'quorate_raft_committed_total',
    type: 'counter',
    group: 'Raft',
    help: 'Entries that were committed and applied',
    read: counted('committed'),
  },
  {
    name: 'quorate_raft_reads_total',
    type: 'counter',
    group: 'Raft',
    help: 'Linearizable reads',
    read: counted('reads'),
  },
];

export const replicationMetrics: readonly Metric[] = [
  {
    name: 'quorate_raft_voters',
    type: 'gauge',
    group: 'Replication',
    help: 'Voters in the applied configuration',
    read: ofRaft(({ configuration }) => configuration.voters.length),
  },
  {
    name: 'quorate_raft_voters_active',
    type: 'gauge',
    group: 'Replication',
    help: 'Leader only: voters that are heard, itself included',
    read: ofRaft(({ role, configuration, progress }) =>
      role === 'leader'
        ? progress.filter(({ id, active }) => active && configuration.voters.includes(id)).length
        : null,
    ),
  },
  {
    name: 'quorate_raft_voters_able',
    type: 'gauge',
    group: 'Replication',
    help: 'Leader only: voters that are heard, have room on their disks and acknowledge entries',
    read: of(({ status, health }) => (status.raft?.role === 'leader' ? health.ableVoters.length : null)),
  },
  {
    name: 'quorate_raft_commit_stalled_seconds',
    type: 'gauge',
    group: 'Replication',
    help: 'Leader only: time for which entries have waited without any commit',
    read: ofRaft(({ stalledMs }) => (stalledMs === undefined ? null : stalledMs / 1_000)),
  },
  {
    name: 'quorate_raft_learners',
    type: 'gauge',
    group: 'Replication',
    help: 'Learners in the applied configuration',
    read: ofRaft(({ configuration }) => configuration.learners.length),
  },
  {
    name: 'quorate_raft_follower_lag_entries',
    type: 'gauge',
    group: 'Replication',
    labels: ['follower'],
    help: 'Leader only: entries that this follower lacks',
    read: ofFollowers(({ lag }) => lag),
  },
  {
    name: 'quorate_raft_follower_active',
    type: 'gauge',
    group: 'Replication',
    labels: ['follower'],
    help: 'Leader only: whether this follower is heard',
    read: ofFollowers(({ active }) => one(active)),
  },
  {
    name: 'quorate_raft_follower_last_contact_seconds',
    type: 'gauge',
    group: 'Replication',
    labels: ['follower'],
    help: 'Leader only: time since this follower was last heard',
    read: ofFollowers(({ lastContactMs }) => (lastContactMs === null ? null : lastContactMs / 1_000)),
  },
  {
    name: 'quorate_snapshots_written_total',
    type: 'counter',
    group: 'Replication',
    help: 'Snapshots that were written',
    read: of(({ snapshots }) => snapshots.written),
  },
  {
    name: 'quorate_snapshots_installed_total',
    type: 'counter',
    group: 'Replication',
    help: 'Snapshots from other members that replaced the model',
    read: counted('snapshotsInstalled'),
  },
  {
    name: 'quorate_snapshot_sent_bytes_total',
    type: 'counter',
    group: 'Replication',
    help: 'Bytes of snapshots sent to followers',
    read: of(({ snapshots }) => snapshots.sentBytes),
  },
];

export const latencyMetrics: readonly Metric[] = [
  {
    name: 'quorate_commit_duration_seconds',
    type: 'histogram',
    group: 'Latency',
    help: 'Time from the proposal of a command until it was applied',
    read: of(({ commit }) => commit),
  },
  {
    name: 'quorate_log_sync_duration_seconds',
    type: 'histogram',
    group: 'Latency',
    help: 'Time of a write to the log with its sync (fsync)',
    read: of(({ sync }) => sync),
  },
  {
    name: 'quorate_event_loop_delay_seconds',
    type: 'histogram',
    group: 'Latency',
    help: 'Delay of a timer that is due every 250 ms; nothing was answered meanwhile',
    read: ({ runtime }) => runtime.loopDelay,
  },
];
