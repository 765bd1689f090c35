/** What the checks of a router's connection have shown about its link, and the time limits that follow from that. */
import type { ConnectionOptions } from '../../../nats/options.js';
import type { Heartbeat } from '../../../wire/schemas/router.js';
import type { RouterClock } from '../clock.js';
import { routerLimits as limits } from '../limits.js';

/** TCP, the server's greeting, TLS and the login take about half this many round trips, and so do two retransmissions. */
const roundTripsMax = 12;
/** On a slow link, one lost packet can exhaust the time of a trial connection. */
const slowAttempts = 3;

export class LinkQuality {
  readonly #clock: Pick<RouterClock, 'now'>;
  readonly #onCongested: () => void;
  /** The last round trips. The fastest counts, because a busy server does not make a link slow. */
  #roundTripsMs: readonly number[] = [0];
  #congestedAtMs = Number.NEGATIVE_INFINITY;

  /** @param onCongested called when the state becomes `congested` */
  constructor(clock: Pick<RouterClock, 'now'>, onCongested: () => void) {
    this.#clock = clock;
    this.#onCongested = onCongested;
  }

  readonly forWatchdog: Required<NonNullable<ConnectionOptions['slowLink']>> = {
    receivingMaxMs: limits.lateAnswerMaxMs,
    lossDelayMs: () => this.#lossDelayMs,
    onRoundTrip: (tookMs) => {
      this.#roundTripsMs = [...this.#roundTripsMs.slice(-2), tookMs];
    },
    onCongested: () => {
      const isNews = this.state !== 'congested';
      this.#congestedAtMs = this.#clock.now();
      if (isNews) this.#onCongested();
    },
  };

  /** Call this with the first round trip of each connection. */
  connected(roundTripMs: number): void {
    this.#roundTripsMs = [roundTripMs];
  }

  get state(): Heartbeat['link'] {
    if (this.#clock.now() - this.#congestedAtMs < limits.congestedForMs) return 'congested';
    return this.#lossDelayMs > limits.provenEveryMs ? 'slow' : undefined;
  }

  /** Tries a new connection with as much time and as many attempts as the link needs. */
  async succeeds(attempt: (timeoutMs: number) => Promise<boolean>): Promise<boolean> {
    const untilMs = this.#clock.now() + limits.congestedProbeMaxMs;
    for (let failures = 0; failures < (this.state === undefined ? 1 : slowAttempts);) {
      const beganAtMs = this.#clock.now();
      const neededMs = this.state === 'congested' ? Infinity : Math.max(limits.probeTimeoutMs, this.#lossDelayMs);
      if (await attempt(Math.min(limits.slowConnectTimeoutMs, neededMs))) return true;
      // An attempt that was crowded out by the router's own transfers proves nothing.
      if (this.#congestedAtMs <= beganAtMs || this.#clock.now() > untilMs) failures += 1;
    }
    return false;
  }

  get #lossDelayMs(): number {
    return roundTripsMax * Math.min(...this.#roundTripsMs);
  }
}
