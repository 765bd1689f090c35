import type { HeardLeader } from '../../../member/member.js';
import type { Leadership } from '../../../raft/index.js';
import type { Context } from '../../context/index.js';

/**
 * Time without a leader after which an event is published. It spans several election timeouts, so that a quick change
 * of leader does not cause the event.
 */
export const leaderlessAfterMs = 1_000;

/**
 * A member that is elected within this time after it was asked to take over counts as a handover. If it is elected
 * later, the election had another cause.
 */
const handoverMaxMs = 2_000;

export class LeadershipNews {
  readonly #context: Context;
  #ledTerm: number | null = null;
  /** When this member ceased to lead, or lost NATS before that. */
  #ledUntilMs: number | undefined;
  #writableInTerm: number | null = null;
  #cancel: (() => void) | undefined;
  /** Whether this member has reported a missing leader or a lost quorum. */
  #toldOfLoss = false;
  #toldLeaderless = false;

  constructor(context: Context) {
    this.#context = context;
  }

  changed({ role, term, leader }: Leadership): void {
    const { events, nodeId } = this.#context;
    const leads = role === 'leader';
    if (this.#ledTerm !== null && !leads) this.#lost(this.#ledTerm, term, leader);
    if (leader !== undefined) this.#cancelWatch();
    else if (!this.#toldLeaderless)
      this.#cancel ??= this.#context.clock.after(leaderlessAfterMs, () => this.#leaderless());
    if (leads && this.#ledTerm !== term) {
      const message = `${nodeId} leads in term ${term}`;
      events.cluster('leadership.gained', { term, leaderId: nodeId, message });
      events.cluster('state.has_leader', { term, leaderId: nodeId, message: `the cluster has a leader: ${nodeId}` });
    }
    // The controller that reported the loss also reports the recovery, because the current leader may not have been
    // running at the time of the loss.
    if (leader !== undefined && this.#toldOfLoss)
      events.cluster('quorum.regained', {
        term,
        leaderId: leader,
        message: `a quorum of the voters follows ${leader}`,
      });
    if (leader !== undefined) this.#toldOfLoss = this.#toldLeaderless = false;
    this.#ledTerm = leads ? term : null;
  }

  /**
   * Publishes that writes have resumed. Call this when this leader has committed an entry in its term. The outage is
   * measured from the previous leader's last message.
   */
  writable(before: HeardLeader | undefined): void {
    const { clock, events, nodeId } = this.#context;
    if (this.#ledTerm === null || this.#writableInTerm === this.#ledTerm) return;
    this.#writableInTerm = this.#ledTerm;
    const since = Math.max(before?.atMs ?? -Infinity, this.#ledUntilMs ?? -Infinity);
    if (since === -Infinity) return;
    const now = clock.monotonicMs();
    const waitedMs = Math.round(now - since);
    const handedOver = now - (before?.handedOverAtMs ?? -Infinity) < handoverMaxMs;
    events.cluster('writes.resumed', {
      term: this.#ledTerm,
      leaderId: nodeId,
      waitedMs,
      handedOver,
      previousLeaderId: before === undefined || since !== before.atMs ? nodeId : before.id,
      message: `${nodeId} accepts writes; they waited up to ${(waitedMs / 1_000).toFixed(waitedMs < 1_000 ? 2 : 1)} s`,
    });
  }

  /**
   * Stops the timer and forgets the leadership, so that the first leader after a migration does not report a lost
   * predecessor.
   */
  stop(): void {
    this.#cancelWatch();
    this.#ledTerm = null;
    this.#ledUntilMs = undefined;
    this.#toldOfLoss = this.#toldLeaderless = false;
  }

  #lost(ledTerm: number, term: number, leader: string | undefined): void {
    const { events, nodeId, clock, outage } = this.#context;
    this.#ledUntilMs = outage.cutOffAtMs ?? clock.monotonicMs();
    events.cluster('leadership.lost', {
      term,
      leaderId: leader ?? null,
      publishedIndex: events.publishedIndex,
      message: `${nodeId} no longer leads`,
    });
    // A leader that steps down in its own term has lost its quorum. A higher term means that the other members have a
    // quorum.
    if (term !== ledTerm || leader !== undefined) return;
    this.#toldOfLoss = true;
    events.cluster('quorum.lost', {
      term,
      leaderId: null,
      message: `${nodeId} cannot reach a quorum of the voters: writes stop`,
    });
  }

  #leaderless(): void {
    this.#cancel = undefined;
    this.#toldOfLoss = this.#toldLeaderless = true;
    const { events, nodeId } = this.#context;
    events.cluster('state.is_leaderless', {
      leaderId: null,
      message: `${nodeId} has had no leader for ${leaderlessAfterMs / 1_000} s`,
    });
  }

  #cancelWatch(): void {
    this.#cancel?.();
    this.#cancel = undefined;
  }
}
