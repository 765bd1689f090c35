import type { ApiClient } from '../../../../messaging/clients/api/client.js';
import { hasReached } from '../../../../messaging/rules/rollout/reports.js';
import type { Position } from '../../../../messaging/wire/position.js';
import { type ReportSummary, rolloutListedMax } from '../../../../messaging/wire/schemas/rollout.js';
import type { RouterView } from '../../../../messaging/wire/schemas/router.js';
import { allRouters } from '../../../client/read-routers.js';

/** How long a router has to contact a leader that has not heard from it yet: three heartbeats. */
const unheardMaxMs = 15_000;

/** The routers that were online before a write. */
export class Baseline {
  /** The routers that were online, and have not been seen to confirm the change. */
  readonly #awaited: Set<string>;
  readonly #lost = new Set<string>();
  #unheardSinceMs: number | undefined;

  private constructor(online: readonly string[]) {
    this.#awaited = new Set(online);
  }

  /**
   * Call this before the write.
   * @param listed the online routers, if the leader has already listed them, which saves reading the details of the whole fleet
   */
  static async read(client: ApiClient, listed?: readonly string[]): Promise<Baseline> {
    return new Baseline(listed ?? (await allRouters(client)).flatMap(({ id, online }) => (online ? id : [])));
  }

  /**
   * Adds the lost routers that the leader does not know of.
   * @param only the routers that the summary covers, if it does not cover all routers that the change concerns
   */
  async addLostRouters(client: ApiClient, summary: ReportSummary, only?: readonly string[]): Promise<ReportSummary> {
    const { counts, offline, position } = summary;
    const total = Object.values(counts).reduce<number>((sum, count) => sum + (count ?? 0), 0);
    const wereOffline = counts.offline === offline.length && !offline.some((id) => this.#awaited.has(id));
    if (wereOffline && total >= (only?.length ?? this.#awaited.size)) return summary;
    if (counts.unconcerned !== undefined) {
      const { listed = [] } = await client.request('routers.rollout', {
        position,
        concerned: true,
        list: 'unconcerned',
      });
      for (const id of listed) this.#awaited.delete(id);
    }
    const views = new Map((await allRouters(client)).map((view) => [view.id, view]));
    const wanted = only && new Set(only);
    const unheard: string[] = [];
    for (const id of this.#awaited) {
      if (wanted?.has(id) === false || this.#lost.has(id)) continue;
      const now = views.get(id);
      if (now === undefined || (!now.online && now.position === null && now.protocolVersion === null)) unheard.push(id);
      else if (now.refused !== null || hasConfirmed(now, summary.position)) this.#awaited.delete(id);
    }
    this.#unheardSinceMs = unheard.length === 0 ? undefined : (this.#unheardSinceMs ?? performance.now());
    if (performance.now() - (this.#unheardSinceMs ?? Infinity) > unheardMaxMs)
      for (const id of unheard.splice(0)) this.#lost.add(id);
    return this.#recounted(summary, views, unheard);
  }

  #recounted(
    summary: ReportSummary,
    views: ReadonlyMap<string, RouterView>,
    unheard: readonly string[],
  ): ReportSummary {
    const counts = { ...summary.counts };
    const pending = new Set(summary.pending);
    const offline = new Set(summary.offline);
    const lost = [...(summary.lost ?? [])];
    const named = new Set([...lost, ...summary.rejections].map(({ router }) => router));
    const uncount = (id: string): void => {
      const view = views.get(id);
      const isOffline = offline.delete(id) || view?.online === false;
      if (pending.delete(id)) counts.pending -= 1;
      else if (isOffline) counts.offline = Math.max(0, counts.offline - 1);
      else if (view !== undefined) {
        const state = !hasConfirmed(view, summary.position) ? 'pending' : view.applied ? 'applied' : 'received';
        counts[state] = Math.max(0, counts[state] - 1);
      }
    };
    for (const router of this.#lost) {
      if (named.has(router)) continue;
      uncount(router);
      counts.lost = (counts.lost ?? 0) + 1;
      lost.push({ router, cause: 'offline' });
    }
    for (const id of unheard) {
      uncount(id);
      counts.pending += 1;
      pending.add(id);
    }
    const listed = <T>(all: Iterable<T>): T[] => [...all].slice(0, rolloutListedMax);
    return { ...summary, counts, pending: listed(pending), offline: listed(offline), lost: listed(lost) };
  }
}

function hasConfirmed({ position, applied }: RouterView, target: Position): boolean {
  return hasReached(applied === undefined ? position : applied.position, target);
}
