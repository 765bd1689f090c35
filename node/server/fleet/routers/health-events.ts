/** Decides when a router's health check makes an event. Followers learn from the leader's events, so a new leader repeats none. */

import type { AppliedReport } from '../../../../messaging/rules/rollout/programs.js';
import { healthReasonOf, unhealthyPrograms } from '../../../../messaging/rules/rollout/reports.js';
import { boundedCache } from '../../../../messaging/util/caches.js';
import type { RouterEvent } from '../../../../messaging/wire/schemas/events.js';
import { serviceLimits as limits } from './limits.js';

/** A program turns unhealthy at most once in this time. If it still is afterwards, that is published then. */
const againMs = 60_000;

type HealthEvent = { readonly type: string; readonly message: string } & Pick<RouterEvent, 'programs'>;

interface Published {
  /** The programs that were last published as unhealthy, and still are. */
  readonly ill: readonly string[];
  readonly isHealthy: boolean;
  readonly failedAtMs: ReadonlyMap<string, number>;
}

/** A router that does not report on several programs has one without a name. */
const keysOf = (programs: RouterEvent['programs']): readonly string[] => programs?.map((types) => types.join()) ?? [''];
const nothingPublished: Published = { ill: [], isHealthy: true, failedAtMs: new Map() };

export class HealthEvents {
  readonly #published = boundedCache<string, Published>(limits.routersMax);

  /** Returns the event that is due, and takes it for published. */
  take(router: string, applied: AppliedReport, nowMs: number): HealthEvent | undefined {
    const before = this.#published.get(router) ?? nothingPublished;
    if (applied.health?.healthy !== false) {
      if (before.isHealthy || applied.health === undefined) return undefined;
      this.note(router, 'router-healthy', nowMs);
      return { type: 'router-healthy', message: `router ${router} is healthy again` };
    }
    const programs = applied.namesPrograms ? unhealthyPrograms(applied).map(({ types }) => [...types]) : undefined;
    const { still = [], fallen = [] } = Object.groupBy(keysOf(programs), (key) =>
      before.ill.includes(key) ? 'still' : 'fallen',
    );
    if (still.length < before.ill.length) this.#published.set(router, { ...before, ill: still });
    if (fallen.every((key) => nowMs - (before.failedAtMs.get(key) ?? -Infinity) < againMs)) return undefined;
    this.note(router, 'router-unhealthy', nowMs, programs);
    const message = `router ${router} is unhealthy: ${healthReasonOf(applied)}`;
    return { type: 'router-unhealthy', message, ...(programs && { programs }) };
  }

  note(router: string, type: string, nowMs: number, programs?: RouterEvent['programs']): void {
    const before = this.#published.get(router) ?? nothingPublished;
    if (type === 'router-healthy') this.#published.set(router, { ...before, ill: [], isHealthy: true });
    if (type !== 'router-unhealthy') return;
    const ill = keysOf(programs);
    const recent = [...before.failedAtMs].filter(([, atMs]) => nowMs - atMs < againMs);
    const failedAtMs = new Map([...ill.map((key) => [key, nowMs] as const), ...recent]);
    this.#published.set(router, { ill, isHealthy: false, failedAtMs });
  }
}
