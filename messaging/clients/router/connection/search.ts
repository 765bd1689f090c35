import { hangUp, type Trial } from '../../../nats/search/trials.js';
import type { RouterClock } from '../clock.js';
import { SearchSchedule } from './backoff.js';
import type { Dialer } from './dialer.js';
import { askOver, type Contact, isWorthMoving, type TrialOptions } from './trials.js';

export interface SearchOptions extends TrialOptions {
  readonly clock: RouterClock;
  readonly keepaliveMs?: number | undefined;
  /** Who answers over the router's own connection. */
  readonly here: () => Promise<Contact>;
  readonly dialer: Pick<Dialer, 'isUp' | 'quality' | 'trialTimeoutMs' | 'search' | 'adopt'>;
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
  readonly #visits: Trial[] = [];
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
    if (this.#visits.length > 0) for (const visit of this.#visits.splice(0)) hangUp(visit.connection);
  }

  /** Call this after a hello that has led to no session. Moves to another server if the router's cluster is only there. */
  async afterHello(hello: object): Promise<void> {
    const { dialer, clock } = this.#options;
    if (this.#isRunning || !dialer.isUp || dialer.quality.state === 'congested') return;
    this.#isRunning = true;
    const earlier = new Set(this.#visits.splice(0));
    const endings = this.#endings;
    const asked = new Set<string | undefined>();
    const isDone = async (trial: Trial, isKnown: boolean): Promise<boolean> => {
      if (asked.has(trial.connection.info?.server_id)) return false;
      asked.add(trial.connection.info?.server_id);
      const there = await askOver(trial.connection, this.#options, dialer.trialTimeoutMs, hello);
      const here = await this.#options.here();
      if (here === 'own' || endings !== this.#endings) return true;
      if (isWorthMoving(here, there)) dialer.adopt(trial);
      else if (there === 'foreign' && !isKnown && this.#visits.length < visitsMax) {
        trial.keep();
        this.#visits.push(trial);
      }
      return isWorthMoving(here, there);
    };
    try {
      // A search opens new connections, because an address may lead to another server by now.
      if (this.#schedule.failed(clock.now())) await dialer.search(isDone, true);
      else for (const visit of earlier) if (await isDone({ ...visit, keep: () => earlier.delete(visit) }, false)) break;
    } finally {
      for (const { connection } of earlier) hangUp(connection);
      this.#isRunning = false;
    }
  }
}
