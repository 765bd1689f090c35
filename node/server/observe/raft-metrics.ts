/** Metrics of the controller itself, Raft, replication and latencies. */
import { readiness } from './health.js';
import { counted, eachOf, type MetricTable, of, ofFollowers, ofRaft, one, type Sample } from './metric.js';

const states = ['starting', 'blank', 'standalone', 'member', 'removed', 'damaged', 'stopping'];
const roles = ['leader', 'follower', 'candidate', 'pre-candidate', 'learner'];

export const controllerMetrics: MetricTable = {
  quorate_info: {
    type: 'gauge',
    labels: ['version', 'protocol_min', 'protocol_max'],
    help: 'Always 1; the labels give the software version and the range of protocol versions',
    read: ({ version, protocol }) => [
      { labels: { version, protocol_min: String(protocol.min), protocol_max: String(protocol.max) }, value: 1 },
    ],
  },
  quorate_state: {
    type: 'gauge',
    labels: ['state'],
    help: '1 for the current state of the controller, and 0 for the other states',
    read: of(({ status }) => eachOf('state', states, (state) => state === status.state)),
  },
  quorate_ready: {
    type: 'gauge',
    help: 'Whether the controller is ready, as reported by /readyz',
    read: (facts) => one(readiness(facts).every(({ failure }) => failure === null)),
  },
  quorate_ready_condition: {
    type: 'gauge',
    labels: ['condition'],
    help: 'Whether this condition of /readyz is met',
    read: (facts) =>
      readiness(facts).map(({ name, failure }) => ({ labels: { condition: name }, value: one(failure === null) })),
  },
  quorate_alarms: {
    type: 'gauge',
    labels: ['code', 'severity'],
    help: 'Number of active alarms, as `quorate status` shows them',
    read: of(({ status }) => {
      const counts = new Map<string, Sample>();
      for (const { code, severity } of status.alarms) {
        const value = (counts.get(`${code} ${severity}`)?.value ?? 0) + 1;
        counts.set(`${code} ${severity}`, { labels: { code, severity }, value });
      }
      return [...counts.values()];
    }),
  },
  quorate_upgrade_pending: {
    type: 'gauge',
    help: 'Whether the upgrade of this host is not final, which keeps new features disabled',
    read: of(({ status }) => one(status.upgradePending === true)),
  },
  quorate_operation_running: {
    type: 'gauge',
    help: 'Whether the controller is the leader and is running an operation',
    read: of(({ status }) => one(status.operation !== null)),
  },
  quorate_timeline_epoch: {
    type: 'gauge',
    help: 'Epoch of the current timeline; it increases with each restore, recovery or migration',
    read: of(({ status }) => status.position?.timeline.epoch ?? null),
  },
  quorate_model_index: {
    type: 'gauge',
    labels: ['index_type'],
    help: 'Index of the model; comparable only within one timeline and index type',
    read: of(({ status }) =>
      status.position === null
        ? []
        : [{ labels: { index_type: status.position.indexType }, value: status.position.index }],
    ),
  },
};

export const raftMetrics: MetricTable = {
  quorate_raft_term: {
    type: 'gauge',
    help: 'Current term',
    read: ofRaft(({ term }) => term),
  },
  quorate_raft_role: {
    type: 'gauge',
    labels: ['role'],
    help: '1 for the current Raft role, and 0 for the other roles',
    read: ofRaft((raft) => eachOf('role', roles, (role) => role === raft.role)),
  },
  quorate_raft_is_leader: {
    type: 'gauge',
    help: 'Whether the controller is the leader',
    read: ofRaft(({ role }) => one(role === 'leader')),
  },
  quorate_raft_has_leader: {
    type: 'gauge',
    help: 'Whether the controller knows of a leader; if this is 0 on all members, the cluster accepts no writes',
    read: ofRaft(({ leader }) => one(leader !== null)),
  },
  quorate_raft_commit_index: {
    type: 'gauge',
    help: 'Highest index that the controller knows to be committed',
    read: ofRaft(({ commit }) => commit),
  },
  quorate_raft_applied_index: {
    type: 'gauge',
    help: 'Highest index that has been applied to the model',
    read: ofRaft(({ applied }) => applied),
  },
  quorate_raft_last_index: {
    type: 'gauge',
    help: 'Highest index of the log',
    read: ofRaft(({ lastIndex }) => lastIndex),
  },
  quorate_raft_first_index: {
    type: 'gauge',
    help: 'Lowest index of the log; earlier entries were compacted',
    read: ofRaft(({ firstIndex }) => firstIndex),
  },
  quorate_raft_elections_total: {
    type: 'counter',
    help: 'Number of elections that the controller has started',
    read: counted('elections'),
  },
  quorate_raft_leader_changes_total: {
    type: 'counter',
    help: 'Number of leader changes that the controller has seen',
    read: counted('leaderChanges'),
  },
  quorate_raft_proposals_total: {
    type: 'counter',
    help: 'Number of commands that were proposed on this controller',
    read: counted('proposals'),
  },
  quorate_raft_committed_total: {
    type: 'counter',
    help: 'Number of entries that were committed and applied',
    read: counted('committed'),
  },
  quorate_raft_reads_total: {
    type: 'counter',
    help: 'Number of linearizable reads',
    read: counted('reads'),
  },
};

export const replicationMetrics: MetricTable = {
  quorate_raft_voters: {
    type: 'gauge',
    help: 'Number of voters in the applied configuration',
    read: ofRaft(({ configuration }) => configuration.voters.length),
  },
  quorate_raft_voters_active: {
    type: 'gauge',
    help: 'Leader only: number of reachable voters, including the leader',
    read: ofRaft(({ role, configuration, progress }) =>
      role === 'leader'
        ? progress.filter(({ id, active }) => active && configuration.voters.includes(id)).length
        : null,
    ),
  },
  quorate_raft_voters_able: {
    type: 'gauge',
    help: 'Leader only: number of voters that are reachable, have free disk space and acknowledge entries',
    read: of(({ status, health }) => (status.raft?.role === 'leader' ? health.ableVoters.length : null)),
  },
  quorate_failures_survived: {
    type: 'gauge',
    help: 'Leader only: number of further failures of voters or NATS servers that the cluster survives',
    read: of(({ status, health }) => (status.raft?.role === 'leader' ? health.failuresSurvived : null)),
  },
  quorate_raft_commit_stalled_seconds: {
    type: 'gauge',
    help: 'Leader only: time for which entries have waited without any commit',
    read: ofRaft(({ stalledMs }) => (stalledMs === undefined ? null : stalledMs / 1_000)),
  },
  quorate_raft_learners: {
    type: 'gauge',
    help: 'Number of learners in the applied configuration',
    read: ofRaft(({ configuration }) => configuration.learners.length),
  },
  quorate_raft_follower_lag_entries: {
    type: 'gauge',
    labels: ['follower'],
    help: 'Leader only: number of entries by which the follower is behind',
    read: ofFollowers(({ lag }) => lag),
  },
  quorate_raft_follower_active: {
    type: 'gauge',
    labels: ['follower'],
    help: 'Leader only: whether the follower is reachable',
    read: ofFollowers(({ active }) => one(active)),
  },
  quorate_raft_follower_last_contact_seconds: {
    type: 'gauge',
    labels: ['follower'],
    help: 'Leader only: time since the last message from the follower',
    read: ofFollowers(({ lastContactMs }) => (lastContactMs === null ? null : lastContactMs / 1_000)),
  },
  quorate_snapshots_written_total: {
    type: 'counter',
    help: 'Number of snapshots written',
    read: of(({ snapshots }) => snapshots.written),
  },
  quorate_snapshots_installed_total: {
    type: 'counter',
    help: 'Number of snapshots that were received from other members and installed',
    read: counted('snapshotsInstalled'),
  },
  quorate_snapshot_sent_bytes_total: {
    type: 'counter',
    help: 'Bytes of snapshots sent to followers',
    read: of(({ snapshots }) => snapshots.sentBytes),
  },
};

export const latencyMetrics: MetricTable = {
  quorate_commit_duration_seconds: {
    type: 'histogram',
    help: 'Time from the proposal of a command until it was applied',
    read: of(({ commit }) => commit),
  },
  quorate_log_sync_duration_seconds: {
    type: 'histogram',
    help: 'Duration of a write to the log, including its sync (fsync)',
    read: of(({ sync }) => sync),
  },
  quorate_event_loop_delay_seconds: {
    type: 'histogram',
    help: 'Time for which the event loop was blocked, measured as the delay of a timer that is due every 250 ms',
    read: ({ runtime }) => runtime.loopDelay,
  },
};
