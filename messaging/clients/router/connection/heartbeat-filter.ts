/** Decides what a router sends when a heartbeat is due: all of it, a keepalive, or nothing. Pure. */
import { protocolVersion } from '../../../wire/protocol.js';
import type { Heartbeat, Keepalive } from '../../../wire/schemas/router.js';
import { routerLimits as limits } from '../limits.js';
import type { Session } from '../sync/turn.js';

export type Outgoing = { readonly heartbeat: Heartbeat } | { readonly keepalive: Keepalive };

const situationsKeptMax = 8;

/** The heartbeat in ever more detail: the situation, then with its counts, with the words of reasons, and all of it. */
function viewsOf(text: string): readonly [string, string, string, string] {
  const reasons = /"reason":"(?:[^"\\]|\\.)*"/g;
  const bare = text.replace(reasons, '');
  const situation = bare.replace(/"attempts":\d+|"counters":\{[^}]*\}/g, '');
  return [situation, bare, text.replace(reasons, (each) => each.replace(/\d+/g, '')), text];
}

function isWorse(before: Heartbeat['applied'], now: Heartbeat['applied']): boolean {
  const illCount = (applied: Heartbeat['applied']): number =>
    (applied?.programs ?? [applied]).filter((each) => each?.health?.healthy === false).length;
  return illCount(now) > illCount(before) || (now?.rejectedCount ?? 0) > (before?.rejectedCount ?? 0);
}

export class HeartbeatFilter {
  #serial = 0;
  /** The last heartbeat that was sent, if a keepalive may stand for it. */
  #last: { readonly text: string; readonly atMs: number; readonly heartbeat: Heartbeat } | undefined;
  #sentAtMs = Number.NEGATIVE_INFINITY;
  #situations: readonly string[] = [];
  /** For each view, the time at which its allowance of repeated reports is whole again. */
  #restoredAtMs: number[] = [];

  /** Makes the next heartbeat go out in full. After a retry, an operator also waits for the reports that follow. */
  reset(cause?: 'retry'): void {
    this.#last = undefined;
    if (cause === 'retry') this.#restoredAtMs = [];
  }

  /** The position in the heartbeat with this serial number, if that is the last one. */
  positionOf(serial: number): Heartbeat['position'] {
    return serial === this.#serial ? (this.#last?.heartbeat.position ?? null) : null;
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
    const isAsked = report !== undefined || sum !== undefined;
    const last = this.#last?.text === text && !isAsked ? this.#last : undefined;
    const isMetered = keepaliveMs > heartbeatMs;
    const mayWait = last !== undefined || (isMetered && !isAsked && this.#mayWait(text, heartbeat, keepaliveMs, nowMs));
    if (mayWait && nowMs - this.#sentAtMs < keepaliveMs - heartbeatMs) return null;
    this.#sentAtMs = nowMs;
    if (last !== undefined && nowMs - last.atMs < limits.fullHeartbeatEveryMs)
      return { keepalive: { v: protocolVersion, incarnation: state.incarnation, serial: this.#serial, quiet } };
    this.#serial += 1;
    this.#last = { text, atMs: nowMs, heartbeat };
    return { heartbeat: { ...heartbeat, serial: this.#serial, keepaliveMs } };
  }

  /** Whether a changed heartbeat only repeats known trouble, and has used up the allowance for that. */
  #mayWait(text: string, { applied }: Heartbeat, keepaliveMs: number, nowMs: number): boolean {
    const views = viewsOf(text);
    if (!this.#situations.includes(views[0])) {
      this.#situations = [views[0], ...this.#situations].slice(0, situationsKeptMax);
      this.#restoredAtMs = [];
      return false;
    }
    if (this.#last === undefined || isWorse(this.#last.heartbeat.applied, applied)) return false;
    const view = viewsOf(this.#last.text).findIndex((each, at) => each !== views[at]);
    const costMs = limits.repeatKeepalives * keepaliveMs;
    const restoredAtMs = Math.max(nowMs, this.#restoredAtMs[view] ?? 0) + costMs;
    if (restoredAtMs > nowMs + limits.repeatsMax * costMs) return true;
    this.#restoredAtMs[view] = restoredAtMs;
    return false;
  }
}
