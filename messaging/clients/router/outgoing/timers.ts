/** Runs the timers that the state machine asks for. Retries become rarer during an outage. */

import { slottedDelay } from '../../../util/time-slots.js';
import { outageWaitMs } from '../connection/backoff.js';
import { routerLimits as limits } from '../limits.js';
import type { DiskInput, RouterEffect, RouterInput, RouterTimer } from '../sync/router-state.js';
import type { ClientParts } from './parts.js';

export class Timers {
  readonly #parts: ClientParts;
  readonly #timers = new Map<RouterTimer, () => void>();
  /** When the router last had a session, or connected. */
  #acceptedAtMs: number;

  constructor(parts: ClientParts) {
    this.#parts = parts;
    this.#acceptedAtMs = this.#parts.clock.now();
  }

  /** Call it before the state machine takes the input. */
  note(input: RouterInput | DiskInput): void {
    if (this.#parts.state().session !== null || input.input === 'connected')
      this.#acceptedAtMs = this.#parts.clock.now();
  }

  start(effect: RouterEffect & { readonly effect: 'timer' }): void {
    this.#startTimer(effect.timer, this.#drawWait(effect));
  }

  stop(): void {
    for (const cancel of this.#timers.values()) cancel();
    this.#timers.clear();
  }

  #drawWait({ timer, minMs, maxMs }: RouterEffect & { readonly effect: 'timer' }): number {
    const { session, hello } = this.#parts.state();
    const isRetry = session === null && (timer === 'alert' || (timer === 'hello' && hello.due === 'later'));
    const outage = {
      lastedMs: isRetry ? this.#parts.clock.now() - this.#acceptedAtMs : 0,
      isRefused: hello.refusal !== null,
      keepaliveMs: this.#parts.wantedKeepaliveMs,
    };
    return minMs + (maxMs - minMs) * this.#parts.clock.random() + outageWaitMs(maxMs, outage) - maxMs;
  }

  #startTimer(name: RouterTimer, drawnMs: number): void {
    // Align regular heartbeats to time slots, so that those of many routers arrive together, and servers wake up less
    // often.
    const isSlotted = name === 'heartbeat' && drawnMs >= limits.slottedHeartbeatMinMs;
    const delayMs = isSlotted ? slottedDelay(drawnMs, this.#parts.clock.wallMs()) : drawnMs;
    this.#timers.get(name)?.();
    this.#timers.set(
      name,
      this.#parts.clock.after(delayMs, () => {
        this.#timers.delete(name);
        this.#parts.dispatch({ input: 'timer', timer: name });
      }),
    );
  }
}
