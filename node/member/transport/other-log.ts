/**
 * Decides which log of a cluster a message belongs to. Recovery begins a new log, and members of the old one may return:
 * their messages are ignored, whatever their term. A member that hears of a newer log than its own has been left behind.
 */
import { relateTimelines, type Timeline } from '../../../messaging/position.js';

/** Relation of another log to ours; `conflict`: both began from the same log. */
export type OtherLog = 'newer' | 'older' | 'conflict';

/**
 * Compares the timelines that began the receiver's log (`held`) and the sender's log (`theirs`); null for a controller
 * without a log. Undefined if the message may be handled: both have the same log, or one has none yet.
 */
export function otherLogOf(held: Timeline | null, theirs: Timeline | null): OtherLog | undefined {
  if (held === null || theirs === null) return undefined;
  const relation = relateTimelines(held, theirs);
  return relation === 'same' ? undefined : relation;
}
