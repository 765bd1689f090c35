/**
 * Tracks the callers that are waiting for the outcome of their commands. Each callback is called exactly once: with the
 * entry after it was applied on this member, or with the reason why the outcome is unknown. This class sends nothing;
 * its owner supplies the clock and the applied entries.
 */

import { boundedCache } from '../../../messaging/util/caches.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import type { Outcome } from '../../model/index.js';
import type { Index, Leadership, Term } from '../../raft/index.js';
import type { Clock } from '../clock.js';

/** One committed entry and its outcome. */
export interface AppliedEntry {
  readonly index: Index;
  readonly term: Term;
  readonly outcome: Outcome;
}

/**
 * Outcome of a proposal. A command that the model rejected still has `ok: true`; the rejection is in `entry.outcome`.
 */
export type ProposalOutcome =
  { readonly ok: true; readonly entry: AppliedEntry } | { readonly ok: false; readonly error: QuorateError };
export type ProposalCallback = (outcome: ProposalOutcome) => void;

interface Waiting {
  readonly term: Term;
  readonly since: number;
  readonly callback: ProposalCallback;
}

/** Maximum number of commands that wait to be committed. Further commands are rejected as `overloaded`. */
export const waitingMax = 16_384;
/**
 * Number of recently applied entries to keep, in case the reply to a forwarded proposal arrives after its entry is
 * applied.
 */
const rememberedMax = 1_024;
/** A forwarded proposal fails with `timeout` if this member has not applied it within this time. */
const forwardedTimeoutMs = 5_000;

export class PendingProposals {
  readonly #clock: Clock;
  readonly #committed: (latencyMs: number, nowMs: number) => void;
  readonly #waiting = new Map<Index, Waiting>();
  /** Forwarded proposals that have no outcome yet, by proposal id. */
  readonly #forwarded = new Map<string, { readonly callback: ProposalCallback; readonly cancel: () => void }>();
  readonly #remembered = boundedCache<Index, AppliedEntry>(rememberedMax);

  /** `committed` is called with the latency of each committed proposal and the current time. */
  constructor(clock: Clock, committed: (latencyMs: number, nowMs: number) => void) {
    this.#clock = clock;
    this.#committed = committed;
  }

  get size(): number {
    return this.#waiting.size + this.#forwarded.size;
  }

  get full(): boolean {
    return this.size >= waitingMax;
  }

  /** Waits for the entry that the leader appended at `index` in `term`. */
  await(index: Index, term: Term, callback: ProposalCallback): void {
    const before = this.#waiting.get(index);
    // Two leaders used the same index, and the older leader's reply arrived late. Only the newer leader's entry can be
    // in the log.
    if (before !== undefined && before.term > term) return callback(leadershipLost());
    this.#waiting.set(index, { term, since: this.#clock.monotonicMs(), callback });
    before?.callback(leadershipLost());
  }

  /** Waits for the leader's reply to a forwarded proposal. */
  forwarded(proposalId: string, callback: ProposalCallback): void {
    const cancel = this.#clock.after(forwardedTimeoutMs, () => this.refused(proposalId, new QuorateError('timeout')));
    this.#forwarded.set(proposalId, { callback, cancel });
  }

  /**
   * Handles the reply that the leader of `term` has appended a forwarded proposal at `index`. This member may have
   * applied the entry before the reply arrived.
   */
  appended(proposalId: string, index: Index, term: Term, own: { readonly applied: Index; readonly term: Term }): void {
    if (!this.#forwarded.has(proposalId)) return;
    if (index > own.applied && term === own.term) {
      this.await(index, term, (outcome) => this.#settle(proposalId, outcome));
      return;
    }
    // Settle now, because waiting could hang: either the index is already applied, or the term has changed and
    // `leadershipChanged` has already run.
    const entry = this.#remembered.get(index);
    this.#settle(proposalId, entry?.term === term ? { ok: true, entry } : leadershipLost());
  }

  /** Fails a forwarded proposal that the leader has rejected or that has timed out. */
  refused(proposalId: string, error: QuorateError): void {
    this.#settle(proposalId, { ok: false, error });
  }

  applied(entry: AppliedEntry): void {
    if (this.#forwarded.size > 0) {
      this.#remembered.set(entry.index, entry);
    }
    const waiting = this.#waiting.get(entry.index);
    if (waiting === undefined) return;
    this.#waiting.delete(entry.index);
    if (waiting.term !== entry.term) return waiting.callback(leadershipLost());
    const now = this.#clock.monotonicMs();
    this.#committed(now - waiting.since, now);
    waiting.callback({ ok: true, entry });
  }

  /**
   * Fails the waiting proposals, except those that this member appended in the term that it still leads. Their entries
   * may or may not be committed, and only a retry with the same request id can find out.
   */
  leadershipChanged(leadership: Leadership): void {
    for (const [index, waiting] of this.#waiting) {
      if (leadership.role === 'leader' && waiting.term === leadership.term) continue;
      this.#waiting.delete(index);
      waiting.callback(leadershipLost());
    }
  }

  /**
   * Fails the proposals that wait for their commit. Their entries stay in the log, and may still be committed later.
   */
  refuseWaiting(error: QuorateError): void {
    const waiting = [...this.#waiting.values()];
    this.#waiting.clear();
    for (const each of waiting) each.callback({ ok: false, error });
  }

  fail(error: QuorateError): void {
    this.refuseWaiting(error);
    for (const proposalId of [...this.#forwarded.keys()]) this.refused(proposalId, error);
  }

  #settle(proposalId: string, outcome: ProposalOutcome): void {
    const forwarded = this.#forwarded.get(proposalId);
    if (forwarded === undefined) return;
    this.#forwarded.delete(proposalId);
    forwarded.cancel();
    forwarded.callback(outcome);
  }
}

/** Creates the error only when it is needed, because creating an error costs more than the rest of a proposal. */
function leadershipLost(): ProposalOutcome {
  return { ok: false, error: new QuorateError('leadership-lost') };
}
