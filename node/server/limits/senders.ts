/**
 * Rate-limits requests with one token bucket per sender, so that no sender can use the whole capacity. A sender is
 * identified by its token in the subject, which NATS permissions enforce.
 */
export interface SenderLimitsOptions {
  /** Requests that one sender may send per second. This is also the burst size. */
  readonly perSecondMax: number;
  /** Maximum number of tracked senders. The oldest is evicted first, and gets a full bucket when it returns. */
  readonly sendersMax: number;
  /** A monotonic clock, in milliseconds. */
  readonly now: () => number;
}

interface Bucket {
  left: number;
  atMs: number;
}

/** Minimum retry delay, so that senders over their limit do not all retry at once. */
const retryAfterMinMs = 50;

export class SenderLimits {
  readonly #options: SenderLimitsOptions;
  readonly #buckets = new Map<string, Bucket>();

  constructor(options: SenderLimitsOptions) {
    this.#options = options;
  }

  /** Counts a request and returns 0 if it is allowed. Otherwise returns the milliseconds until `sender` may retry. */
  take(sender: string): number {
    return this.#take(sender, 1, 1);
  }

  /**
   * Like `take`, for the remaining requests of a batch. These may overdraw the bucket, so that a batch that is larger
   * than the limit is still accepted eventually.
   */
  takeMore(sender: string, requests: number): number {
    return this.#take(sender, requests, 0);
  }

  #take(sender: string, requests: number, needed: number): number {
    const { perSecondMax, now } = this.#options;
    const atMs = now();
    const bucket = this.#buckets.get(sender) ?? this.#remember(sender, { left: perSecondMax, atMs });
    bucket.left = Math.min(perSecondMax, bucket.left + ((atMs - bucket.atMs) / 1000) * perSecondMax);
    bucket.atMs = atMs;
    if (bucket.left >= needed) {
      bucket.left -= requests;
      return 0;
    }
    return Math.max(retryAfterMinMs, Math.ceil(((1 - bucket.left) / perSecondMax) * 1000));
  }

  get senders(): number {
    return this.#buckets.size;
  }

  #remember(sender: string, bucket: Bucket): Bucket {
    if (this.#buckets.size >= this.#options.sendersMax) this.#buckets.delete(this.#buckets.keys().next().value ?? '');
    this.#buckets.set(sender, bucket);
    return bucket;
  }
}
