/**
 * Tracks this controller's own loss of NATS. While it is disconnected, the silence of other members says nothing about
 * them, so a brief restart of NATS should not cause an election.
 */
import type { Clock } from '../../member/clock.js';
import { type OutageFacts, outageAllowanceMs } from '../../member/silence-allowance.js';

/** Connections of a controller to NATS. */
export const connectionNames = ['control', 'bulk', 'service'] as const;
export type ConnectionName = (typeof connectionNames)[number];

/** The other members need up to this time to come back after this one. */
const recentMs = 2_000;

export class NatsOutage {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #lost = new Set<ConnectionName>();
  #beganAtMs = 0;
  #controlLostAtMs = 0;
  #restoredAtMs = Number.NEGATIVE_INFINITY;
  #routers = 0;

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  lost(name: ConnectionName, routersOnline: number): void {
    const nowMs = this.#clock.monotonicMs();
    if (this.#lost.size === 0) this.#beganAtMs = nowMs;
    if (name === 'control') {
      this.#controlLostAtMs = nowMs;
      this.#routers = routersOnline;
    }
    this.#lost.add(name);
  }

  /** Returns the duration of the outage if this was the last connection that was down. */
  restored(name: ConnectionName): number | undefined {
    const nowMs = this.#clock.monotonicMs();
    if (name !== 'bulk' && this.#lost.has('control')) this.#restoredAtMs = nowMs;
    return this.#lost.delete(name) && this.#lost.size === 0 ? Math.round(nowMs - this.#beganAtMs) : undefined;
  }

  /** When `control` was lost, if it is still down, or has only just come back. */
  get cutOffAtMs(): number | undefined {
    const isRecent = this.#lost.has('control') || this.#clock.monotonicMs() - this.#restoredAtMs < recentMs;
    return isRecent ? this.#controlLostAtMs : undefined;
  }

  get facts(): OutageFacts {
    return {
      isControlLost: this.#lost.has('control'),
      isServiceLost: this.#lost.has('service'),
      lastedMs: this.#restoredAtMs - this.#controlLostAtMs,
      sinceMs: this.#clock.monotonicMs() - this.#restoredAtMs,
      routers: this.#routers,
    };
  }

  get graceMs(): number {
    return outageAllowanceMs(this.facts);
  }
}
