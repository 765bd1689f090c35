/**
 * The leader's view of one member. Its state decides how the leader sends entries:
 * - `probe`: the leader does not know yet where the logs agree, and waits for an answer after each append.
 * - `replicate`: the leader knows that, and sends appends ahead of the answers, within the window.
 * - `snapshot`: the next entries are compacted away, so the leader waits until the member has fetched a snapshot.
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
  /** In `probe`: an append is under way. The answer to a heartbeat also clears it, so that a lost append is repeated. */
  probeSent = false;
  /** In `snapshot`: the index of the offered snapshot, and the ticks since the last offer. */
  pendingSnapshot: Index = 0;
  offerTicks = 0;
  /** The commit index that the member knows from the messages sent to it. */
  commitSent: Index = 0;
  /** Whether the member must be told of the commit index even without new entries. */
  noticeDue = false;
  /** Number of appends in the current period of commit notices. */
  appendsSent = 0;
  /** Whether the member's last heartbeat reply said that it stores no new command. */
  full = false;
  /** Ticks since its acknowledgements last moved, or covered the whole log. */
  stalledTicks = 0;
  /** Whether the member was offered a snapshot, and has not reached the commit index since. */
  isCatchingUp = false;
  /** Set while the member is recovering in this incarnation: the entry that it must hold, which is committed without its help. */
  recovery: { readonly incarnation: number; readonly index: Index } | undefined;
  /** The last round of reads that it has confirmed. */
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

  /** An append up to `last` was sent. */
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

  /** The member holds all entries up to `index`. Returns false if the leader knew that already. */
  acknowledge(index: Index): boolean {
    if (index <= this.match) return false;
    this.match = index;
    this.probeSent = false;
    this.next = Math.max(this.next, index + 1);
    this.inflights.freeUpTo(index);
    return true;
  }

  /**
   * The member refused an append after `rejectedIndex`, and the logs agree up to `agreeAtMost` at best. Returns false if the
   * refusal is old (repeated, overtaken) and does not concern the last append.
   */
  reject(rejectedIndex: Index, agreeAtMost: Index): boolean {
    if (this.state === 'snapshot' || rejectedIndex <= this.match) return false;
    // A probing leader has one append under way, so only the refusal of that one counts.
    if (this.state === 'probe' && rejectedIndex !== this.next - 1) return false;
    this.becomeProbe(Math.min(rejectedIndex, agreeAtMost + 1));
    return true;
  }

  /**
   * The member has lost entries that it had acknowledged. Committed entries stay committed, and the leader probes again for
   * the end of the member's log.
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
      inflightBytes: this.inflights.bytes,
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
 * Makes `progress` hold exactly the members of `configuration`. A remaining member keeps its progress in any new role: the
 * leader must not send its whole log to a promoted learner again. New members are probed from `next`.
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
    // Count a new member as active, so that the leader does not step down before it has answered once.
    added.recentlyActive = true;
    progress.set(id, added);
  }
}
