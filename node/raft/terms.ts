/**
 * Compares the term of a message with the member's own, and updates the member before the message itself is handled (figure
 * 2, rules for all servers; dissertation, sections 4.2.3, 6.2 and 9.6 for the exceptions).
 */
import { answerPreVote, answerVote, heldOffByLease, holdPreVote, learnCommit } from './elections.js';
import type { MemberState } from './state.js';
import type { Message } from './types.js';

/** The messages that are subject to the term check: those of replication, heartbeats and elections. */
export type TermMessage = Exclude<
  Message,
  { readonly type: 'propose' | 'proposeReply' | 'readIndex' | 'readIndexReply' | 'transferLeadership' | 'removed' }
>;

/**
 * Applies the term check (figure 2, rules for all servers). Returns true if the message should be handled: it is now of
 * our term, or belongs to a pre-vote for a later term.
 */
export function agreeOnTerm(s: MemberState, message: TermMessage): boolean {
  if (message.term > s.term) return laterTerm(s, message);
  if (message.term < s.term) {
    earlierTerm(s, message);
    return false;
  }
  return true;
}

function laterTerm(s: MemberState, message: TermMessage): boolean {
  switch (message.type) {
    case 'preVote':
      // A pre-vote never raises the receiver's term.
      if (!heldOffByLease(s, message)) return true;
      holdPreVote(s, message);
      return false;
    case 'preVoteReply':
      if (message.granted) return true;
      learnCommit(s, message);
      s.becomeFollower(message.term, undefined);
      return false;
    case 'vote':
      if (heldOffByLease(s, message)) return false;
      s.becomeFollower(message.term, undefined);
      return true;
    case 'append':
    case 'heartbeat':
    case 'snapshot':
      s.becomeFollower(message.term, message.from);
      return true;
    case 'voteReply':
    case 'appendReply':
    case 'heartbeatReply':
    case 'timeoutNow':
      s.becomeFollower(message.term, undefined);
      return true;
  }
}

/**
 * Replies with our term to a message from an earlier term. Because of pre-vote, this member never disrupts a leader
 * with an election. Without this reply, the old leader would therefore never learn of the newer term, and this member
 * would never follow a leader again.
 */
function earlierTerm(s: MemberState, message: TermMessage): void {
  const to = message.from;
  switch (message.type) {
    case 'heartbeat':
      // Reply on the heartbeat's lane, which may be the only one that reaches the old leader.
      s.send({ type: 'heartbeatReply', to });
      return;
    case 'append':
    case 'snapshot':
      s.send({ type: 'appendReply', to, rejected: true, index: 0, hintIndex: 0, hintTerm: 0 });
      return;
    case 'preVote':
      learnCommit(s, message);
      answerPreVote(s, message, false);
      return;
    case 'vote':
      learnCommit(s, message);
      answerVote(s, message, false);
      return;
    case 'preVoteReply':
    case 'voteReply':
      // A commit index is valid in any term. A removed leader may be the only member that knows of a commit, and its
      // term stays behind ours, because the campaign that it requested has raised our term.
      learnCommit(s, message);
      return;
    case 'appendReply':
    case 'heartbeatReply':
    case 'timeoutNow':
      return;
  }
}
