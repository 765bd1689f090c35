/**
 * Decides which log of a cluster a message belongs to. A recovery starts a new log, and members of the old log may come
 * back. Their messages are ignored, whatever their term. A member that sees a newer log than its own has been left
 * behind.
 */
import { relateTimelines, type Timeline } from '../../../messaging/wire/position.js';

/** How another log relates to the local log. `conflict` means that both were started from the same log. */
export type OtherLog = 'newer' | 'older' | 'conflict';

/**
 * Compares the timelines in which the receiver's log (`held`) and the sender's log (`theirs`) began. Each is null if
 * that controller has no log. Returns undefined if the message may be handled, because both have the same log or one
 * has none yet.
 */
export function otherLogOf(held: Timeline | null, theirs: Timeline | null): OtherLog | undefined {
  if (held === null || theirs === null) return undefined;
  const relation = relateTimelines(held, theirs);
  return relation === 'same' ? undefined : relation;
}
