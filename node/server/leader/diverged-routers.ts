/**
 * Handles routers whose model differs from the cluster's, in the cases in which no new timeline begins (see
 * `lost-history.ts`). A router that has different contents at a position of this timeline is reloaded individually. A
 * router that has data which this timeline never had keeps it, because it may be the last copy. An alarm then names the
 * command with which an operator can decide.
 */
import { formatPosition } from '../../../messaging/position.js';
import { formatCount } from '../../../messaging/util/words.js';
import type { Context } from '../context/index.js';
import type { Objection, RouterService } from '../routers/index.js';

export interface DivergedRoutersParts {
  readonly routers: () => Pick<RouterService, 'reload'> | undefined;
}

const reloadEveryMs = 60_000;
/** If a router still differs this long after its first reload, the reload has failed. */
const reloadTakesMs = 15_000;

export class DivergedRouters {
  readonly #context: Context;
  readonly #parts: DivergedRoutersParts;
  readonly #reloads = new Map<string, { readonly firstAtMs: number; readonly lastAtMs: number }>();

  constructor(context: Context, parts: DivergedRoutersParts) {
    this.#context = context;
    this.#parts = parts;
  }

  /**
   * Reloads the differing routers, and raises an alarm for those whose reload has failed. Returns whether a reload is
   * in progress, in which case the routers have to be compared again.
   */
  reload(differing: readonly string[], nowMs: number): boolean {
    const { log, alarms } = this.#context;
    const { routers } = this.#parts;
    const still = new Set(differing);
    for (const id of this.#reloads.keys()) if (!still.has(id)) this.#reloads.delete(id);
    for (const id of differing) {
      const before = this.#reloads.get(id);
      if (before !== undefined && nowMs - before.lastAtMs < reloadEveryMs) continue;
      if (before === undefined)
        log.warn('router-differs', 'the entities of a router differ from the model; it was told to reload', {
          router: id,
        });
      this.#reloads.set(id, { firstAtMs: before?.firstAtMs ?? nowMs, lastAtMs: nowMs });
      routers()?.reload(id);
    }
    const stuck = [...this.#reloads].flatMap(([id, { firstAtMs }]) => (nowMs - firstAtMs >= reloadTakesMs ? [id] : []));
    if (stuck.length === 0) alarms.clear('router-differs');
    else
      alarms.raise('router-differs', {
        code: 'router-differs',
        severity: 'warning',
        message: `${routersInWords(stuck)} ${stuck.length === 1 ? 'has' : 'have'} entities that differ from the model, and did not reload`,
        remedy:
          'Restart these routers; `quorate routers --offline` lists them as not in sync. Routers older than 0.3.0 cannot be told to reload.',
      });
    return differing.some((id) => this.isReloading(id, nowMs));
  }

  isReloading(router: string, nowMs: number): boolean {
    const reload = this.#reloads.get(router);
    return reload !== undefined && nowMs - reload.lastAtMs < reloadTakesMs;
  }

  report(objections: readonly Objection[]): void {
    const { alarms } = this.#context;
    const [first] = objections;
    if (first === undefined) return alarms.clear('routers-not-following');
    const named = routersInWords(objections.map(({ id }) => id));
    alarms.raise('routers-not-following', {
      code: 'routers-not-following',
      severity: 'warning',
      message: `${named} ${objections.length === 1 ? 'does' : 'do'} not follow this cluster: ${first.id} ${heldInWords(first)}`,
      remedy:
        'If that data still exists, start its controllers, or replace the whole model of this cluster with its newest backup (`quorate restore FILE`). To make the routers discard their model and follow this cluster instead: `quorate routers adopt`.',
    });
  }

  /** Clears the alarms. The next leader raises its own. */
  stop(): void {
    this.reload([], 0);
    this.report([]);
  }
}

/** Formats a list of routers, for example `router edge-1 and 2 more`. */
export function routersInWords([first, ...others]: readonly string[]): string {
  return others.length === 0 ? `router ${first}` : `router ${first} and ${formatCount(others.length)} more`;
}

function heldInWords({ reason, clusterId, position }: Objection): string {
  switch (reason) {
    case 'other-cluster':
      return `belongs to another cluster of this name (cluster id ${clusterId})`;
    case 'other-timeline':
      return `is on the timeline ${position.timeline.id} (epoch ${position.timeline.epoch}), which this cluster does not have`;
    case 'ahead':
      return `has changes up to ${formatPosition(position)}, which this cluster does not have`;
  }
}
