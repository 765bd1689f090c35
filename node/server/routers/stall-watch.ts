/** Notices that a router lacks changes and gets no nearer to them, and names the likely cause. Pure. */
import { isSamePosition, type Position } from '../../../messaging/position.js';
import { stuckAfterMs } from '../../../messaging/schemas/rollout.js';
import type { Heartbeat } from '../../../messaging/schemas/router.js';

/** A hello has only the first two fields. */
export type Sign = Pick<Heartbeat, 'position' | 'incarnation'> &
  Partial<Pick<Heartbeat, 'loadedBytes' | 'link' | 'protocolVersion' | 'counters'>>;

/** A longer silence is an absence, and counts only with this much. */
const gapMaxMs = 20_000;
/** The protocol version from which routers adapt to their link, and report their progress. */
const adaptsSince = 10;

interface Stall {
  readonly position: Position | null;
  loadedBytes: number;
  durationMs: number;
  heardAtMs: number;
  incarnation: number;
  restarts: number;
  firstHeartbeat?: Sign;
  lastHeartbeat?: Sign;
}

export class StallWatch {
  #stall: Stall | undefined;

  /** Call this with each message of the router. */
  observe(sign: Sign, lacksChanges: boolean, nowMs: number): void {
    const { position, incarnation, loadedBytes = 0 } = sign;
    if (!lacksChanges || this.#hasProgressed(sign)) this.#stall = undefined;
    if (!lacksChanges) return;
    this.#stall ??= { position, loadedBytes, durationMs: 0, heardAtMs: nowMs, incarnation, restarts: 0 };
    const stall = this.#stall;
    stall.durationMs += Math.min(gapMaxMs, nowMs - stall.heardAtMs);
    stall.heardAtMs = nowMs;
    if (stall.incarnation !== incarnation) stall.restarts += 1;
    stall.incarnation = incarnation;
    if (sign.counters === undefined) return;
    stall.firstHeartbeat ??= sign;
    stall.lastHeartbeat = sign;
  }

  /** Undefined unless the router has made no progress for more than a minute. */
  get cause(): string | undefined {
    if (this.#stall === undefined || this.#stall.durationMs <= stuckAfterMs) return undefined;
    const { restarts, firstHeartbeat: first, lastHeartbeat: last } = this.#stall;
    const hasRisen = (name: string): boolean => (last?.counters?.[name] ?? 0) > (first?.counters?.[name] ?? 0);
    if (restarts > 1) return 'it keeps restarting';
    if (last === undefined) return 'it does not receive or accept the answers to its hellos';
    if (hasRisen('badReplies') || hasRisen('undecodable')) return "it cannot read the controllers' answers";
    if (last.link === 'congested') return 'its link is full';
    if ((last.protocolVersion ?? 0) < adaptsSince) return 'its link may be too slow for a release before 0.5.0';
    return 'its link breaks off, or drops large packets';
  }

  /** A load that begins again and again makes progress only once it gets further than before. */
  #hasProgressed({ position, loadedBytes = 0 }: Sign): boolean {
    const before = this.#stall;
    if (before === undefined || loadedBytes > before.loadedBytes) return true;
    return position !== null && (before.position === null || !isSamePosition(position, before.position));
  }
}
