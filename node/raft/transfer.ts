/**
 * Leadership transfer (dissertation, section 3.10): the leader rejects proposals while it brings the target up to date,
 * and then tells the target to campaign immediately. A transfer starts on request, or when a member with a higher
 * priority is healthy and caught up.
 */
import { jointVote } from './quorum.js';
import type { LeaderState, MemberState } from './state.js';
import type { NodeId, TransferResult } from './types.js';

/** A preferred member must have been healthy for this many election timeouts before it becomes leader. */
const healthyPeriodsMin = 2;
/** After a failed transfer to a preferred member, this many election timeouts pass before the next attempt. */
const holdOffPeriods = 20;

export function transferLeadership(s: MemberState, asked: NodeId | undefined): TransferResult {
  if (s.removed) return { ok: false, code: 'removed', message: 'this member has been removed from the cluster' };
  const lead = s.lead;
  if (!lead) return forwardTransfer(s, asked);
  const target = asked ?? mostUpToDate(s, lead);
  if (target === s.id) return { ok: true, forwarded: false };
  if (lead.transfer && lead.transfer.target !== target) {
    return {
      ok: false,
      code: 'transferring',
      message: `leadership is already being transferred to ${lead.transfer.target}`,
    };
  }
  if (target === undefined || !s.configuration.voters.includes(target)) {
    const message =
      target === undefined
        ? 'no other voter can take over the leadership'
        : `${target} is not a voter, or is about to stop being one`;
    return { ok: false, code: 'invalid-target', message };
  }
  if (!lead.transfer) beginTransfer(s, lead, target);
  return { ok: true, forwarded: false };
}

function forwardTransfer(s: MemberState, target: NodeId | undefined): TransferResult {
  if (s.leader === undefined || target === undefined) {
    return { ok: false, code: 'not-leader', message: 'this member is not the leader', leader: s.leader };
  }
  s.send({ type: 'transferLeadership', to: s.leader, target });
  return { ok: true, forwarded: true };
}

function beginTransfer(s: MemberState, lead: LeaderState, target: NodeId): void {
  lead.transfer = { target, ticks: 0 };
  lead.replicationDue = true;
  targetAdvanced(s, lead, target);
}

/**
 * Tells the transfer target to campaign once it has the whole log, because it cannot win before that. This is repeated
 * with each heartbeat, because the message may be lost.
 */
export function targetAdvanced(s: MemberState, lead: LeaderState, id: NodeId): void {
  if (lead.transfer?.target !== id) return;
  if (lead.progress.get(id)?.match === s.log.lastIndex) s.send({ type: 'timeoutNow', to: id });
}

export function giveUpTransfer(lead: LeaderState): void {
  lead.transfer = undefined;
}

/**
 * Advances the transfer timer by one tick. A transfer is aborted after an election timeout plus two syncs, which a slow
 * target needs to catch up. The leader then accepts proposals again.
 */
export function tickTransfer(s: MemberState, lead: LeaderState): void {
  if (!lead.transfer) return;
  lead.transfer.ticks++;
  if (lead.transfer.ticks >= s.limits.electionTimeoutTicks + 2 * s.syncTicks) giveUpTransfer(lead);
}

/**
 * Transfers leadership to the healthy voter with the highest priority, if that priority is above the leader's and the
 * voter has been healthy for a while. A voter is healthy if it is recently active, is replicating, and has all
 * committed entries. Called once per election timeout.
 */
export function considerPreferred(s: MemberState, lead: LeaderState): void {
  if (lead.preferredHoldOff > 0) {
    lead.preferredHoldOff--;
    return;
  }
  const id = preferredVoter(s, lead);
  if (id === undefined || lead.transfer || !s.committedInTerm) {
    lead.preferred = undefined;
    return;
  }
  const healthyPeriods = lead.preferred?.id === id ? lead.preferred.healthyPeriods + 1 : 1;
  lead.preferred = { id, healthyPeriods };
  if (healthyPeriods < healthyPeriodsMin) return;
  lead.preferred = undefined;
  lead.preferredHoldOff = holdOffPeriods;
  beginTransfer(s, lead, id);
}

function preferredVoter(s: MemberState, lead: LeaderState): NodeId | undefined {
  const priority = (id: NodeId) => s.priorities.get(id) ?? 0;
  let best = s.id;
  for (const id of s.configuration.voters) {
    if (priority(id) <= priority(best)) continue;
    const progress = lead.progress.get(id);
    const well =
      progress?.recentlyActive && !progress.full && progress.state === 'replicate' && progress.match >= s.log.commit;
    if (well) best = id;
  }
  return best === s.id ? undefined : best;
}

/**
 * Returns the most up-to-date other voter that is in the incoming configuration, is recently active, and has free disk
 * space. Priority breaks ties.
 */
export function mostUpToDate(s: MemberState, lead: LeaderState): NodeId | undefined {
  const rank = (id: NodeId) => ({ match: lead.progress.get(id)?.match ?? 0, priority: s.priorities.get(id) ?? 0 });
  let best: NodeId | undefined;
  for (const id of s.configuration.voters) {
    const progress = lead.progress.get(id);
    if (id === s.id || !progress?.recentlyActive || progress.full) continue;
    if (best === undefined) {
      best = id;
      continue;
    }
    const a = rank(id);
    const b = rank(best);
    if (a.match > b.match || (a.match === b.match && a.priority > b.priority)) best = id;
  }
  return best;
}

/**
 * Whether a quorum has been active since the last check (CheckQuorum, section 6.2). Recovering members do not count,
 * because they acknowledge nothing. If the leader steps down as a result, they can learn their required log end from
 * the log ends that the other members report.
 */
export function quorumActive(s: MemberState, lead: LeaderState): boolean {
  const { voters, votersOutgoing } = s.configuration;
  const active = (id: NodeId) => {
    const progress = lead.progress.get(id);
    if (id === s.id || progress === undefined) return id === s.id;
    const isExcused = progress.silentTicks < s.graceTicks;
    return (progress.recentlyActive || isExcused) && progress.recovery === undefined;
  };
  return jointVote(voters, votersOutgoing, active) === 'won';
}
