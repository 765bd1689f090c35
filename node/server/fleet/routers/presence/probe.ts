/**
 * Times the requests for a heartbeat to a router with a long keepalive interval. Its silence means nothing while it is
 * idle, but it answers a request or a change as promptly as any router. Times are on the listening clock. Pure.
 */

import { hasReached } from '../../../../../messaging/rules/rollout/reports.js';
import type { Position } from '../../../../../messaging/wire/position.js';

export class Probe {
  #open: { readonly sinceMs: number; readonly mayBeQueued: boolean; sentAtMs: number } | undefined;
  #lacking: { readonly position: Position; readonly sinceMs: number } | undefined;

  /** The request that the router has yet to answer. With `mayBeQueued`, it may wait behind a large change. */
  get open(): { readonly sinceMs: number; readonly mayBeQueued: boolean } | undefined {
    return this.#open;
  }

  ask(nowMs: number): void {
    this.#open ??= { sinceMs: nowMs, mayBeQueued: false, sentAtMs: Number.NEGATIVE_INFINITY };
  }

  /** Records that the router was sent a change or a prompt, to which it should react. */
  expect(sinceMs: number): void {
    this.#open ??= { sinceMs, mayBeQueued: true, sentAtMs: sinceMs };
  }

  answered(): void {
    this.#open = undefined;
    this.#lacking = undefined;
  }

  /** Whether to send the request now. It is repeated, because messages get lost. */
  takeDue(nowMs: number, intervalMs: number): boolean {
    if (this.#open === undefined || nowMs - this.#open.sentAtMs < intervalMs) return false;
    this.#open.sentAtMs = nowMs;
    return true;
  }

  /** How long the router has lacked one and the same change. Under constant writes, it always lacks the newest. */
  lackedMs(reached: Position | null, model: Position, nowMs: number): number {
    if (hasReached(reached, model)) this.#lacking = undefined;
    else if (this.#lacking === undefined || hasReached(reached, this.#lacking.position))
      this.#lacking = { position: model, sinceMs: nowMs };
    return nowMs - (this.#lacking?.sinceMs ?? nowMs);
  }
}
