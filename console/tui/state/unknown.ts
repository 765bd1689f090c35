/** Tells missing answers from empty ones: the console says that there is nothing only if the cluster has said so. */
import { ageOf } from '../../../messaging/rules/health/judge/members.js';
import { silentAfterMs } from './limits.js';
import type { Poll } from './poll.js';
import type { Facts } from './state.js';

/** The text that replaces any claim about the cluster while the console does not hear it; otherwise null. */
export function unheardText(facts: Facts): string | null {
  if (!facts.connection.up) return 'Unknown: the console is disconnected from NATS.';
  if (facts.nodes.size === 0) return 'Unknown: no controller has answered yet.';
  const isHeard = [...facts.nodes.values()].some((record) => ageOf(facts, record) <= silentAfterMs);
  return isHeard ? null : 'Unknown: no controller answers.';
}

/** The text for polled data without a current answer; null if there is one. */
export function unansweredText(facts: Facts, { readAt, error }: Poll): string | null {
  return unheardText(facts) ?? (error !== null ? `Unknown: ${error.message}` : readAt === null ? 'Reading ...' : null);
}
