/**
 * Looks for the leader on the router's other NATS servers while controllers answer through its own, but the leader does not.
 * That happens if the route between two servers is lost. The router keeps its session meanwhile.
 */

import type { Trial } from '../../../nats/search/trials.js';
import type { RouterClock } from '../clock.js';
import { type FleetSpread, SearchSchedule } from './backoff.js';
import type { LeaderContact } from './leader-trial.js';

export interface LeaderSearchOptions {
  readonly clock: Pick<RouterClock, 'now' | 'after'>;
  readonly keepaliveMs?: number | undefined;
  readonly spread: Pick<FleetSpread, 'untilTurnMs'>;
  readonly search: (isDone: (trial: Trial, isKnown: boolean) => Promise<boolean>) => Promise<void>;
  /** Asks over the router's own connection. */
  readonly here: () => Promise<LeaderContact>;
  /** Asks over a trial connection. */
  readonly there: (trial: Trial) => Promise<LeaderContact>;
  /** Called once in each outage. */
  readonly onLeaderless: () => void;
  readonly move: (trial: Trial, leader: string) => void;
}

/** An ordinary election ends within this time, and so causes no trial connections. */
const electionMaxMs = 10_000;
/** One heartbeat may be lost in an election. */
const unansweredHeartbeatsMin = 2;

/** The part of an outage that one connection sees. */
interface Outage {
  readonly schedule: SearchSchedule;
  isSearching: boolean;
}

export class LeaderSearch {
  readonly #options: LeaderSearchOptions;
  #unansweredHeartbeats = 0;
  #outage: Outage | undefined;
  #isReported = false;
  #cancelWait: () => void = () => {};

  constructor(options: LeaderSearchOptions) {
    this.#options = options;
  }

  /** Call this for each message from the leader. */
  leaderHeard(): void {
    this.#isReported = false;
    this.end();
  }

  /** Call this when the connection ends. The outage may go on, and is not reported again. */
  end(): void {
    this.#unansweredHeartbeats = 0;
    if (this.#outage !== undefined) this.#cancelWait();
    this.#outage = undefined;
  }

  /** Call this for each heartbeat that asks the leader for an answer. */
  askedLeader(): void {
    this.#unansweredHeartbeats += 1;
  }

  /** @param isDoubtful whether the hello was not answered, or by a controller without a leader */
  afterHello(isDoubtful: boolean): void {
    if (!isDoubtful && this.#unansweredHeartbeats < unansweredHeartbeatsMin) return;
    const { clock, keepaliveMs, spread } = this.#options;
    const isFirst = this.#outage === undefined;
    this.#outage ??= { schedule: new SearchSchedule(keepaliveMs), isSearching: false };
    const outage = this.#outage;
    if (outage.isSearching || !(outage.schedule.failed(clock.now()) || isFirst)) return;
    outage.isSearching = true;
    const done = (): void => {
      outage.isSearching = false;
    };
    const waitMs = (isFirst ? electionMaxMs : 0) + spread.untilTurnMs();
    this.#cancelWait = clock.after(waitMs, () => void this.#search(outage).then(done, done));
  }

  async #search(outage: Outage): Promise<void> {
    const { here, there, search, onLeaderless, move } = this.#options;
    const isLeaderless = async (): Promise<boolean> => {
      const contact = await here();
      if (outage === this.#outage && typeof contact === 'object') this.leaderHeard();
      return outage === this.#outage && contact === 'none';
    };
    if (!(await isLeaderless())) return;
    if (!this.#isReported) onLeaderless();
    this.#isReported = true;
    await search(async (trial, isKnown) => {
      const contact = isKnown ? 'none' : await there(trial);
      if (outage !== this.#outage) return true;
      if (typeof contact !== 'object') return false;
      // The leader may have been elected just now, and answer through every server.
      if (!(await isLeaderless())) return true;
      this.leaderHeard();
      move(trial, contact.leader);
      return true;
    });
  }
}
