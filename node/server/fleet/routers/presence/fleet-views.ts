/** Reads the records of all routers for the status, for lists and for rollouts. It changes none. Pure. */

import type { AppliedReport } from '../../../../../messaging/rules/rollout/programs.js';
import { type ApplyState, applyStateOf } from '../../../../../messaging/rules/rollout/reports.js';
import type { WindowKeeper } from '../../../../../messaging/rules/rollout/windows.js';
import { firstMatching } from '../../../../../messaging/util/binary-search.js';
import { byCodeUnit } from '../../../../../messaging/wire/model/entity-hash.js';
import type { RouterView } from '../../../../../messaging/wire/schemas/router.js';
import type { Holding } from '../verification/objections.js';
import type { Liveness } from './liveness.js';
import {
  isStuck,
  keeperOf,
  modelSyncOf,
  type ReportedModel,
  type RouterStates,
  reportedModelOf,
  type Seen,
  type Standing,
  stateOf,
} from './router-record.js';
import { type Progress, progressOf, type RouterSummary, viewOf } from './router-views.js';
import type { Report } from './sessions.js';

/**
 * How long the model that a router reported is still taken into account if the router is not online. A router without a
 * session sends only hellos, and older versions send them up to 15 s apart.
 */
const holdingKnownMs = 20_000;

interface ViewParts {
  readonly routers: ReadonlyMap<string, Seen>;
  readonly troubled: ReadonlySet<Seen>;
  readonly liveness: Liveness;
  sortedIds(): readonly string[];
  /** The report at the furthest position at which the router's part is the same. */
  lifted(seen: Seen, report?: Report): Report;
}

export class FleetViews {
  readonly #parts: ViewParts;

  constructor(parts: ViewParts) {
    this.#parts = parts;
  }

  /** Counts the routers in each state. */
  states(standing: Standing): RouterStates {
    const states = { 'in-sync': 0, behind: 0, refused: 0, away: 0 };
    for (const seen of this.#parts.routers.values()) states[stateOf(seen, this.#syncOf(seen, standing))] += 1;
    return states;
  }

  /** For how many milliseconds each router has been in that state. */
  durations(state: 'away' | 'unhealthy', nowMs: number): [router: string, forMs: number][] {
    return [...this.#parts.routers.values()].flatMap(({ id, online, heardAt, unhealthySinceMs }) => {
      if (state === 'away') return online ? [] : [[id, nowMs - heardAt]];
      return online && unhealthySinceMs !== undefined ? [[id, nowMs - unhealthySinceMs]] : [];
    });
  }

  /**
   * The routers that might miss a window if they had one: those that are offline, do not support windows, lack the time zone,
   * or have a wrong clock.
   */
  *windowSuspects(nowMs: number): Generator<WindowKeeper & { readonly id: string; readonly offlineForMs?: number }> {
    for (const seen of this.#parts.routers.values()) {
      const { id, online, heardAt, refused, applied } = seen;
      if (!online && refused === null) yield { id, ...keeperOf(seen), offlineForMs: nowMs - heardAt };
      else if (online && (!applied?.window || applied.window.lacksZone || applied.window.clockAheadMs))
        yield { id, ...keeperOf(seen) };
    }
  }

  /** The routers that make no progress, with the likely cause. */
  stalled(): { readonly router: string; readonly reason: string }[] {
    return [...this.#parts.troubled].flatMap((seen) => {
      const reason = this.#parts.liveness.stallOf(seen);
      return reason === undefined ? [] : { router: seen.id, reason };
    });
  }

  /**
   * The online routers whose programs report, in no particular order.
   * @param among `troubled` leaves out the routers that are healthy, reject nothing and have applied everything
   */
  *reporting(
    among: 'all' | 'troubled',
  ): Generator<{ readonly id: string; readonly applied: AppliedReport; readonly stuck: boolean }> {
    for (const seen of among === 'all' ? this.#parts.routers.values() : this.#parts.troubled) {
      const { id, online, applied } = seen;
      if (online && applied !== undefined) yield { id, applied, stuck: isStuck(seen, this.#parts.liveness.listenedMs) };
    }
  }

  /** Yields the progress of those routers that are known, ordered by id. By default, of all of them. */
  *progress(standing: Standing, among?: ReadonlySet<string>): Generator<Progress> {
    const ids = among === undefined ? this.#parts.sortedIds() : [...among].sort(byCodeUnit);
    for (const seen of ids.flatMap((id) => this.#parts.routers.get(id) ?? [])) {
      yield progressOf(seen, standing, this.#parts.liveness, (report) => this.#parts.lifted(seen, report));
    }
  }

  /** Number of online routers in each state of applying the model. */
  applyStates(standing: Standing): Readonly<Record<ApplyState, number>> {
    const states = { applied: 0, pending: 0, rejected: 0, received: 0, waiting: 0 };
    for (const seen of this.#parts.routers.values()) {
      const { applied, position } = this.#parts.lifted(seen);
      if (seen.online) states[applyStateOf({ applied, position, inSync: this.#syncOf(seen, standing).inSync })] += 1;
    }
    return states;
  }

  *summaries(nowMs: number): Generator<RouterSummary> {
    for (const seen of this.#parts.routers.values()) {
      const { id, online, position, refused, heardAt, scope, directed, protocolVersion } = seen;
      const lastContactMs = nowMs - heardAt;
      const { arrivedBytes } = seen.stall;
      yield { id, online, position, refused, lastContactMs, scope, directed, protocolVersion, arrivedBytes };
    }
  }

  /** Yields the positions of the online routers, as of their last heartbeat. */
  *positions(): Generator<ReportedModel> {
    for (const seen of this.#parts.routers.values()) {
      const claim = reportedModelOf(seen);
      if (claim !== null) yield claim;
    }
  }

  /**
   * Yields what each router reported about its model, if it was recently in contact and is neither refused nor stopped.
   */
  *holdings(nowMs: number): Generator<Holding> {
    for (const seen of this.#parts.routers.values())
      if (seen.online || (seen.refused === null && !seen.left && nowMs - seen.heardAt < holdingKnownMs)) yield seen;
  }

  ids(): readonly string[] {
    return this.#parts.sortedIds();
  }

  /** The first `limit` ids that sort after `after`. */
  idsAfter(after: string, limit: number): string[] {
    const ids = this.#parts.sortedIds();
    const from = firstMatching(ids, (id) => id > after);
    return ids.slice(from, from + limit);
  }

  /** The views of those routers that are known. By default, of all of them, ordered by id. */
  view(standing: Standing, nowMs: number, ids = this.#parts.sortedIds()): readonly RouterView[] {
    return ids
      .flatMap((id) => this.#parts.routers.get(id) ?? [])
      .map((seen) =>
        viewOf(seen, this.#parts.lifted(seen), this.#syncOf(seen, standing), this.#parts.liveness.stallOf(seen), nowMs),
      );
  }

  #syncOf(seen: Seen, standing: Standing): Pick<RouterView, 'inSync' | 'contents' | 'stuck'> {
    const sync = modelSyncOf(seen, this.#parts.lifted(seen, { position: seen.position }).position, standing);
    return isStuck(seen, this.#parts.liveness.listenedMs) ? { ...sync, inSync: false, stuck: true } : sync;
  }
}
