/**
 * Finds the routers that have died too recently for their silence to show. They must answer, or be found offline, before a
 * change. Afterwards, nobody could tell whether the change has killed them.
 */
import type { Clock } from '../../../member/clock.js';
import type { RouterReports } from '../routers/index.js';
import type { Watched } from './cut-off.js';

type Reports = Pick<RouterReports, 'progress' | 'prompt' | 'answersPrompts'> & {
  readonly presence: { readonly requests: Pick<RouterReports['presence']['requests'], 'ask'> };
};
type Timers = Pick<Clock, 'after' | 'monotonicMs'>;

/** A call ends when no router has answered for this long. That leaves time for a second request. */
const quietMs = 2_000;
const waitMaxMs = 5_000;
const lookEveryMs = 10;

/** Belongs to one rollout on one leader. */
export class RollCall {
  /** The time of each absent router's last message. */
  readonly #absent = new Map<string, number>();
  #key = '';
  /** The time of each router's last message before it was called. */
  #heardBefore = new Map<string, number>();

  /**
   * Asks those routers of a step that have a long interval or are absent, and returns whether all have answered.
   * @param key identifies the step; answers for another step do not count
   */
  isComplete(key: string, routers: Iterable<string>, reports: Reports): boolean {
    if (key !== this.#key) this.#heardBefore.clear();
    this.#key = key;
    const ids = new Set(routers);
    const called = [...reports.progress(ids)].filter(
      ({ id, keepaliveMs, presence }) => (keepaliveMs !== undefined || this.#absent.has(id)) && presence !== 'offline',
    );
    for (const { id, heardAt } of called) if (!this.#heardBefore.has(id)) this.#heardBefore.set(id, heardAt);
    const silent = called.filter(({ id, heardAt }) => this.#heardBefore.get(id) === heardAt);
    for (const { id } of silent) reports.presence.requests.ask(id, 'due');
    return silent.length === 0;
  }

  /**
   * Asks the watched routers for a heartbeat, and drops those that do not answer. One that cannot be asked stays.
   * @param sinceMs routers that were last heard before this time stay too, because the change may have cut them off
   */
  async call(watched: Watched, reports: Reports, clock: Timers, sinceMs = -Infinity): Promise<Watched> {
    if (watched === undefined) return undefined;
    const askable = new Set(watched.routers.filter((id) => reports.answersPrompts(id)));
    const called = [...reports.progress(askable)].filter(
      ({ presence, heardAt }) => presence === 'online' && heardAt >= sinceMs,
    );
    const awaited = new Map(called.map(({ id, heardAt }) => [id, heardAt]));
    this.#key = '';
    this.#heardBefore = new Map(awaited);
    // After a prompt alone, a router with a long interval would have minutes before it counts as offline.
    for (const id of awaited.keys()) reports.presence.requests.ask(id, 'due');
    const beganAtMs = clock.monotonicMs();
    let answeredAtMs = beganAtMs;
    while (awaited.size > 0 && clock.monotonicMs() < Math.min(answeredAtMs + quietMs, beganAtMs + waitMaxMs)) {
      reports.prompt([...awaited.keys()], 'heartbeat');
      await new Promise<void>((resolve) => clock.after(lookEveryMs, resolve));
      if (takeHeard(awaited, reports).length > 0) answeredAtMs = clock.monotonicMs();
    }
    for (const [id, atMs] of awaited) this.#absent.set(id, atMs);
    return { count: watched.count - awaited.size, routers: watched.routers.filter((id) => !awaited.has(id)) };
  }

  /** Counts the answers to the `call` that has just ended for this step too, so that no router is asked twice. */
  countAnswersFor(key: string): void {
    this.#key = key;
  }

  /** Watches those again that were only slow. Returns the same object if there are none. */
  withReturned(watched: Watched, reports: Pick<Reports, 'progress'>): Watched {
    if (watched === undefined || this.#absent.size === 0) return watched;
    const returned = takeHeard(this.#absent, reports).filter((id) => !watched.routers.includes(id));
    return returned.length === 0
      ? watched
      : { count: watched.count + returned.length, routers: [...watched.routers, ...returned] };
  }
}

function takeHeard(awaited: Map<string, number>, reports: Pick<Reports, 'progress'>): readonly string[] {
  const heard = [...reports.progress(new Set(awaited.keys()))].flatMap(({ id, heardAt }) =>
    heardAt === awaited.get(id) ? [] : id,
  );
  for (const id of heard) awaited.delete(id);
  return heard;
}
