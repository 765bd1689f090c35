/**
 * The recent history of one router: when it went offline or restarted, and since when it has been pending. Every member
 * records this, so a new leader can tell which routers were lost during a change. Pure.
 */

import type { AppliedReport } from '../../../../../messaging/rules/rollout/programs.js';
import { hasReached } from '../../../../../messaging/rules/rollout/reports.js';
import { comparable, type Position } from '../../../../../messaging/wire/position.js';
import type { LostRouter } from '../../../../../messaging/wire/schemas/rollout.js';

/** What a router has received and applied. */
export interface Report {
  readonly position: Position | null;
  readonly applied?: AppliedReport | undefined;
}

/** A period in which one process of a router was online, with its last report. */
export interface EndedSession extends Report {
  readonly incarnation: number;
  readonly cause: LostRouter['cause'];
  /** Position of the controller's model when the session began. */
  readonly from: Position | null;
  /** Position of the controller's model when the end was noticed, or of the router's model if that is further. */
  readonly until: Position | null;
}

interface RouterState extends Report {
  readonly online: boolean;
  readonly incarnation: number;
  readonly refused: unknown;
}

/** Number of ended sessions that are kept for each router. */
export const endedSessionsMax = 4;

export class Sessions {
  #current: Omit<EndedSession, 'cause' | 'until'> | null = null;
  #ended: readonly EndedSession[] = [];
  /** The position that the router's program has yet to reach, and since when. */
  #awaited: { readonly position: Position; readonly sinceMs: number } | null = null;

  /** Oldest first. */
  get ended(): readonly EndedSession[] {
    return this.#ended;
  }

  get isPending(): boolean {
    return this.#awaited !== null;
  }

  /** How long the router's program has been behind the model; 0 if it is not, or does not report. */
  pendingMs(nowMs: number): number {
    return this.#awaited === null ? 0 : nowMs - this.#awaited.sinceMs;
  }

  /** Call this whenever the router's state has changed. */
  observe(
    { online, incarnation, refused, position, applied }: RouterState,
    model: Position | null,
    nowMs: number,
  ): void {
    this.#await(online ? applied : undefined, model, nowMs);
    const last = this.#ended.at(-1);
    if (online && last?.cause === 'restarted' && last.incarnation === incarnation) {
      // The process is still running: the supposed restart was a second process with the same id.
      this.#ended = this.#ended.slice(0, -1);
      this.#current = last;
    }
    if (this.#current?.incarnation !== incarnation) this.#end('restarted', model);
    if (!online && this.#current === null) return;
    this.#current = { incarnation, from: this.#current === null ? model : this.#current.from, position, applied };
    // A router that an operator has disabled is not lost.
    if (refused !== null) this.#current = null;
    else if (!online) this.#end('offline', model);
  }

  #end(cause: EndedSession['cause'], model: Position | null): void {
    const session = this.#current;
    if (session === null) return;
    const until = model !== null && hasReached(session.position, model) ? session.position : model;
    this.#ended = [...this.#ended, { ...session, cause, until }].slice(-endedSessionsMax);
    this.#current = null;
  }

  /** The time is counted for a fixed position, because under constant writes no router ever has the newest one. */
  #await(applied: AppliedReport | undefined, model: Position | null, nowMs: number): void {
    if (applied === undefined || model === null || hasReached(applied.position, model)) {
      this.#awaited = null;
      return;
    }
    const position = this.#awaited?.position;
    if (position === undefined || !comparable(position, model) || hasReached(applied.position, position))
      this.#awaited = { position: model, sinceMs: nowMs };
  }
}
