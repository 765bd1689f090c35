/**
 * The leader's view of one member. Its state determines how the leader sends entries:
 * - `probe`: the leader does not know yet where the logs match, and waits for a reply after each append.
 * - `replicate`: the leader knows where the logs match, and pipelines appends up to the limit of the inflight window.
 * - `snapshot`: the next entries are compacted, so the leader waits until the member has fetched a snapshot.
 */

import { membersOf } from './configuration.js';
import { Inflights } from './inflights.js';
import type { Configuration, Index, NodeId, ProgressState, ProgressView, RaftLimits } from './types.js';

export class Progress {
  state: ProgressState = 'probe';
  /** The highest entry that is durable on the member and known to match the leader's log. */
  match: Index = 0;
  /** The next entry to send. */
  next: Index;
  learner: boolean;
  /** Whether the leader heard from the member since its last check of the quorum. */
  recentlyActive = false;
  silentTicks = 0;
  everHeard = false;
  /**
   * In `probe`: whether an append is in flight. A heartbeat reply also clears this, so that a lost append is sent
   * again.
   */
  probeSent = false;
  /** In `snapshot`: the index of the offered snapshot, and the ticks since the last offer. */
  pendingSnapshot: Index = 0;
  offerTicks = 0;
  /** The highest commit index that has been sent to the member. */
  commitSent: Index = 0;
  /** Whether the commit index must be sent to the member even if there are no new entries. */
  noticeDue = false;
  /** Number of appends sent in the current commit notice period. */
  appendsSent = 0;
  /** Whether the member's last heartbeat reply reported that its disk is too full to store new commands. */
  full = false;
  /** Ticks since the member last acknowledged a new entry, or acknowledged the whole log. */
  stalledTicks = 0;
  /** Whether the member was offered a snapshot, and has not reached the commit index since. */
  isCatchingUp = false;
  /**
   * Set while the member is recovering: its incarnation, and the index of the entry that becomes its required log end
   * once that entry is committed without the member.
   */
  recovery: { readonly incarnation: number; readonly index: Index } | undefined;
  /** The last read round that the member has confirmed. */
  readRound = 0;
  readonly inflights: Inflights;

  constructor(next: Index, learner: boolean, limits: Pick<RaftLimits, 'inflightMessagesMax' | 'inflightBytesMax'>) {
    this.next = next;
    this.learner = learner;
    this.inflights = new Inflights(limits.inflightMessagesMax, limits.inflightBytesMax);
  }

  /** Whether appends with entries have to wait. */
  get paused(): boolean {
    if (this.state === 'probe') return this.probeSent;
    return this.state === 'snapshot' || this.inflights.full;
  }

  heard(): void {
    this.recentlyActive = true;
    this.silentTicks = 0;
    this.everHeard = true;
  }

  becomeProbe(next: Index = this.match + 1): void {
    this.#enter('probe', Math.max(this.match + 1, next));
  }

  becomeReplicate(): void {
    this.#enter('replicate', this.match + 1);
  }

  becomeSnapshot(index: Index): void {
    this.#enter('snapshot', this.next);
    this.pendingSnapshot = index;
    this.isCatchingUp = true;
  }

  /** Records that an append with entries up to `last` was sent. */
  sent(last: Index, bytes: number): void {
    switch (this.state) {
      case 'probe':
        this.probeSent = true;
        return;
      case 'replicate':
        if (last < this.next) return;
        this.next = last + 1;
        this.inflights.add(last, bytes);
        return;
      case 'snapshot':
        return;
    }
  }

  /** Records that the member has all entries up to `index`. Returns false if that was already known. */
  acknowledge(index: Index): boolean {
    if (index <= this.match) return false;
    this.match = index;
    this.probeSent = false;
    this.next = Math.max(this.next, index + 1);
    this.inflights.freeUpTo(index);
    return true;
  }

  /**
   * Handles the rejection of the append whose `prevIndex` was `rejectedIndex`. `agreeAtMost` is the highest index at
   * which the logs may match. Returns false if the rejection is stale (duplicated or reordered) and does not concern
   * the last append.
   */
  reject(rejectedIndex: Index, agreeAtMost: Index): boolean {
    if (this.state === 'snapshot' || rejectedIndex <= this.match) return false;
    // In `probe`, only one append is in flight, so only the rejection of that append counts.
    if (this.state === 'probe' && rejectedIndex !== this.next - 1) return false;
    this.becomeProbe(Math.min(rejectedIndex, agreeAtMost + 1));
    return true;
  }

  /**
   * Resets the progress of a member that has lost entries which it had acknowledged. Committed entries stay committed,
   * and the leader probes again for the end of the member's log.
   */
  forget(next: Index): void {
    this.match = 0;
    this.#enter('probe', next);
  }

  view(id: NodeId): ProgressView {
    return {
      id,
      state: this.state,
      match: this.match,
      next: this.next,
      learner: this.learner,
      recentlyActive: this.recentlyActive,
      silentTicks: this.silentTicks,
      everHeard: this.everHeard,
      inflightMessages: this.inflights.count,
      paused: this.paused,
      pendingSnapshot: this.pendingSnapshot,
      full: this.full,
      stalledTicks: this.stalledTicks,
      isCatchingUp: this.isCatchingUp,
    };
  }

  #enter(state: ProgressState, next: Index): void {
    this.state = state;
    this.next = next;
    this.probeSent = false;
    this.pendingSnapshot = 0;
    this.offerTicks = 0;
    this.commitSent = Math.min(this.commitSent, this.match);
    this.inflights.clear();
  }
}

export type ProgressMap = Map<NodeId, Progress>;

/**
 * Updates `progress` to contain exactly the members of `configuration`. An existing member keeps its progress even if
 * its role changes, so that the leader does not send its whole log again to a promoted learner. New members are probed
 * from `next`.
 */
export function trackMembers(
  progress: ProgressMap,
  configuration: Configuration,
  next: Index,
  limits: Pick<RaftLimits, 'inflightMessagesMax' | 'inflightBytesMax'>,
): void {
  const members = membersOf(configuration);
  for (const id of [...progress.keys()]) {
    if (!members.includes(id)) progress.delete(id);
  }
  for (const id of members) {
    const learner = configuration.learners.includes(id);
    const known = progress.get(id);
    if (known) {
      known.learner = learner;
      continue;
    }
    const added = new Progress(next, learner, limits);
    // Count a new member as active, so that the leader does not step down before the member's first reply.
    added.recentlyActive = true;
    progress.set(id, added);
  }
}
