/**
 * Records which controllers this one hears. Time counts only while its own statuses come back from NATS, so that a pause
 * of this process, or the loss of its connection, is not taken for the silence of the others.
 */
import { lastingMs, silentAfterMs, staleAfterMs } from '../../../../messaging/rules/health/judge/limits.js';
import { boundedCache } from '../../../../messaging/util/caches.js';
import type { NodeStatus, Peer } from '../../../../messaging/wire/schemas/status.js';

/** The interval of statuses. A longer gap between two echoes counts as this much. */
const echoGapMaxMs = 1_000;

interface Contact {
  readonly sinceMs: number;
  readonly lastMs: number;
  readonly server?: string | undefined;
}

export class PeerWatch {
  readonly #contacts;
  #listenedMs = 0;
  #echoAtMs: number | undefined;
  /** The others miss this controller while it is paused, so its contacts count again from the end of the pause. */
  #resumedMs = 0;

  constructor(controllersMax: number) {
    this.#contacts = boundedCache<string, Contact>(controllersMax);
  }

  echoed(nowMs: number): void {
    this.#listenedMs += Math.min(echoGapMaxMs, nowMs - (this.#echoAtMs ?? nowMs));
    if (this.#isInterrupted(nowMs)) this.#resumedMs = this.#listenedMs;
    this.#echoAtMs = nowMs;
  }

  #isInterrupted(nowMs: number): boolean {
    return nowMs - (this.#echoAtMs ?? nowMs) > silentAfterMs;
  }

  heard({ node, nats }: Pick<NodeStatus, 'node' | 'nats'>): void {
    const lastMs = this.#listenedMs;
    const before = this.#contacts.peek(node);
    const sinceMs = before !== undefined && lastMs - before.lastMs <= staleAfterMs ? before.sinceMs : lastMs;
    this.#contacts.set(node, { sinceMs, lastMs, server: nats?.name || nats?.server });
  }

  report(members: readonly string[], nowMs: number): Peer[] {
    if (this.#isInterrupted(nowMs)) return [];
    return members.flatMap((node) => {
      const { sinceMs, lastMs, server }: Contact = this.#contacts.peek(node) ?? { sinceMs: 0, lastMs: 0 };
      const silentMs = this.#listenedMs - lastMs;
      const heard = silentMs <= staleAfterMs && lastMs - Math.max(sinceMs, this.#resumedMs) >= lastingMs;
      return heard || silentMs >= lastingMs ? { node, heard, server } : [];
    });
  }
}
