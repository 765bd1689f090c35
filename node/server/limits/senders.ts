/**
 * Limits the requests of each sender per second (a token bucket each), so that no sender can use the whole capacity. Senders
 * are identified by the token of the subject that NATS permissions bind.
 */
export interface SenderLimitsOptions {
  /** Requests that one sender may send per second, and in one burst after a silence. */
  readonly perSecondMax: number;
  /** Bound on remembered senders; the oldest is forgotten first, and begins with a full allowance. */
  readonly sendersMax: number;
  /** A monotonic clock, in milliseconds. */
  readonly now: () => number;
}

interface Bucket {
  left: number;
  atMs: number;
}

/** Minimum pause, so that senders over their limit do not all return at once. */
const retryAfterMinMs = 50;

export class SenderLimits {
  readonly #options: SenderLimitsOptions;
  readonly #buckets = new Map<string, Bucket>();

  constructor(options: SenderLimitsOptions) {
    this.#options = options;
  }

  /** Counts a request and returns 0, or returns the milliseconds until `sender` may ask again. */
  take(sender: string): number {
    return this.#take(sender, 1, 1);
  }

  /** Counts the further requests of a batch, which may overdraw the allowance, so that a batch passes any limit in time. */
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
