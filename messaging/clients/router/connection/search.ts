/** Looks for the router's cluster on its other NATS servers, while its hellos lead to no session. */
import type { NatsConnection } from '../../../nats/connection.js';
import type { RouterClock } from '../clock.js';
import { SearchSchedule } from './backoff.js';
import type { Route } from './servers.js';
import { askOver, type Contact, isWorthMoving, type TrialOptions } from './trials.js';

export interface SearchOptions extends TrialOptions {
  readonly clock: RouterClock;
  readonly keepaliveMs?: number | undefined;
  /** Who answers over the router's own connection. */
  readonly here: () => Promise<Contact>;
  /** The id of the server of that connection. */
  readonly serverId: () => string | undefined;
}

interface Visit {
  readonly route: Route;
  readonly connection: NatsConnection;
}

/** Limits the connections that a router keeps to foreign clusters. */
const visitsMax = 3;

export class Search {
  readonly #options: SearchOptions;
  readonly #schedule: SearchSchedule;
  /**
   * Connections to servers on which a foreign cluster answers. That cluster can adopt the router only while it hears
   * from it, and searches are too rare for that.
   */
  readonly #visits: Visit[] = [];
  #isRunning = false;
  #endings = 0;

  constructor(options: SearchOptions) {
    this.#options = options;
    this.#schedule = new SearchSchedule(options.keepaliveMs);
  }

  /** Call this when the router has contact, or is closed. */
  end(): void {
    this.#schedule.accepted();
    this.#endings += 1;
    if (this.#visits.length > 0) for (const visit of this.#visits.splice(0)) leave(visit);
  }

  /** Call this after a hello that has led to no session. Resolves to the route to which the router should move, if any. */
  async afterHello(hello: object, routes: () => readonly Route[], timeoutMs: number): Promise<Route | undefined> {
    if (this.#isRunning) return undefined;
    this.#isRunning = true;
    const earlier = this.#visits.splice(0);
    const endings = this.#endings;
    try {
      const isDue = this.#schedule.failed(this.#options.clock.now());
      for (const route of isDue ? routes() : earlier.map((visit) => visit.route)) {
        // A search opens a new connection, because the address may lead to another server by now.
        const kept = isDue ? undefined : earlier.shift()?.connection;
        const connection = kept ?? (await this.#options.open(route, timeoutMs).catch(() => null));
        const there = connection === null ? 'unreachable' : await askOver(connection, this.#options, timeoutMs, hello);
        const here = await this.#options.here();
        const isOver = here === 'own' || endings !== this.#endings;
        const isElsewhere = there === 'foreign' && connection?.info?.server_id !== this.#options.serverId();
        if (connection !== null && !isOver && isElsewhere && this.#visits.length < visitsMax)
          this.#visits.push({ route, connection });
        else if (connection !== null) leave({ route, connection });
        if (isOver) return undefined;
        if (isWorthMoving(here, there)) return route;
      }
      return undefined;
    } finally {
      for (const visit of earlier) leave(visit);
      this.#isRunning = false;
    }
  }
}

function leave({ connection }: Visit): void {
  connection.close().catch(() => {});
}
