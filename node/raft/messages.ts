/**
 * Validates incoming messages. The codec has already checked their shape; this file checks that the values make sense.
 */
import type { Append, Message } from './types.js';

export function isWellFormed(message: Message): boolean {
  if (!isCount(message.term) || message.from === '') return false;
  switch (message.type) {
    case 'append':
      return isWellFormedAppend(message);
    case 'appendReply':
      return isCount(message.index) && isCount(message.hintIndex) && isCount(message.hintTerm);
    case 'heartbeat':
      return isCount(message.commit);
    case 'preVote':
    case 'vote':
      return isCount(message.lastIndex) && isCount(message.lastTerm) && isCount(message.commit);
    case 'preVoteReply':
    case 'voteReply':
      return isCount(message.commit);
    case 'snapshot':
      return isCount(message.index) && isCount(message.snapshotTerm);
    default:
      return true;
  }
}

/** Whether the entries follow `prevIndex` without a gap, and their terms never decrease or exceed the leader's term. */
function isWellFormedAppend({ prevIndex, prevTerm, entries, commit, term }: Append): boolean {
  if (!isCount(prevIndex) || !isCount(prevTerm) || !isCount(commit)) return false;
  let index = prevIndex;
  let before = prevTerm;
  for (const entry of entries) {
    index++;
    if (entry.index !== index || !isCount(entry.term) || entry.term < before) return false;
    before = entry.term;
  }
  return before <= term;
}

function isCount(value: number): boolean {
  return Number.isSafeInteger(value) && value >= 0;
}
