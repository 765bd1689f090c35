/** Remembers the last heartbeat of each router, for which its keepalives stand. Pure. */

import { boundedCache } from '../../../../../messaging/util/caches.js';
import type { Heartbeat, Keepalive } from '../../../../../messaging/wire/schemas/router.js';
import { serviceLimits as limits } from '../limits.js';
import { withShortReasons } from './router-record.js';

export class Keepalives {
  readonly #last = boundedCache<string, Heartbeat>(limits.routersMax);

  remember(heartbeat: Heartbeat): void {
    if (heartbeat.serial === undefined) return this.forget(heartbeat.router);
    // A hash answers one request, and must not be taken for the answer to a later one.
    const { report: _report, sum: _sum, applied, ...state } = heartbeat;
    this.#last.set(heartbeat.router, { ...state, applied: applied && withShortReasons(applied) });
  }

  forget(router: string): void {
    this.#last.delete(router);
  }

  /** Undefined if this controller has missed that heartbeat. */
  heartbeatOf(router: string, { incarnation, serial }: Keepalive): Heartbeat | undefined {
    const last = this.#last.get(router);
    return last?.serial === serial && last.incarnation === incarnation ? last : undefined;
  }
}
