/** Times the round trips that check a router's connection, so that each shares a packet with a heartbeat. */
import type { RouterClock } from '../clock.js';
import { routerLimits as limits } from '../limits.js';

/** Allows for the jitter of heartbeats. */
const margin = 1.2;

export class CheckSchedule {
  readonly #clock: Pick<RouterClock, 'now' | 'after'>;
  #intervalMs: number;
  #pause: { readonly sinceMs: number; readonly end: () => void; readonly cancel: () => void } | undefined;
  #isClosed = false;

  constructor(clock: Pick<RouterClock, 'now' | 'after'>, intervalMs = 0) {
    this.#clock = clock;
    this.#intervalMs = Math.max(limits.provenEveryMs, intervalMs);
  }

  /** Resolves when the next check is due. */
  pause(): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.checkNow();
    if (this.#isClosed) return promise;
    const cancel = this.#clock.after(this.#intervalMs * margin, resolve);
    this.#pause = { sinceMs: this.#clock.now(), end: resolve, cancel };
    return promise;
  }

  /** Call this just before a heartbeat or keepalive is published, with the interval of these messages. */
  sending(intervalMs: number): void {
    this.#intervalMs = Math.max(limits.provenEveryMs, intervalMs);
    if (this.#clock.now() - (this.#pause?.sinceMs ?? 0) >= limits.provenEveryMs / 2) this.checkNow();
  }

  checkNow(): void {
    this.#pause?.cancel();
    this.#pause?.end();
    this.#pause = undefined;
  }

  close(): void {
    this.#isClosed = true;
    this.#pause?.cancel();
  }
}
