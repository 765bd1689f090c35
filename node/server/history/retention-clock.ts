import type { Clock } from '../../member/clock.js';

/** How much faster than real time the retention clock runs while it is behind the wall clock. */
const catchUpRate = 1.1;

/**
 * The time by which past events expire. It follows the wall clock, but never jumps forward with it, because a wrong
 * clock must not discard the history. Downtime cannot be told from such a jump, so both are caught up gradually, and
 * events are kept longer in the meantime.
 */
export class RetentionClock {
  readonly #clock: Pick<Clock, 'now' | 'monotonicMs'>;
  #at: number;
  #advancedAtMs: number;

  /** `stoppedAt` is the last reading of the previous run. */
  constructor(clock: Pick<Clock, 'now' | 'monotonicMs'>, stoppedAt: number | undefined) {
    this.#clock = clock;
    this.#at = stoppedAt ?? clock.now();
    this.#advancedAtMs = clock.monotonicMs();
  }

  /** Returns the current time. It skips ahead to the oldest stored event, because that expires nothing. */
  advance(oldestEventAt: number | null): number {
    const nowMs = this.#clock.monotonicMs();
    const reached = this.#at + (nowMs - this.#advancedAtMs) * catchUpRate;
    this.#at = Math.floor(Math.min(this.#clock.now(), Math.max(reached, oldestEventAt ?? Number.POSITIVE_INFINITY)));
    this.#advancedAtMs = nowMs;
    return this.#at;
  }
}
