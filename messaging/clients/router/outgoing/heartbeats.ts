/** Completes and sends the heartbeats of a router. */

import type { Heartbeat } from '../../../wire/schemas/router.js';
import { HeartbeatFilter } from '../connection/heartbeat-filter.js';
import { heartbeatOf, phaseOf, type RouterEffect } from '../sync/router-state.js';
import { type ClientParts, deliveryOf, provenanceOf } from './parts.js';

export class Heartbeats {
  readonly #parts: ClientParts;
  readonly filter = new HeartbeatFilter();
  /** Whether the program of a directed router has read its position since the last heartbeat, and may be waiting. */
  isPositionWatched = false;

  constructor(parts: ClientParts) {
    this.#parts = parts;
  }

  send(effect: RouterEffect & { readonly effect: 'heartbeat' }): void {
    const { session } = this.#parts.state();
    const heartbeat: Heartbeat = {
      ...effect.heartbeat,
      ...deliveryOf(this.#parts),
      ...provenanceOf(this.#parts),
      entities: this.#parts.model.size,
      applied: this.#parts.reporter.reportInHeartbeat(),
      counters: this.#parts.counters,
      quiet: this.#parts.contact.isQuiet || this.isPositionWatched || undefined,
      reachIndex:
        this.#parts.state().follow.mode.name === 'directed' ? (this.#parts.model.reach?.index ?? 0) : undefined,
      loadedBytes: phaseOf(this.#parts.state()) === 'syncing' ? this.#parts.link.download.loadedBytes : undefined,
      link: this.#parts.link.quality.state,
      report: effect.reports === 'sha256' ? this.#parts.model.report() : undefined,
      sum: effect.reports === 'sum' ? this.#parts.model.sum() : undefined,
    };
    const outgoing = session && this.filter.pass(heartbeat, session, this.#parts.clock.now());
    if (outgoing === null) return;
    this.#parts.link.report(outgoing, session?.keepaliveMs);
    if (heartbeat.quiet && phaseOf(this.#parts.state()) === 'live') this.#parts.link.leaderSearch.askedLeader();
    this.isPositionWatched = false;
  }

  sendWhole(): void {
    this.filter.reset();
    this.#parts.dispatch({ input: 'timer', timer: 'heartbeat' });
  }

  sendLast(): void {
    const { session } = this.#parts.state();
    if (session !== null) {
      const heartbeat: Heartbeat = {
        ...heartbeatOf(this.#parts.state(), session),
        position: this.#parts.model.position,
        applied: this.#parts.reporter.report(),
        ...deliveryOf(this.#parts),
        ...provenanceOf(this.#parts),
        leaving: true,
        counters: this.#parts.counters,
      };
      this.#parts.link.report({ heartbeat });
    }
  }
}
