/** Elections: pre-vote and vote (dissertation, sections 3.4, 4.2.3 and 9.6). */

import { askPasts, isLater, knowsItsPast, pastsOf } from './data-loss.js';
import { countsForQuorum } from './generations.js';
import { jointVote } from './quorum.js';
import { beginTerm } from './replication.js';
import type { MemberState } from './state.js';
import type { Index, NodeId, PreVote, PreVoteReply, Role, Term, Vote, VoteReply } from './types.js';

/**
 * An election waits for three syncs: the candidate's, one that is already running on the voter, and that of the vote.
 */
const syncsPerElection = 3;
/** A split vote is retried after the normal timeout. From the third term without a leader onward, the wait doubles. */
const termsBeforeBackoff = 2;

/**
 * The number of additional election timeouts that a member waits after it has yielded leadership. It usually has the
 * longest log, so without the wait it would be elected again, and writes would stall again.
 */
const yieldedPeriods = 8;

/** Advances the election timer of a follower or candidate. */
export function tickElection(s: MemberState): void {
  s.electionElapsed++;
  if (s.electionElapsed === s.limits.electionTimeoutTicks) answerHeldPreVote(s);
  const yieldedTicks = s.hasYielded ? yieldedPeriods * s.limits.electionTimeoutTicks : 0;
  const graceTicks = s.leader === undefined ? 0 : s.graceTicks;
  if (s.electionElapsed < s.electionTimeout + extraElectionTicks(s) + yieldedTicks + graceTicks) return;
  s.electionElapsed = 0;
  if (s.electable) campaign(s);
  else if (s.role === 'follower') {
    // This member cannot campaign, but it should stop forwarding proposals to a silent leader.
    s.setLeader(undefined);
    askPasts(s);
  }
}

/**
 * Returns the ticks to add to the election timeout.
 *
 * An election in progress gets extra time. Otherwise a member would start the next term before slow disks have stored
 * the votes of this term, and no election would ever finish. The backoff covers delays that no member has reported.
 *
 * At other times, only a member with a slow disk (marked by a negative priority) waits, so that the others campaign
 * first.
 */
function extraElectionTicks(s: MemberState): number {
  const { awaitsElection, leaderlessTerms, syncTicks, limits } = s;
  if (!awaitsElection) return (s.priorities.get(s.id) ?? 0) < 0 ? limits.electionTimeoutTicks : 0;
  const doublings = leaderlessTerms - termsBeforeBackoff;
  const backoffTicks = doublings > 0 ? limits.electionTimeoutTicks * 2 ** doublings : 0;
  return Math.max(syncsPerElection * syncTicks, Math.min(backoffTicks, limits.electionBackoffTicksMax));
}

/** Starts an election with a pre-vote, so that a member that was partitioned does not disrupt a working cluster. */
export function campaign(s: MemberState): void {
  if (s.role === 'leader' || !s.electable) return;
  s.becomePreCandidate();
  // A pre-vote promises nothing, so the member's own pre-vote counts without a write to disk.
  s.votes.set(s.id, true);
  const { lastIndex, lastTerm } = s.log;
  const hint = { ...commitHint(s), ...pastsOf(s) };
  for (const to of s.otherVoters) s.send({ type: 'preVote', to, term: s.term + 1, lastIndex, lastTerm, ...hint });
  decidePreVote(s);
}

/**
 * Raises the term and requests votes. `transfer` means that the leader asked for this election, so its lease does not
 * apply.
 */
function campaignForReal(s: MemberState, transfer: boolean): void {
  s.becomeCandidate();
  const { lastIndex, lastTerm } = s.log;
  const hint = { ...commitHint(s), ...pastsOf(s) };
  for (const to of s.otherVoters) s.send({ type: 'vote', to, lastIndex, lastTerm, transfer, ...hint });
}

/** Handles the leader's request to take over (section 3.10) by campaigning immediately, without a pre-vote. */
export function handleTimeoutNow(s: MemberState): void {
  // A transfer skips the pre-vote, which would reveal that this disk was rolled back. Require the others' records
  // first, because this member may already have voted in the next term.
  if (s.role === 'leader' || !s.hasRoom || !knowsItsPast(s)) return;
  if (s.electable) campaignForReal(s, true);
  // A removed leader transfers leadership immediately, probably before this member has applied the removal.
  else s.campaignOwedIn = s.term;
}

/** Starts the campaign of a postponed transfer, once the membership change that blocked it is applied. */
export function campaignIfOwed(s: MemberState): void {
  if (s.campaignOwedIn === s.term && s.role === 'follower' && s.electable) campaignForReal(s, true);
}

/** Counts the candidate's vote for itself, once that vote is durable. */
export function ownVotePersisted(s: MemberState): void {
  s.votes.set(s.id, true);
  decideVote(s);
}

/**
 * Whether the leader's lease applies to this request (sections 4.2.3 and 6.4.1). A member that has heard from its
 * leader within the minimum election timeout ignores vote requests, and keeps its term. The leader ignores them too,
 * and relies on its quorum check to step down.
 */
export function heldOffByLease(s: MemberState, message: PreVote | Vote): boolean {
  if (message.type === 'vote' && message.transfer) return false;
  return s.leader !== undefined && s.electionElapsed < s.limits.electionTimeoutTicks;
}

/**
 * Holds a pre-vote request until the lease ends; a message from the leader discards it. Followers time out within
 * milliseconds of each other, so the first candidate's request often arrives just before the others' leases end.
 * Dropping it would cost a whole election timeout. A late reply is safe, because a pre-vote promises nothing.
 */
export function holdPreVote(s: MemberState, message: PreVote): void {
  if (s.role === 'follower') s.heldPreVote = message;
}

function answerHeldPreVote(s: MemberState): void {
  const held = s.heldPreVote;
  s.heldPreVote = undefined;
  if (held !== undefined) handlePreVote(s, held);
}

/**
 * Whether to reject a pre-vote in order to break a tie. Simultaneous pre-candidates with equal logs would split the
 * vote, so the one with the lower id rejects the request of the other. It does so for one heartbeat interval only,
 * because a link may fail in one direction, and a member that receives no replies must not block the other candidate.
 */
function insists(s: MemberState, { from, lastIndex, lastTerm }: PreVote): boolean {
  const hopes = s.role === 'preCandidate' && s.electionElapsed < s.limits.heartbeatTicks;
  return hopes && s.id < from && lastIndex === s.log.lastIndex && lastTerm === s.log.lastTerm;
}

/** Handles a pre-vote request. `message.term` is the term that the candidate would start. */
export function handlePreVote(s: MemberState, message: PreVote): void {
  // A candidate that asks for our current term has missed the start of that term, and is rejected.
  const granted =
    message.term > s.term &&
    holdsAllPromised(s, message) &&
    // With a full disk, the real vote could not be stored.
    s.writable.log &&
    !insists(s, message);
  learnCommit(s, message);
  answerPreVote(s, message, granted);
}

/** Whether the candidate's log is as up to date as this member's, including any entries that this member has lost. */
function holdsAllPromised(s: MemberState, { lastIndex, lastTerm }: PreVote | Vote): boolean {
  const isLost = s.requiredLogEnd !== undefined && isLater(s.requiredLogEnd, { term: lastTerm, index: lastIndex });
  return !isLost && s.log.isUpToDate(lastIndex, lastTerm) && knowsItsPast(s);
}

/**
 * Replies to a pre-vote request. A grant carries the requested term, because the candidate is still in the previous
 * term.
 */
export function answerPreVote(s: MemberState, { from: to, term }: PreVote, granted: boolean): void {
  s.send({ type: 'preVoteReply', to, granted, term: granted ? term : s.term, ...commitHint(s), ...pastsOf(s) });
}

/**
 * Handles a vote request (figure 2, RequestVote, receiver rule 2). A member votes once per term, and only for a
 * candidate whose log contains all committed entries. Learners, and members that are missing from their own
 * configuration, vote too, because their configuration may be outdated.
 */
export function handleVote(s: MemberState, message: Vote): void {
  const free = s.vote === message.from || (s.vote === '' && s.leader === undefined);
  const granted = free && holdsAllPromised(s, message);
  if (granted) {
    s.vote = message.from;
    s.awaitsElection = s.leader === undefined;
    s.electionElapsed = 0;
  }
  learnCommit(s, message);
  answerVote(s, message, granted);
}

export function answerVote(s: MemberState, { from: to }: Vote, granted: boolean): void {
  s.send({ type: 'voteReply', to, granted, ...commitHint(s) });
}

function commitHint({ log }: MemberState): { readonly commit: Index; readonly commitTerm: Term } {
  const commit = log.commit;
  return { commit, commitTerm: log.term(commit) ?? 0 };
}

/**
 * Adopts a higher commit index from an election message, if the local log contains that entry. A leader that removed
 * itself may be the only member that knows of the commit, and without this the cluster would be stuck forever.
 */
export function learnCommit(
  s: MemberState,
  { commit, commitTerm }: { readonly commit: Index; readonly commitTerm: Term },
): void {
  if (s.lead || commit <= s.log.commit || !s.log.matches(commit, commitTerm)) return;
  s.log.commitTo(commit);
  // If the newly committed entries change the membership, this campaign would count the wrong voters.
  if (s.role !== 'follower' && !s.electable) s.becomeFollower(s.term, undefined);
}

export function handlePreVoteReply(s: MemberState, message: PreVoteReply): void {
  if (s.role !== 'preCandidate') return;
  // Ignore a grant for an earlier campaign.
  if (message.granted && message.term !== s.term + 1) return;
  learnCommit(s, message);
  if (!isCampaigning(s, 'preCandidate') || !countsForQuorum(s, message)) return;
  recordVote(s, message.from, message.granted);
  decidePreVote(s);
}

export function handleVoteReply(s: MemberState, message: VoteReply): void {
  if (s.role !== 'candidate') return;
  learnCommit(s, message);
  if (!isCampaigning(s, 'candidate') || !countsForQuorum(s, message)) return;
  recordVote(s, message.from, message.granted);
  decideVote(s);
}

/** Whether the member still has this role. `learnCommit` may have ended the campaign since the last check. */
function isCampaigning(s: MemberState, as: Role): boolean {
  return s.role === as;
}

function recordVote(s: MemberState, from: NodeId, granted: boolean): void {
  // The first answer of each voter counts; a repeated message changes nothing.
  if (!s.votes.has(from)) s.votes.set(from, granted);
}

function outcome(s: MemberState) {
  const { voters, votersOutgoing } = s.configuration;
  return jointVote(voters, votersOutgoing, (id) => s.votes.get(id));
}

function decidePreVote(s: MemberState): void {
  const decided = outcome(s);
  if (decided === 'won') campaignForReal(s, false);
  else if (decided === 'lost') s.becomeFollower(s.term, undefined);
}

function decideVote(s: MemberState): void {
  const decided = outcome(s);
  if (decided === 'won') beginTerm(s);
  else if (decided === 'lost') s.becomeFollower(s.term, undefined);
}
