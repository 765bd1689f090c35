/**
 * Rate-limits requests with one token bucket per sender, so that no sender can use the whole capacity. A sender is
 * identified by its token in the subject, which NATS permissions enforce.
 */

import { boundedCache, type Cache } from '../../../messaging/util/caches.js';
import { TokenBucket } from './token-bucket.js';
export interface SenderLimitsOptions {
  /** Requests that one sender may send per second. This is also the burst size. */
  readonly perSecondMax: number;
  /** Maximum number of tracked senders. The oldest is evicted first, and gets a full bucket when it returns. */
  readonly sendersMax: number;
  /** A monotonic clock, in milliseconds. */
  readonly now: () => number;
}

/** Minimum retry delay, so that senders over their limit do not all retry at once. */
const retryAfterMinMs = 50;

export class SenderLimits {
  readonly #options: SenderLimitsOptions;
  readonly #buckets: Cache<string, TokenBucket>;

  constructor(options: SenderLimitsOptions) {
    this.#options = options;
    this.#buckets = boundedCache(options.sendersMax);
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
    let bucket = this.#buckets.get(sender);
    if (bucket === undefined) {
      bucket = new TokenBucket(this.#options);
      this.#buckets.set(sender, bucket);
    }
    const waitMs = bucket.take(requests, needed);
    return waitMs === 0 ? 0 : Math.max(retryAfterMinMs, Math.ceil(waitMs));
  }

  get senders(): number {
    return this.#buckets.size;
  }
}
