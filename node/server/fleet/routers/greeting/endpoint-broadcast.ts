/**
 * Broadcasts the list of controllers when it has changed. A new leader also broadcasts it once, because the previous
 * leader may have failed to, unless a large fleet has confirmed it. Waking every router delays the NATS server, which
 * could cause the next election.
 */
import { isSamePosition } from '../../../../../messaging/wire/position.js';
import type { EndpointList } from '../../../../../messaging/wire/schemas/router.js';
import type { RouterServiceOptions } from '../contract.js';
import { serviceLimits as limits } from '../limits.js';
import type { Holding } from '../verification/objections.js';

export interface EndpointBroadcastOptions extends Pick<RouterServiceOptions, 'connection' | 'subjects' | 'endpoints'> {
  readonly holdings: () => Iterable<Holding>;
}

export class EndpointBroadcast {
  readonly #options: EndpointBroadcastOptions;
  #sent: string | null = null;

  constructor(options: EndpointBroadcastOptions) {
    this.#options = options;
  }

  send(): void {
    const list = this.#options.endpoints();
    if (list === null) return;
    const text = JSON.stringify(list);
    if (text === this.#sent) return;
    const isRedundant = this.#sent === null && this.#isHeldByLargeFleet(list);
    this.#sent = text;
    if (!isRedundant) this.#options.connection.publish(this.#options.subjects.endpoints(), text);
  }

  /** Call this when another controller leads, or when a broadcast may have been lost. */
  reset(): void {
    this.#sent = null;
  }

  #isHeldByLargeFleet({ position }: EndpointList): boolean {
    const holdings = [...this.#options.holdings()];
    // A router that has reported no list gets one in the answer to its hello.
    const isHeld = holdings.every(({ endpoints }) => endpoints === null || isSamePosition(endpoints, position));
    return isHeld && holdings.length >= limits.largeFleetMin;
  }
}
