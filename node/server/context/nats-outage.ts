/**
 * Tracks this controller's own loss of NATS. While it is disconnected, the silence of other members says nothing about
 * them, so a brief restart of NATS should not cause an election.
 */
import type { Clock } from '../../member/clock.js';

/** Connections of a controller to NATS. */
export const connectionNames = ['control', 'bulk', 'service'] as const;
export type ConnectionName = (typeof connectionNames)[number];

/** A leader that has been without NATS for longer than this steps down. */
const outageGraceMs = 5_000;
/** Time within which the other members reconnect, and within which a busy NATS server passes on a heartbeat. */
const briefGraceMs = 1_000;
/** A NATS server is busy for up to this time with each router that returns. */
const busyMsPerRouter = 3;

interface OutageFacts {
  readonly lost: ReadonlySet<ConnectionName>;
  /** The duration of the last loss of `control`, until it or `service` came back, and the time since then. */
  readonly lastedMs: number;
  readonly sinceMs: number;
  /** Number of routers that were online before that loss. */
  readonly routers: number;
}

/** The silence that the outage excuses. It is 0 for a controller that has kept its connection for heartbeats. */
function graceMsOf({ lost, lastedMs, sinceMs, routers }: OutageFacts): number {
  if (lost.has('control') && lost.has('service')) return outageGraceMs;
  // A quick move to another server excuses little, because the leader may have failed together with the first one.
  if (sinceMs < Math.min(briefGraceMs, 4 * lastedMs)) return outageGraceMs;
  // A leader that clients can reach must not keep them from its successor for long.
  return lost.has('control') || sinceMs < routers * busyMsPerRouter ? briefGraceMs : 0;
}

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
    if (name === 'control') [this.#controlLostAtMs, this.#routers] = [nowMs, routersOnline];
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
    const isRecent = this.#lost.has('control') || this.#clock.monotonicMs() - this.#restoredAtMs < 2 * briefGraceMs;
    return isRecent ? this.#controlLostAtMs : undefined;
  }

  get graceMs(): number {
    const lastedMs = this.#restoredAtMs - this.#controlLostAtMs;
    const sinceMs = this.#clock.monotonicMs() - this.#restoredAtMs;
    return graceMsOf({ lost: this.#lost, lastedMs, sinceMs, routers: this.#routers });
  }
}
