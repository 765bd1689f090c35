/** A router's clock that moves only when the test says so. */
import type { RouterClock } from '../../../../messaging/index.js';

export class ManualClock implements RouterClock {
  readonly #timers = new Set<{ readonly dueMs: number; readonly work: () => void }>();
  #nowMs = 0;

  now = (): number => this.#nowMs;
  wallMs = (): number => 1_800_000_000_000 + this.#nowMs;
  random = (): number => 0.5;

  after(delayMs: number, work: () => void): () => void {
    const timer = { dueMs: this.#nowMs + delayMs, work };
    this.#timers.add(timer);
    return () => this.#timers.delete(timer);
  }

  advance(ms: number): void {
    const endMs = this.#nowMs + ms;
    for (;;) {
      const [next] = [...this.#timers].filter(({ dueMs }) => dueMs <= endMs).sort((a, b) => a.dueMs - b.dueMs);
      if (next === undefined) break;
      this.#timers.delete(next);
      this.#nowMs = next.dueMs;
      next.work();
    }
    this.#nowMs = endMs;
  }
}
