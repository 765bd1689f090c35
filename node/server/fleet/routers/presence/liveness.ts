import type { Position } from '../../../../../messaging/wire/position.js';
import { Census } from './census.js';
import { isBehind, type Seen } from './router-record.js';

/** `unheard`: the router was just enabled, or this controller may have missed it, and its heartbeat is not due yet. */
export type PresenceState = 'online' | 'offline' | 'unheard';

export interface LivenessOptions {
  readonly heartbeatMs: number;
  /** Number of missed heartbeats after which a router counts as away. */
  readonly heartbeatsMissedMax: number;
  /** Grace period for routers to reconnect after this controller itself was disconnected. */
  readonly reconnectGraceMs: number;
}

/** A heartbeat is overdue after this many intervals. The margin allows for the 10% jitter that routers add. */
export const overdueHeartbeats = 1.3;

/** Further time for a router with a slow link, which may have to reconnect before its next heartbeat gets through. */
const slowLinkGraceMs = 60_000;

/** A stalled router stays a finding for this long after its last message, because a bad link also takes it offline. */
const stallKnownMs = 300_000;

/** Time for a router that fell silent together with a server or its controller to find another server. */
const moveMaxMs = 60_000;

export class Liveness {
  readonly census: Census;
  readonly #options: LivenessOptions;
  /** The listening clock: the total time during which this member could receive messages. */
  #listenedMs = 0;
  /** All messages that were sent to this member before this time have been processed. */
  #listenedUntil: number | null = null;
  /** Time on the listening clock from which the silence of routers is counted. */
  #silenceCountsFrom = 0;

  #lost: readonly string[] = [];
  /** Time on the listening clock at which the newest of them was noticed. */
  #lostAtMs = Number.NEGATIVE_INFINITY;

  constructor(options: LivenessOptions) {
    this.#options = options;
    this.census = new Census(options.heartbeatMs);
  }

  get listenedMs(): number {
    return this.#listenedMs;
  }

  /** Starts the grace period for routers to reconnect. */
  listenAgain(): void {
    this.#silenceCountsFrom = this.#listenedMs + this.#options.reconnectGraceMs;
  }

  /** Takes the other servers and their controllers that are silent now. */
  noteLost(names: readonly string[]): void {
    if (names.some((name) => !this.#lost.includes(name))) this.#lostAtMs = this.#listenedMs;
    this.#lost = names;
  }

  /** Records that all messages sent to this member before `untilMs` have been processed. */
  advance(untilMs: number): void {
    const { heartbeatMs } = this.#options;
    const sinceMs = this.#listenedUntil === null ? 0 : untilMs - this.#listenedUntil;
    this.#listenedMs = this.listeningAt(untilMs);
    this.#listenedUntil = Math.max(untilMs, this.#listenedUntil ?? untilMs);
    if (sinceMs > heartbeatMs * 2) this.listenAgain();
  }

  /** Converts `nowMs` to the listening clock. `nowMs` must not be earlier than the last call of `advance`. */
  listeningAt(nowMs: number): number {
    const sinceMs = this.#listenedUntil === null ? 0 : nowMs - this.#listenedUntil;
    return this.#listenedMs + Math.min(Math.max(0, sinceMs), this.#options.heartbeatMs / 2);
  }

  /** A router reports a change within the usual interval, however long its own is. */
  expectReport(seen: Seen, position: Position | null, model: Position): void {
    const lackedMs = seen.probe.lackedMs(position, model, this.#listenedMs);
    if (lackedMs <= this.#options.heartbeatMs * overdueHeartbeats) return;
    seen.isOverdue = true;
    // A router that was heard after the newest change has shown that it lives.
    if (isBehind(seen.expected.model, model)) seen.probe.expect(this.#listenedMs - lackedMs);
  }

  isGone({ silentSince, keepaliveMs, link, probe: { open } }: Seen): boolean {
    const { heartbeatMs, heartbeatsMissedMax } = this.#options;
    // A router that was heard after the loss is not behind it.
    if (silentSince < this.#lostAtMs && this.#listenedMs - silentSince < moveMaxMs + (keepaliveMs ?? heartbeatMs))
      return false;
    const silentMs = this.#listenedMs - Math.max(silentSince, this.#silenceCountsFrom);
    const graceMs = link === undefined ? 0 : slowLinkGraceMs;
    if (silentMs > (keepaliveMs ?? heartbeatMs) * heartbeatsMissedMax + graceMs) return true;
    if (open === undefined) return false;
    const unansweredMs = Math.min(silentMs, this.#listenedMs - open.sinceMs);
    return unansweredMs > this.answerMs + (open.mayBeQueued ? slowLinkGraceMs : graceMs);
  }

  isUnheardSinceOutage({ silentSince }: Seen): boolean {
    return silentSince <= this.#silenceCountsFrom - this.#options.reconnectGraceMs;
  }

  /** The time in which a live router answers a request. */
  get answerMs(): number {
    return this.#options.heartbeatMs * this.#options.heartbeatsMissedMax;
  }

  presenceOf(seen: Seen): PresenceState {
    if (seen.online) return 'online';
    if (seen.refused !== null && this.#listenedMs - (seen.enabledAtMs ?? -Infinity) <= this.answerMs) return 'unheard';
    if (seen.refused === null && this.census.isUnknown(seen.id)) return 'unheard';
    if (!seen.recalled || seen.storedOffline === true) return 'offline';
    const mayAnswer =
      seen.keepaliveMs === undefined ? this.isInTime(seen) : this.#listenedMs - seen.silentSince <= this.answerMs;
    return mayAnswer ? 'unheard' : 'offline';
  }

  /** Whether the router's next message is not overdue. For an unknown router, the time counts from this member's start. */
  isInTime(seen: Seen | undefined): boolean {
    const intervalMs = seen?.keepaliveMs ?? this.#options.heartbeatMs;
    return this.#listenedMs - (seen?.silentSince ?? 0) <= intervalMs * overdueHeartbeats;
  }

  stallOf({ online, refused, silentSince, stall }: Seen): string | undefined {
    return online || (refused === null && this.#listenedMs - silentSince <= stallKnownMs) ? stall.cause : undefined;
  }
}
