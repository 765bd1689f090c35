/** Limits how much is sent per second, with bursts of up to one second's worth (a token bucket). */
export interface ThrottleOptions {
  readonly perSecondMax: number;
  /** A monotonic clock, in milliseconds. */
  readonly now: () => number;
}

export class Throttle {
  readonly #options: ThrottleOptions;
  #left: number;
  #at: number;

  constructor(options: ThrottleOptions) {
    this.#options = options;
    this.#left = options.perSecondMax;
    this.#at = options.now();
  }

  /**
   * Consumes `amount` tokens and returns 0. If there are too few, consumes none and returns the milliseconds to wait.
   */
  take(amount: number): number {
    const { perSecondMax, now } = this.#options;
    const at = now();
    this.#left = Math.min(perSecondMax, this.#left + ((at - this.#at) / 1000) * perSecondMax);
    this.#at = at;
    // An amount that exceeds the size of the bucket is allowed when the bucket is full, or it could never be sent.
    if (amount <= this.#left || this.#left === perSecondMax) {
      this.#left -= amount;
      return 0;
    }
    return ((Math.min(amount, perSecondMax) - this.#left) / perSecondMax) * 1000;
  }
}
