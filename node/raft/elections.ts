/** Elections: pre-vote and vote (dissertation, sections 3.4, 4.2.3 and 9.6). */

import { askPasts, isLater, knowsItsPast, pastsOf } from './data-loss.js';
import { countsForQuorum } from './generations.js';
import { jointVote } from './quorum.js';
import { beginTerm } from './replication.js';
import type { MemberState } from './state.js';
import type { Index, NodeId, PreVote, PreVoteReply, Role, Term, Vote, VoteReply } from './types.js';

/** An election waits for the candidate's sync, for a sync that the voter has begun before, and for the sync of the vote. */
const syncsPerElection = 3;
/** A split vote is repeated at the usual pace; from the third term without a leader on, the wait doubles. */
const termsBeforeBackoff = 2;

/**
 * Election timeouts that a member waits in addition after it has yielded. It usually has the longest log, so it would otherwise
 * be elected again, and writes would stall again.
 */
const yieldedPeriods = 8;

/** Advances the election timer of a follower or candidate. */
export function tickElection(s: MemberState): void {
  s.electionElapsed++;
  if (s.electionElapsed === s.limits.electionTimeoutTicks) answerHeldPreVote(s);
  const yieldedTicks = s.hasYielded ? yieldedPeriods * s.limits.electionTimeoutTicks : 0;
  if (s.electionElapsed < s.electionTimeout + extraElectionTicks(s) + yieldedTicks) return;
  s.electionElapsed = 0;
  if (s.electable) campaign(s);
  else if (s.role === 'follower') {
    // This member cannot campaign, but it should stop forwarding proposals to a silent leader.
    s.setLeader(undefined);
    askPasts(s);
  }
}

/**
 * Additional time for an election that is under way. Without it, a member would begin the next term before slow disks have
 * stored the votes of this one, and no election would ever end. The backoff covers delays that nobody has reported. A negative
 * priority marks a slow disk: such a member lets the others begin an election, and as a leader it may pause for a checkpoint.
 */
function extraElectionTicks(s: MemberState): number {
  const { awaitsElection, leaderlessTerms, syncTicks, limits } = s;
  if (!awaitsElection) {
    const isSlow = (id: NodeId | undefined): boolean => id !== undefined && (s.priorities.get(id) ?? 0) < 0;
    return (isSlow(s.id) ? limits.electionTimeoutTicks : 0) + (isSlow(s.leader) ? s.checkpointTicks : 0);
  }
  const doublings = leaderlessTerms - termsBeforeBackoff;
  const backoffTicks = doublings > 0 ? limits.electionTimeoutTicks * 2 ** doublings : 0;
  return Math.max(syncsPerElection * syncTicks, Math.min(backoffTicks, limits.electionBackoffTicksMax));
}

/** Begins with a pre-vote, so that a member that was cut off does not disturb a working cluster. */
export function campaign(s: MemberState): void {
  if (s.role === 'leader' || !s.electable) return;
  s.becomePreCandidate();
  // A pre-vote promises nothing, so the member's own counts without a write to disk.
  s.votes.set(s.id, true);
  const { lastIndex, lastTerm } = s.log;
  const hint = { ...commitHint(s), ...pastsOf(s) };
  for (const to of s.otherVoters) s.send({ type: 'preVote', to, term: s.term + 1, lastIndex, lastTerm, ...hint });
  decidePreVote(s);
}

/** The real election. `transfer`: the leader asked for it, so its lease does not protect it. */
function campaignForReal(s: MemberState, transfer: boolean): void {
  s.becomeCandidate();
  const { lastIndex, lastTerm } = s.log;
  const hint = { ...commitHint(s), ...pastsOf(s) };
  for (const to of s.otherVoters) s.send({ type: 'vote', to, lastIndex, lastTerm, transfer, ...hint });
}

/** The leader wants us to take over (section 3.10): at once, without a pre-vote. */
export function handleTimeoutNow(s: MemberState): void {
  // A transfer skips the pre-vote, which would reveal a disk that went back: this member may have voted in that term.
  if (s.role === 'leader' || !s.hasRoom || !knowsItsPast(s)) return;
  if (s.electable) campaignForReal(s, true);
  // A removed leader hands over at once, probably before this member has applied the removal.
  else s.campaignOwedIn = s.term;
}

/** Begins a postponed transfer, once the change of membership that blocked it is applied. */
export function campaignIfOwed(s: MemberState): void {
  if (s.campaignOwedIn === s.term && s.role === 'follower' && s.electable) campaignForReal(s, true);
}

/** Our vote for ourselves is durable. */
export function ownVotePersisted(s: MemberState): void {
  s.votes.set(s.id, true);
  decideVote(s);
}

/**
 * Sections 4.2.3 and 6.4.1: a member that heard its leader within the shortest election timeout ignores requests for votes,
 * and keeps its term. The leader ignores them too; it steps down by itself when it loses its quorum.
 */
export function heldOffByLease(s: MemberState, message: PreVote | Vote): boolean {
  if (message.type === 'vote' && message.transfer) return false;
  return s.leader !== undefined && s.electionElapsed < s.limits.electionTimeoutTicks;
}

/**
 * Keeps a pre-vote until the lease ends; a message from the leader discards it. Followers time out within milliseconds of
 * each other, so the first candidate often finds the others' leases about to end, and would lose a whole election timeout. A
 * late answer is safe, because a pre-vote promises nothing.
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
 * Breaks the tie between simultaneous pre-candidates with equal logs, which would otherwise split the vote: the lower id
 * refuses the higher one. It does so for one heartbeat interval only, because a link may fail in one direction, and a member
 * that gets no answers must not block the other.
 */
function insists(s: MemberState, { from, lastIndex, lastTerm }: PreVote): boolean {
  const hopes = s.role === 'preCandidate' && s.electionElapsed < s.limits.heartbeatTicks;
  return hopes && s.id < from && lastIndex === s.log.lastIndex && lastTerm === s.log.lastTerm;
}

/** `message.term` is the term that the candidate would begin. */
export function handlePreVote(s: MemberState, message: PreVote): void {
  // A candidate that asks for our own term has missed its beginning.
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

/** A grant names the requested term, because the candidate is still in the previous one. */
export function answerPreVote(s: MemberState, { from: to, term }: PreVote, granted: boolean): void {
  s.send({ type: 'preVoteReply', to, granted, term: granted ? term : s.term, ...commitHint(s), ...pastsOf(s) });
}

/**
 * Figure 2, RequestVote, receiver 2: one vote for each term, and only for a log that holds all that is committed. Learners
 * and members that the own configuration does not know answer too: their configuration may be the one that is behind.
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
 * Takes a higher commit index from a vote message, if our log holds that entry. A leader that removed itself may be the only
 * member that knows of the commit, and the cluster would otherwise stop for ever.
 */
export function learnCommit(
  s: MemberState,
  { commit, commitTerm }: { readonly commit: Index; readonly commitTerm: Term },
): void {
  if (s.lead || commit <= s.log.commit || !s.log.matches(commit, commitTerm)) return;
  s.log.commitTo(commit);
  // The committed entries may change the membership, so that this campaign counts the wrong voters.
  if (s.role !== 'follower' && !s.electable) s.becomeFollower(s.term, undefined);
}

export function handlePreVoteReply(s: MemberState, message: PreVoteReply): void {
  if (s.role !== 'preCandidate') return;
  // An answer to an earlier campaign counts for nothing.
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

/** Reads the role again, because `learnCommit` may have ended the campaign. */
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
