/** Spaces out the attempts of a router during a long outage, because each of them costs traffic. Pure. */

import { backoffMs } from '../../../util/backoff.js';
import type { RouterClock } from '../clock.js';
import { routerLimits as limits } from '../limits.js';

/** A wait prolongs an outage by at most this share. */
const outageShare = 0.1;
/** A refusal lasts until an operator acts, so a refused router waits for this many intervals. */
const refusedIntervals = 15;
const refusedWaitMaxMs = 900_000;

export interface Outage {
  readonly lastedMs: number;
  readonly isRefused: boolean;
  /** The interval of keepalives that the router asks for, or 0. */
  readonly keepaliveMs: number;
}

/** The wait before the next attempt, which is `usualMs` during a short outage. */
export function outageWaitMs(usualMs: number, { lastedMs, isRefused, keepaliveMs }: Outage): number {
  const refusedMs = Math.min(refusedWaitMaxMs, refusedIntervals * Math.max(keepaliveMs, limits.connectWaitMaxMs));
  const longestMs = isRefused ? refusedMs : keepaliveMs;
  return Math.max(usualMs, Math.min(longestMs, lastedMs * outageShare));
}

const searchWaitMs = { first: 15_000, doubledMax: 60_000, max: 480_000 };

/** Decides when a router without contact tries its other NATS servers, which costs a connection to each. */
export class SearchSchedule {
  readonly #keepaliveMs: number;
  #outage: { readonly sinceMs: number; searchedAtMs: number } | undefined;

  constructor(keepaliveMs = 0) {
    this.#keepaliveMs = keepaliveMs;
  }

  accepted(): void {
    this.#outage = undefined;
  }

  /** Records a hello that has led to no session, and returns whether to search now. */
  failed(nowMs: number): boolean {
    this.#outage ??= { sinceMs: nowMs, searchedAtMs: nowMs };
    const { sinceMs, searchedAtMs } = this.#outage;
    const isDue = nowMs - searchedAtMs >= this.#waitMs(searchedAtMs - sinceMs);
    if (isDue) this.#outage.searchedAtMs = nowMs;
    return isDue;
  }

  #waitMs(lastedMs: number): number {
    const { first, doubledMax, max } = searchWaitMs;
    const doubledMs = Math.min(first + lastedMs, Math.max(doubledMax, 1.5 * this.#keepaliveMs));
    return Math.max(doubledMs, Math.min(lastedMs * outageShare, Math.max(max, 12 * this.#keepaliveMs)));
  }
}

/**
 * Spreads the attempts of a large fleet to reconnect. If all routers arrived at once, their logins would time out, and
 * be repeated. Each router tries at its own offset in every period, so they arrive evenly whenever the server returns.
 */
export class FleetSpread {
  readonly #clock: Pick<RouterClock, 'now' | 'random'>;
  #periodMs = 0;
  #offsetMs = 0;

  constructor(clock: Pick<RouterClock, 'now' | 'random'>) {
    this.#clock = clock;
  }

  get isActive(): boolean {
    return this.#periodMs > 0;
  }

  /** Takes the period from the answer to a hello. */
  agree(periodMs = 0): void {
    this.#periodMs = Math.min(limits.reconnectSpreadMaxMs, periodMs);
    if (this.isActive) this.#offsetMs = this.#periodMs * this.#clock.random();
  }

  /** The pause after so many failed attempts. Every route is tried without one, so a move to another server is quick. */
  pauseMs(failures: number, routes: number): number {
    return failures > 0 && failures % routes === 0 ? this.untilTurnMs() : 0;
  }

  /** 0 in a small fleet. */
  untilTurnMs(): number {
    return this.isActive ? this.#periodMs - ((this.#clock.now() + this.#offsetMs) % this.#periodMs) : 0;
  }
}

/** Spaces out connections that keep breaking soon after they were made. */
export class ReconnectSchedule {
  readonly #spacingMaxMs: number;
  #shortLived = 0;

  constructor(keepaliveMs = 0) {
    this.#spacingMaxMs = Math.max(limits.connectWaitMaxMs, 2 * keepaliveMs);
  }

  /** A connection that has carried part of a load was worth its cost. */
  progressed(): void {
    this.#shortLived = 0;
  }

  /** Records a lost connection, and returns the wait before the next. */
  lost(livedMs: number): number {
    this.#shortLived = livedMs < Math.min(limits.shortLivedMs, this.#spacingMaxMs) ? this.#shortLived + 1 : 0;
    if (this.#shortLived <= limits.repeatsMax) return 0;
    return Math.max(0, backoffMs(this.#shortLived, limits.connectWaitMinMs, this.#spacingMaxMs) - livedMs);
  }
}
