/** Spaces out the attempts of a router during a long outage, because each of them costs traffic. Pure. */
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
export function backoffMs(usualMs: number, { lastedMs, isRefused, keepaliveMs }: Outage): number {
  const refusedMs = Math.min(refusedWaitMaxMs, refusedIntervals * Math.max(keepaliveMs, limits.connectWaitMaxMs));
  const longestMs = isRefused ? refusedMs : keepaliveMs;
  return Math.max(usualMs, Math.min(longestMs, lastedMs * outageShare));
}
