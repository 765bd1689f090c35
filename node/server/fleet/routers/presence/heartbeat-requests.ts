/** Decides which routers are asked for a heartbeat: those of the census, and those that a caller waits for. Pure. */

import { type Liveness, overdueHeartbeats } from './liveness.js';
import type { Seen } from './router-record.js';

interface RequestParts {
  readonly routers: ReadonlyMap<string, Seen>;
  readonly liveness: Liveness;
  readonly heartbeatMs: number;
  mayBeOnline(router: string): boolean;
}

export class HeartbeatRequests {
  readonly #parts: RequestParts;

  constructor(parts: RequestParts) {
    this.#parts = parts;
  }

  /** Holds a router with a long interval to the usual one until it answers. `sent`: the caller has sent the request. */
  ask(router: string, request: 'sent' | 'due'): void {
    const seen = this.#parts.routers.get(router);
    if (seen?.keepaliveMs === undefined) return;
    if (request === 'sent') seen.probe.expect(this.#parts.liveness.listenedMs);
    else seen.probe.ask(this.#parts.liveness.listenedMs);
  }

  /**
   * Has these routers asked for a heartbeat, unless they are online.
   * @param hasGap whether this member may have missed messages. Routers with the usual interval then speak first.
   */
  findOut(routers: Iterable<string>, hasGap: boolean): void {
    const { census, listenedMs } = this.#parts.liveness;
    for (const id of routers) {
      const seen = this.#parts.routers.get(id);
      const isQuiet = seen === undefined || seen.keepaliveMs !== undefined;
      const waitMs =
        seen?.keepaliveMs === undefined && (hasGap || this.#parts.mayBeOnline(id))
          ? this.#parts.heartbeatMs * overdueHeartbeats
          : 0;
      if (seen?.online ? hasGap && isQuiet : !seen?.refused) census.add(id, listenedMs + waitMs, hasGap && isQuiet);
    }
  }

  /** False while a router that this member may have missed has not had the time to speak. */
  get isSettled(): boolean {
    const isAwaited = (seen: Seen): boolean => seen.recalled && this.#parts.liveness.presenceOf(seen) === 'unheard';
    return this.#parts.liveness.census.isComplete && !this.#parts.routers.values().some(isAwaited);
  }

  /** The routers that the caller must now ask for a heartbeat. */
  *takeDueProbes(): Generator<string> {
    yield* this.#parts.liveness.census.takeDue(this.#parts.liveness.listenedMs);
    for (const seen of this.#parts.routers.values())
      if (
        seen.probe.takeDue(this.#parts.liveness.listenedMs, this.#parts.heartbeatMs) &&
        this.#parts.mayBeOnline(seen.id)
      )
        yield seen.id;
  }
}
