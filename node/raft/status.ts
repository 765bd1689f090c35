/** Builds a copy of a member's status for observers outside the core. */
import { isLearner, isVoter } from './configuration.js';
import { awaitedEnds } from './data-loss.js';
import { quorumHasRoom } from './replication.js';
import type { MemberState } from './state.js';
import type { ProgressView, RaftStatus } from './types.js';

export function statusOf(s: MemberState): RaftStatus {
  const { log, lead, syncTicks } = s;
  const { heartbeatTicks, electionTimeoutTicks } = s.limits;
  return {
    id: s.id,
    role: s.role,
    term: s.term,
    vote: s.vote,
    leader: s.leader,
    commit: log.commit,
    applied: log.applied,
    stable: log.stable,
    lastIndex: log.lastIndex,
    lastTerm: log.lastTermSeen,
    firstIndex: log.firstIndex,
    configuration: s.configuration,
    membership: membershipOf(s),
    pendingChangeIndex: lead && lead.pendingChangeIndex > log.applied ? lead.pendingChangeIndex : 0,
    transferTarget: lead?.transfer?.target,
    uncommittedBytes: lead?.uncommittedBytes ?? 0,
    stalledTicks: lead?.stalledTicks ?? 0,
    leaderSilentTicks: lead ? 0 : s.electionElapsed,
    timing: { heartbeatTicks, electionTimeoutTicks, syncTicks, graceTicks: s.graceTicks },
    quorumHasRoom: lead === undefined || quorumHasRoom(s, lead),
    waitsFor: awaitedEnds(s),
    progress: lead ? progressOf(s) : [],
  };
}

function membershipOf(s: MemberState): RaftStatus['membership'] {
  if (s.removed) return 'removed';
  if (isVoter(s.configuration, s.id)) return 'voter';
  return isLearner(s.configuration, s.id) ? 'learner' : 'none';
}

function progressOf(s: MemberState): readonly ProgressView[] {
  const views = [...(s.lead?.progress ?? [])].map(([id, progress]) => {
    const view = progress.view(id);
    // The leader always counts itself as active.
    return id === s.id
      ? { ...view, recentlyActive: true, silentTicks: 0, stalledTicks: 0, everHeard: true, full: !s.hasRoom }
      : view;
  });
  return views.sort((a, b) => (a.id < b.id ? -1 : 1));
}
