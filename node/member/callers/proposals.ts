/**
 * Callers that wait for the outcome of their commands. Each callback is called exactly once: with the entry after it was
 * applied here, or with the reason why the outcome is unknown. The caller passes in time and applied entries; this file
 * sends nothing.
 */
import { QuorateError } from '../../../messaging/errors.js';
import type { Outcome } from '../../model/index.js';
import type { Index, Leadership, Term } from '../../raft/index.js';
import type { Clock } from '../clock.js';

/** One committed entry and its outcome. */
export interface AppliedEntry {
  readonly index: Index;
  readonly term: Term;
  readonly outcome: Outcome;
}

/** Outcome of a command. A refusal by the model is an outcome too, in `entry.outcome`. */
export type ProposalOutcome =
  | { readonly ok: true; readonly entry: AppliedEntry }
  | { readonly ok: false; readonly error: QuorateError };
export type ProposalCallback = (outcome: ProposalOutcome) => void;

interface Waiting {
  readonly term: Term;
  readonly since: number;
  readonly callback: ProposalCallback;
}

/** Commands that wait for their commit; more are refused as `overloaded`. */
export const waitingMax = 16_384;
/** Entries applied last, for answers to forwarded proposals that arrive after the entry was applied. */
const rememberedMax = 1_024;
/** A forwarded proposal that was not applied here by then is answered `timeout`. */
const forwardedTimeoutMs = 5_000;

export class PendingProposals {
  readonly #clock: Clock;
  readonly #committed: (latencyMs: number, nowMs: number) => void;
  readonly #waiting = new Map<Index, Waiting>();
  /** Forwarded proposals without an answer from the leader. */
  readonly #forwarded = new Map<string, { readonly callback: ProposalCallback; readonly cancel: () => void }>();
  readonly #remembered = new Map<Index, AppliedEntry>();

  /** `committed` is called with the latency of each proposal and the present time. */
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
    // Two leaders used the same index, and the answer of the first came late: the log can only hold the newer leader's
    // entry.
    if (before !== undefined && before.term > term) return callback(leadershipLost());
    this.#waiting.set(index, { term, since: this.#clock.monotonicMs(), callback });
    before?.callback(leadershipLost());
  }

  /** Waits for the leader's answer to a forwarded proposal. */
  forwarded(proposalId: string, callback: ProposalCallback): void {
    const cancel = this.#clock.after(forwardedTimeoutMs, () => this.refused(proposalId, new QuorateError('timeout')));
    this.#forwarded.set(proposalId, { callback, cancel });
  }

  /** The leader of `term` has appended the proposal at `index`. The entry may have been applied here before this answer came. */
  appended(proposalId: string, index: Index, term: Term, own: { readonly applied: Index; readonly term: Term }): void {
    if (!this.#forwarded.has(proposalId)) return;
    if (index > own.applied && term === own.term) {
      this.await(index, term, (outcome) => this.#settle(proposalId, outcome));
      return;
    }
    // The leader of that term is deposed, and waiting callers were told so before this answer was handled.
    const entry = this.#remembered.get(index);
    this.#settle(proposalId, entry?.term === term ? { ok: true, entry } : leadershipLost());
  }

  /** The leader has refused a forwarded proposal, or it has timed out. */
  refused(proposalId: string, error: QuorateError): void {
    this.#settle(proposalId, { ok: false, error });
  }

  applied(entry: AppliedEntry): void {
    if (this.#forwarded.size > 0) {
      this.#remembered.set(entry.index, entry);
      if (this.#remembered.size > rememberedMax) this.#remembered.delete(this.#remembered.keys().next().value ?? 0);
    }
    const waiting = this.#waiting.get(entry.index);
    if (waiting === undefined) return;
    this.#waiting.delete(entry.index);
    if (waiting.term !== entry.term) return waiting.callback(leadershipLost());
    const now = this.#clock.monotonicMs();
    this.#committed(now - waiting.since, now);
    waiting.callback({ ok: true, entry });
  }

  /** Entries appended in another term may survive or not. Only a retry with the same request id can tell. */
  leadershipChanged(leadership: Leadership): void {
    for (const [index, waiting] of this.#waiting) {
      if (leadership.role === 'leader' && waiting.term === leadership.term) continue;
      this.#waiting.delete(index);
      waiting.callback(leadershipLost());
    }
  }

  /** Answers all waiting callers. Their entries stay in the log, and may still be committed later. */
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

/** A function, because creating an error costs more than the rest of a proposal. */
function leadershipLost(): ProposalOutcome {
  return { ok: false, error: new QuorateError('leadership-lost') };
}
