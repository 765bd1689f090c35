/**
 * Tracks the callers that are waiting to read. The reads of one turn are queued with `take` and sent as one ReadIndex
 * request. The leader confirms a read index, and the reads are answered once the local model has reached that index.
 * Each callback is called exactly once.
 */
import { QuorateError } from '../../../messaging/wire/errors.js';
import type { Index } from '../../raft/index.js';

export type ReadCallback = (refusal: QuorateError | null) => void;

export class PendingReads {
  #taken: ReadCallback[] = [];
  readonly #sent = new Map<string, readonly ReadCallback[]>();
  #ready: { readonly index: Index; readonly callbacks: readonly ReadCallback[] }[] = [];

  get anyTaken(): boolean {
    return this.#taken.length > 0;
  }

  /** Number of waiting reads. */
  get size(): number {
    let size = this.#taken.length;
    for (const callbacks of this.#sent.values()) size += callbacks.length;
    for (const { callbacks } of this.#ready) size += callbacks.length;
    return size;
  }

  take(callback: ReadCallback): void {
    this.#taken.push(callback);
  }

  /**
   * Records that the queued reads were sent as one request. If `refusal` is set, the core rejected it and the reads
   * fail.
   */
  sent(requestId: string, refusal: QuorateError | null): void {
    const callbacks = this.#taken;
    this.#taken = [];
    if (refusal === null) this.#sent.set(requestId, callbacks);
    else for (const callback of callbacks) callback(refusal);
  }

  confirmed(requestId: string, index: Index): void {
    this.#ready.push({ index, callbacks: this.#withdraw(requestId) });
  }

  refused(requestId: string, refusal: QuorateError): void {
    for (const callback of this.#withdraw(requestId)) callback(refusal);
  }

  /** Answers the reads whose read index is at most `applied`, the current index of the model. */
  answer(applied: Index): void {
    if (this.#ready.length === 0) return;
    const due = this.#ready.filter((each) => each.index <= applied);
    this.#ready = this.#ready.filter((each) => each.index > applied);
    for (const { callbacks } of due) for (const callback of callbacks) callback(null);
  }

  /**
   * Fails the confirmed reads that are still waiting for entries. Without a leader, this member receives no more
   * entries. If it was removed without knowing it, these reads would wait forever.
   */
  leaderGone(): void {
    const ready = this.#ready;
    this.#ready = [];
    for (const { callbacks } of ready) for (const callback of callbacks) callback(new QuorateError('no-leader'));
  }

  fail(error: QuorateError): void {
    const all = [...this.#taken, ...[...this.#sent.values()].flat(), ...this.#ready.flatMap((each) => each.callbacks)];
    this.#taken = [];
    this.#sent.clear();
    this.#ready = [];
    for (const callback of all) callback(error);
  }

  #withdraw(requestId: string): readonly ReadCallback[] {
    const callbacks = this.#sent.get(requestId) ?? [];
    this.#sent.delete(requestId);
    return callbacks;
  }
}
