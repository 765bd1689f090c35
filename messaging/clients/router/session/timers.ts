/** Runs the timers that the state machine asks for. Retries become rarer during an outage. */

import { slottedDelay } from '../../../util/time-slots.js';
import type { RouterClock } from '../clock.js';
import { outageWaitMs } from '../connection/backoff.js';
import { routerLimits as limits } from '../limits.js';
import type { DiskInput, RouterEffect, RouterInput, RouterState, RouterTimer } from '../sync/router-state.js';

export class Timers {
  readonly #timers = new Map<RouterTimer, () => void>();
  /** When the router last had a session, or connected. */
  #acceptedAtMs: number;
  private readonly clock: RouterClock;
  private readonly keepaliveMs: number;
  private readonly fire: (timer: RouterTimer) => void;

  constructor(clock: RouterClock, keepaliveMs: number, fire: (timer: RouterTimer) => void) {
    this.clock = clock;
    this.keepaliveMs = keepaliveMs;
    this.fire = fire;
    this.#acceptedAtMs = clock.now();
  }

  /** Call it before the state machine takes the input. */
  note(input: RouterInput | DiskInput, { session }: RouterState): void {
    if (session !== null || input.input === 'connected') this.#acceptedAtMs = this.clock.now();
  }

  start({ timer, minMs, maxMs }: RouterEffect & { readonly effect: 'timer' }, { session, hello }: RouterState): void {
    const { clock, keepaliveMs } = this;
    const isRetry = session === null && (timer === 'alert' || (timer === 'hello' && hello.due === 'later'));
    const lastedMs = isRetry ? clock.now() - this.#acceptedAtMs : 0;
    const outage = { lastedMs, isRefused: hello.refusal !== null, keepaliveMs };
    const drawnMs = minMs + (maxMs - minMs) * clock.random() + outageWaitMs(maxMs, outage) - maxMs;
    // Align regular heartbeats to time slots, so that those of many routers arrive together, and servers wake up less
    // often.
    const isSlotted = timer === 'heartbeat' && drawnMs >= limits.slottedHeartbeatMinMs;
    this.#timers.get(timer)?.();
    const cancel = clock.after(isSlotted ? slottedDelay(drawnMs, clock.wallMs()) : drawnMs, () => {
      this.#timers.delete(timer);
      this.fire(timer);
    });
    this.#timers.set(timer, cancel);
  }

  stop(): void {
    for (const cancel of this.#timers.values()) cancel();
    this.#timers.clear();
  }
}
