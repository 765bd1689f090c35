/** Limits an amount per second, with bursts of up to one second's worth. */
export interface TokenBucketOptions {
  readonly perSecondMax: number;
  /** A monotonic clock, in milliseconds. */
  readonly now: () => number;
}

export class TokenBucket {
  readonly #options: TokenBucketOptions;
  #left: number;
  #at: number;

  constructor(options: TokenBucketOptions) {
    this.#options = options;
    this.#left = options.perSecondMax;
    this.#at = options.now();
  }

  /**
   * Consumes `amount` tokens and returns 0. If there are fewer than `needed`, consumes none and returns the
   * milliseconds to wait. The bucket is overdrawn if `amount` exceeds its contents. By default, that is allowed only
   * when the bucket is full, because a larger amount could otherwise never be taken.
   */
  take(amount: number, needed = Math.min(amount, this.#options.perSecondMax)): number {
    const { perSecondMax, now } = this.#options;
    const at = now();
    this.#left = Math.min(perSecondMax, this.#left + ((at - this.#at) / 1000) * perSecondMax);
    this.#at = at;
    if (this.#left < needed) return ((needed - this.#left) / perSecondMax) * 1000;
    this.#left -= amount;
    return 0;
  }
}
