/**
 * Remembers which routers of a stage wait for their windows. Such a stage can last for days, during which routers go offline,
 * restart or become unhealthy for reasons unrelated to the change.
 */

import type { RouterVerdict } from './command-changes.js';

export interface Sighting {
  readonly verdict: RouterVerdict;
  readonly isOnline: boolean;
  /** When its window opens by the leader's clock. Undefined if it is open. */
  readonly opensAt: number | undefined;
  /** Whether the router has had enough time to report that it is waiting. */
  readonly isLate: boolean;
}

export class WindowWaits {
  readonly #lastAtMs = new Map<string, number>();
  readonly #waiting = new Set<string>();
  /** The programs that were unhealthy while their router waited. */
  readonly #ill = new Set<string>();
  readonly #baked = new Set<string>();
  #hasOpened = false;

  /**
   * Decides whether a router is waiting for its window. It is waiting if it reports so, or if it is silent while its window is
   * closed. A router that goes offline while its window is open is not waiting, whatever it last reported, because the change
   * may have crashed it.
   */
  verdictOn(router: string, { verdict, isOnline, opensAt, isLate }: Sighting, nowMs: number): RouterVerdict {
    const isOpen = verdict.state === 'pending' || verdict.state === 'waiting';
    const isSilent = isOpen && opensAt !== undefined && (!isOnline || isLate || this.#waiting.has(router));
    if (!isSilent && !(isOnline && verdict.state === 'waiting')) {
      if (this.#waiting.delete(router) && isOnline) this.#hasOpened = true;
      return verdict.state === 'waiting' ? { state: 'pending' } : verdict;
    }
    this.#waiting.add(router);
    this.#lastAtMs.set(router, nowMs);
    return verdict.state === 'waiting' ? verdict : { state: 'waiting', until: opensAt ?? null, types: [] };
  }

  /** The time at which the router was last seen to wait. */
  waitedAtMs(router: string): number {
    return this.#lastAtMs.get(router) ?? -Infinity;
  }

  /**
   * Whether the router has completed its bake time while the stage waited. This is remembered, because the router's report does
   * not show it right after a restart.
   */
  hasBaked(router: string, isBakedNow: boolean): boolean {
    if (isBakedNow) this.#baked.add(router);
    return this.#baked.has(router);
  }

  /** Whether a router has stopped waiting since the last call, and needs its own bake time. */
  takeWindowOpened(): boolean {
    const hasOpened = this.#hasOpened;
    this.#hasOpened = false;
    return hasOpened;
  }

  /** Whether the program was already unhealthy before its router took the change. */
  wasIllBefore(program: string, verdict: RouterVerdict, isHealthy: boolean | undefined): boolean {
    if (verdict.state === 'waiting' && isHealthy) this.#ill.delete(program);
    // An unhealthy program does not wait for the window, so only its `unverified` rejection shows that it was unhealthy before.
    const isUnverified = verdict.state === 'rejected' && verdict.rejection.unverified === true;
    if (isHealthy === false && (verdict.state === 'waiting' || isUnverified)) this.#ill.add(program);
    return this.#ill.has(program);
  }
}
