/**
 * Remembers which routers of a stage wait for their windows. A stage can then last for days, in which shops close, and routers
 * restart or fall ill for reasons of their own.
 */

import type { RouterVerdict } from './command-changes.js';

export interface Sighting {
  readonly verdict: RouterVerdict;
  readonly isOnline: boolean;
  /** When its window opens by the leader's clock. Undefined if it is open. */
  readonly opensAt: number | undefined;
  /** Whether the router has had its time to say that it waits. */
  readonly isLate: boolean;
}

export class WindowWaits {
  readonly #lastAtMs = new Map<string, number>();
  readonly #waiting = new Set<string>();
  /** The programs that were ill while their router waited. */
  readonly #ill = new Set<string>();
  readonly #baked = new Set<string>();
  #hasOpened = false;

  /**
   * A router waits if it says so. While its window is closed, silence means the same. A router that falls silent in its window may
   * have died of the change, whatever it said last.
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

  /** Whether the router has had its bake time while the stage waited. After a restart, its report does not show that at once. */
  hasBaked(router: string, isSeenSo: boolean): boolean {
    if (isSeenSo) this.#baked.add(router);
    return this.#baked.has(router);
  }

  /** Whether a router has stopped waiting since the last call, and needs its own bake time. */
  takeOpening(): boolean {
    const hasOpened = this.#hasOpened;
    this.#hasOpened = false;
    return hasOpened;
  }

  /** Whether a program's illness began before its router took the change. */
  wasIllBefore(program: string, verdict: RouterVerdict, isHealthy: boolean | undefined): boolean {
    if (verdict.state === 'waiting' && isHealthy) this.#ill.delete(program);
    // An ill program does not wait, and only its rejection shows that it was ill before.
    const isUnverified = verdict.state === 'rejected' && verdict.rejection.unverified === true;
    if (isHealthy === false && (verdict.state === 'waiting' || isUnverified)) this.#ill.add(program);
    return this.#ill.has(program);
  }
}
