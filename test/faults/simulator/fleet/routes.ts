/** The routes between the servers of a bus. As in NATS, a message crosses one route at most. */

/** NATS forgets the subscriptions behind a `closed` route, but keeps sending to those behind a `stalled` one. */
export type RouteFault = 'closed' | 'stalled';

export class Routes {
  /** The `HOST:PORT` of each server. Empty if the bus is a single server. */
  servers: readonly string[] = [];
  readonly #faults = new Map<string, RouteFault>();

  lose(one: string, other: string, fault: RouteFault): void {
    this.#faults.set(`${one} ${other}`, fault).set(`${other} ${one}`, fault);
  }

  mend(): void {
    this.#faults.clear();
  }

  faultBetween(one: string, other: string): RouteFault | undefined {
    return this.#faults.size === 0 ? undefined : this.#faults.get(`${one} ${other}`);
  }
}
