/** Decides what a router sends when a heartbeat is due: all of it, a keepalive, or nothing. Pure. */
import { protocolVersion } from '../../protocol.js';
import type { Heartbeat, Keepalive } from '../../schemas/router.js';
import { routerLimits as limits } from '../limits.js';
import type { Session } from '../sync/turn.js';

export type Outgoing = { readonly heartbeat: Heartbeat } | { readonly keepalive: Keepalive };

export class HeartbeatFilter {
  #serial = 0;
  /** The last heartbeat that was sent, if a keepalive may stand for it. */
  #last: { readonly text: string; readonly atMs: number; readonly position: Heartbeat['position'] } | undefined;
  #sentAtMs = Number.NEGATIVE_INFINITY;

  /** Makes the next heartbeat go out in full. */
  reset(): void {
    this.#last = undefined;
  }

  /** The position in the heartbeat with this serial number, if that is the last one. */
  positionOf(serial: number): Heartbeat['position'] {
    return serial === this.#serial ? (this.#last?.position ?? null) : null;
  }

  pass(
    heartbeat: Heartbeat,
    { heartbeatMs, keepaliveMs }: Pick<Session, 'heartbeatMs' | 'keepaliveMs'>,
    nowMs: number,
  ): Outgoing | null {
    if (keepaliveMs === undefined) return { heartbeat };
    // `reachIndex` advances with the changes of other routers, and is no news to the controllers.
    const { quiet, reachIndex: _, report, sum, ...state } = heartbeat;
    const text = JSON.stringify(state);
    const last = this.#last?.text === text && report === undefined && sum === undefined ? this.#last : undefined;
    if (last !== undefined && nowMs - this.#sentAtMs < keepaliveMs - heartbeatMs) return null;
    this.#sentAtMs = nowMs;
    if (last !== undefined && nowMs - last.atMs < limits.fullHeartbeatEveryMs)
      return { keepalive: { v: protocolVersion, incarnation: state.incarnation, serial: this.#serial, quiet } };
    this.#serial += 1;
    this.#last = { text, atMs: nowMs, position: state.position };
    return { heartbeat: { ...heartbeat, serial: this.#serial, keepaliveMs } };
  }
}
