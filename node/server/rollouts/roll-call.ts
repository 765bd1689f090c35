/**
 * A router with a long keepalive interval may have died minutes ago. It must answer, or be found offline, before it gets
 * a change. Afterwards, nobody could tell whether the change has killed it.
 */

import type { Clock } from '../../member/clock.js';
import type { RouterReports } from '../routers/index.js';

export class RollCall {
  #key = '';
  /** The time of each router's last message before it was called. */
  readonly #heardBefore = new Map<string, number>();

  /**
   * Asks the routers that have yet to answer, and returns whether there are none.
   * @param key identifies the step; answers for another step do not count
   */
  isComplete(key: string, routers: Iterable<string>, reports: Pick<RouterReports, 'progress' | 'presence'>): boolean {
    if (key !== this.#key) this.#heardBefore.clear();
    this.#key = key;
    const ids = new Set(routers);
    const called = [...reports.progress((id) => ids.has(id))].filter(
      ({ keepaliveMs, presence }) => keepaliveMs !== undefined && presence !== 'offline',
    );
    for (const { id, heardAt } of called) if (!this.#heardBefore.has(id)) this.#heardBefore.set(id, heardAt);
    const silent = called.filter(({ id, heardAt }) => this.#heardBefore.get(id) === heardAt);
    for (const { id } of silent) reports.presence.ask(id, 'due');
    return silent.length === 0;
  }
}

/** The call of a sample ends when no router has answered for this long. That leaves time for a second request. */
const quietMs = 2_000;
const sampleWaitMaxMs = 5_000;
const lookEveryMs = 10;

/**
 * Asks routers that count as online for a heartbeat, and returns those that do not answer. They have died too recently for
 * their silence to show. A router of a release that cannot be asked is never among them.
 */
export async function absentAmong(
  routers: readonly string[],
  reports: Pick<RouterReports, 'progress' | 'prompt' | 'answersPrompts'>,
  clock: Pick<Clock, 'after' | 'monotonicMs'>,
): Promise<ReadonlySet<string>> {
  const askable = new Set(routers.filter((id) => reports.answersPrompts(id)));
  const online = [...reports.progress((id) => askable.has(id))].filter(({ presence }) => presence === 'online');
  const awaited = new Map(online.map(({ id, heardAt }) => [id, heardAt]));
  const beganAtMs = clock.monotonicMs();
  let answeredAtMs = beganAtMs;
  while (awaited.size > 0 && clock.monotonicMs() < Math.min(answeredAtMs + quietMs, beganAtMs + sampleWaitMaxMs)) {
    reports.prompt([...awaited.keys()], 'heartbeat');
    await new Promise<void>((resolve) => clock.after(lookEveryMs, resolve));
    for (const { id, heardAt } of reports.progress((each) => awaited.has(each))) {
      if (heardAt === awaited.get(id)) continue;
      awaited.delete(id);
      answeredAtMs = clock.monotonicMs();
    }
  }
  return new Set(awaited.keys());
}
