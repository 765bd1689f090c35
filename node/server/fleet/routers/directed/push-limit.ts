/**
 * Limits what the leader pushes to routers on slow or metered links, because NATS drops a client that cannot take a
 * burst. Further changes are only announced. The router then fetches them, compressed and at the speed of its link.
 */
import type { Position } from '../../../../../messaging/wire/position.js';
import { TokenBucket } from '../../../limits/token-bucket.js';
import { serviceLimits as limits } from '../limits.js';
import type { Recipient } from '../presence/router-views.js';

/** Whether the router's link is slow or metered. */
export const isLimited = (recipient: Recipient | undefined): boolean =>
  (recipient?.link ?? recipient?.keepaliveMs) !== undefined;

interface Allowance {
  readonly bucket: TokenBucket;
  announcedAtMs: number;
}

export class PushLimit {
  readonly #now: () => number;
  readonly #allowances = new Map<string, Allowance>();
  /** The newest change of each router that was neither pushed nor announced. */
  readonly #withheld = new Map<string, { readonly position: Position; readonly allowance: Allowance }>();

  constructor(now: () => number) {
    this.#now = now;
  }

  /** Whether a message may be pushed. If not, `position` will be announced. */
  admits(router: string, bytes: number, position: Position): boolean {
    const perSecondMax = limits.slowPushBytesPerSecond;
    const allowance = this.#allowances.get(router) ?? {
      bucket: new TokenBucket({ perSecondMax, now: this.#now }),
      announcedAtMs: Number.NEGATIVE_INFINITY,
    };
    if (this.#allowances.size > limits.routersMax) this.#allowances.clear();
    this.#allowances.set(router, allowance);
    const overdraftBytes = limits.slowPushBurstBytes - perSecondMax;
    if (!this.#withheld.has(router) && allowance.bucket.take(bytes, bytes - overdraftBytes) === 0) return true;
    this.#withheld.set(router, { position, allowance });
    return false;
  }

  /** Takes the announcements that are due. Call this regularly. */
  *due(): Generator<readonly [router: string, position: Position]> {
    for (const [router, { position, allowance }] of this.#withheld) {
      if (this.#now() - allowance.announcedAtMs < limits.announceEveryMs) continue;
      allowance.announcedAtMs = this.#now();
      this.#withheld.delete(router);
      yield [router, position];
    }
  }
}
