/** Notices that a router lacks changes and gets no nearer to them, and names the likely cause. Pure. */
import { isSamePosition, type Position } from '../../../../../messaging/wire/position.js';
import { stuckAfterMs } from '../../../../../messaging/wire/schemas/rollout.js';
import type { Heartbeat } from '../../../../../messaging/wire/schemas/router.js';

/** A hello has only the first two fields. */
export type Sign = Pick<Heartbeat, 'position' | 'incarnation'> &
  Partial<Pick<Heartbeat, 'loadedBytes' | 'link' | 'counters'>>;

/** A longer silence is an absence, and counts only with this much. */
const gapMaxMs = 20_000;
/** A load may have to begin again once for each controller that restarts. */
const setbacksMax = 5;

interface Stall {
  readonly position: Position | null;
  /** The furthest that a load has got. */
  readonly loadedBytes: number;
  latestBytes: number;
  durationMs: number;
  /** How often the load has begun again. */
  setbacks: number;
  /** The values of `durationMs` when bytes last arrived, and at the last setback. */
  arrivedAtMs: number;
  setBackAtMs: number;
  heardAtMs: number;
  incarnation: number;
  restarts: number;
  firstHeartbeat?: Sign;
  lastHeartbeat?: Sign;
}

export class StallWatch {
  #stall: Stall | undefined;
  /** The bytes of all loads that have reached the router, except while it kept discarding them. */
  arrivedBytes = 0;

  /** Call this with each message of the router. */
  observe(sign: Sign, lacksChanges: boolean, nowMs: number): void {
    const { position, incarnation, loadedBytes = 0 } = sign;
    if (this.#stall !== undefined && !isLooping(this.#stall))
      this.arrivedBytes += Math.max(0, loadedBytes - this.#stall.latestBytes);
    if (!lacksChanges || this.#hasProgressed(sign)) this.#stall = undefined;
    if (!lacksChanges) return;
    this.#stall ??= {
      position,
      loadedBytes,
      latestBytes: loadedBytes,
      setbacks: 0,
      arrivedAtMs: 0,
      setBackAtMs: 0,
      durationMs: 0,
      heardAtMs: nowMs,
      incarnation,
      restarts: 0,
    };
    const stall = this.#stall;
    stall.durationMs += Math.min(gapMaxMs, nowMs - stall.heardAtMs);
    stall.heardAtMs = nowMs;
    if (stall.incarnation !== incarnation) stall.restarts += 1;
    stall.incarnation = incarnation;
    if (sign.loadedBytes !== undefined) noteBytes(stall, sign.loadedBytes);
    if (sign.counters === undefined) return;
    stall.firstHeartbeat ??= sign;
    stall.lastHeartbeat = sign;
  }

  /** Undefined unless the router has made no progress for more than a minute. */
  get cause(): string | undefined {
    if (this.#stall === undefined || !isStalled(this.#stall)) return undefined;
    const { restarts, firstHeartbeat: first, lastHeartbeat: last } = this.#stall;
    const hasRisen = (name: string): boolean => (last?.counters?.[name] ?? 0) > (first?.counters?.[name] ?? 0);
    if (restarts > 1) return 'it keeps restarting';
    if (last === undefined) return 'it only repeats its hello, so its link may drop large packets';
    if (hasRisen('badReplies') || hasRisen('undecodable')) return "it cannot read the controllers' answers";
    if (isLooping(this.#stall)) return 'its load breaks off and begins again';
    if (last.link === 'congested') return 'its link is full';
    return 'its link breaks off, or drops large packets';
  }

  /** Whether the router has got further than ever before. */
  #hasProgressed({ position, loadedBytes = 0 }: Sign): boolean {
    const before = this.#stall;
    if (before === undefined || loadedBytes > before.loadedBytes) return true;
    return position !== null && (before.position === null || !isSamePosition(position, before.position));
  }
}

function noteBytes(stall: Stall, bytes: number): void {
  if (bytes > 0 && bytes !== stall.latestBytes) stall.arrivedAtMs = stall.durationMs;
  if (bytes < stall.latestBytes) {
    stall.setbacks += 1;
    stall.setBackAtMs = stall.durationMs;
  }
  stall.latestBytes = bytes;
}

/** Bytes that arrive are progress, unless the router keeps discarding them. */
function isStalled(stall: Stall): boolean {
  return stall.durationMs - (isLooping(stall) ? 0 : stall.arrivedAtMs) > stuckAfterMs;
}

function isLooping({ setbacks, durationMs, setBackAtMs }: Stall): boolean {
  return setbacks > setbacksMax && durationMs - setBackAtMs <= stuckAfterMs;
}
