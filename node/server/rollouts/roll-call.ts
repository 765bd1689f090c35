/**
 * A router with a long keepalive interval may have died minutes ago. It must answer, or be found offline, before it gets
 * a change. Afterwards, nobody could tell whether the change has killed it.
 */

import type { RouterReports } from '../routers/index.js';

export class RollCall {
  #key = '';
  /** The time of each router's last message before it was called. */
  readonly #heardBefore = new Map<string, number>();

  /**
   * Asks the routers that have yet to answer, and returns whether there are none.
   * @param key identifies the step; answers for another step do not count
   * @param absent routers that have missed an earlier call, whatever their interval
   */
  isComplete(
    key: string,
    routers: Iterable<string>,
    reports: Pick<RouterReports, 'progress' | 'presence'>,
    absent: Pick<ReadonlySet<string>, 'has'> = new Set(),
  ): boolean {
    if (key !== this.#key) this.#heardBefore.clear();
    this.#key = key;
    const ids = new Set(routers);
    const called = [...reports.progress((id) => ids.has(id))].filter(
      ({ id, keepaliveMs, presence }) => (keepaliveMs !== undefined || absent.has(id)) && presence !== 'offline',
    );
    for (const { id, heardAt } of called) if (!this.#heardBefore.has(id)) this.#heardBefore.set(id, heardAt);
    const silent = called.filter(({ id, heardAt }) => this.#heardBefore.get(id) === heardAt);
    for (const { id } of silent) reports.presence.ask(id, 'due');
    return silent.length === 0;
  }
}
