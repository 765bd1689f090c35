/**
 * Decides when a router sends an extra heartbeat to report its progress. After a quiet period, it reports at once.
 * While changes keep coming, the pause between reports doubles, so that routers under constant writes send hardly more
 * than their regular heartbeats.
 */

import { backoffMs } from '../../../util/backoff.js';
import type { RouterClock } from '../clock.js';
import { routerLimits as limits } from '../limits.js';

export class ReportPacer {
  readonly #clock: Pick<RouterClock, 'now' | 'random' | 'after'>;
  readonly #send: () => void;
  #hasNews = false;
  #sentAtMs = Number.NEGATIVE_INFINITY;
  #pauseMs = 0;
  #heldUntilMs = Number.NEGATIVE_INFINITY;
  #cancel: (() => void) | null = null;

  constructor(clock: Pick<RouterClock, 'now' | 'random' | 'after'>, send: () => void) {
    this.#clock = clock;
    this.#send = send;
  }

  /** Schedules a heartbeat, because the report differs from the last one that was sent. */
  changed(): void {
    this.#hasNews = true;
    if (this.#cancel !== null) return;
    const quietMs = this.#clock.now() - this.#sentAtMs;
    if (quietMs >= Math.max(this.#pauseMs, limits.appliedQuietMs)) this.#pauseMs = 0;
    this.#sendAfter(Math.max(0, this.#pauseMs - quietMs, this.#heldUntilMs - this.#clock.now()));
  }

  /** Holds the next report back for one to two times `delayMs`, because many routers have received the same change. */
  hold(delayMs: number): void {
    const drawnMs = Math.min(delayMs, limits.appliedPauseMaxMs / 2) * (1 + this.#clock.random());
    this.#heldUntilMs = this.#clock.now() + drawnMs;
  }

  /**
   * Sends unreported progress now, skipping the rest of the pause. Call this when a controller is waiting for the
   * report.
   */
  hurry(): void {
    if (this.#hasNews) this.#sendAfter(0);
  }

  /** Records that a heartbeat has carried the current report. */
  sent(): void {
    this.#hasNews = false;
  }

  close(): void {
    this.#cancel?.();
  }

  #sendAfter(waitMs: number): void {
    this.#cancel?.();
    this.#cancel = this.#clock.after(waitMs + limits.appliedSpreadMs * this.#clock.random(), () => {
      this.#cancel = null;
      this.#sentAtMs = this.#clock.now();
      this.#pauseMs = Math.max(limits.appliedSpreadMs, backoffMs(1, this.#pauseMs, limits.appliedPauseMaxMs));
      if (this.#hasNews) this.#send();
    });
  }
}
