/** Completes and sends the heartbeats of a router. */

import type { Heartbeat } from '../../../wire/schemas/router.js';
import { HeartbeatFilter } from '../connection/heartbeat-filter.js';
import type { RouterLink } from '../connection/link.js';
import type { LocalModel } from '../program/local-model.js';
import type { RouterCounters } from '../sync/counters.js';
import type { RouterState } from '../sync/router-state.js';
import { heartbeatOf, phaseOf, type RouterEffect } from '../sync/router-state.js';
import { wantsDirected } from '../sync/turn.js';

export class Heartbeats {
  readonly filter = new HeartbeatFilter();
  /** Whether the program of a directed router has read its position since the last heartbeat, and may be waiting. */
  isPositionWatched = false;
  private readonly link: RouterLink;
  private readonly local: Pick<LocalModel, 'model' | 'saver'>;
  private readonly counters: RouterCounters;

  constructor(link: RouterLink, local: Pick<LocalModel, 'model' | 'saver'>, counters: RouterCounters) {
    this.link = link;
    this.local = local;
    this.counters = counters;
  }

  send(
    effect: RouterEffect & { readonly effect: 'heartbeat' },
    state: RouterState,
    {
      applied,
      isQuiet,
      fileBytes,
      nowMs,
    }: { applied: Heartbeat['applied']; isQuiet: boolean; fileBytes?: number | undefined; nowMs: number },
  ): void {
    const { link, local } = this;
    const { session } = state;
    const heartbeat: Heartbeat = {
      ...effect.heartbeat,
      ...this.#common(state),
      entities: local.model.size,
      applied,
      quiet: isQuiet || this.isPositionWatched || undefined,
      reachIndex: state.follow.mode.name === 'directed' ? (local.model.reach?.index ?? 0) : undefined,
      loadedBytes: phaseOf(state) === 'syncing' ? link.download.loadedBytes : fileBytes,
      link: link.quality.state,
      report: effect.reports === 'sha256' ? local.model.report() : undefined,
      sum: effect.reports === 'sum' ? local.model.sum() : undefined,
    };
    const outgoing = session && this.filter.pass(heartbeat, session, nowMs);
    if (outgoing === null) return;
    link.report(outgoing, session?.keepaliveMs);
    if (heartbeat.quiet && phaseOf(state) === 'live') link.leaderSearch.askedLeader();
    this.isPositionWatched = false;
  }

  sendLast(state: RouterState, applied: Heartbeat['applied']): void {
    if (state.session === null) return;
    const last = { position: this.local.model.position, applied, leaving: true } as const;
    this.link.report({ heartbeat: { ...heartbeatOf(state, state.session), ...this.#common(state), ...last } });
  }

  #common(state: RouterState) {
    const { link, local, counters } = this;
    return { ...deliveryOf(state, link), history: state.follow.history, kept: local.saver?.kept.report(), counters };
  }
}

/** The fields with which a router says how it receives changes. */
export function deliveryOf(state: RouterState, link: RouterLink): Pick<Heartbeat, 'directed' | 'broadcasts'> {
  const directed = wantsDirected(state.settings) ? state.follow.mode.name === 'directed' : undefined;
  if (link.subscriptions.hasOwnKey) return { directed };
  const unheard = directed !== undefined && (state.session === null || !directed) ? 'untested' : undefined;
  return { directed, broadcasts: link.subscriptions.broadcasts.areHeard ? 'heard' : unheard };
}
