/** Decides when a router's health check makes an event. Followers learn from the leader's events, so a new leader repeats none. */

import { healthReasonOf } from '../../../messaging/rules/rollout/reports.js';
import { boundedCache } from '../../../messaging/util/caches.js';
import type { Applied } from '../../../messaging/wire/schemas/rollout.js';
import { serviceLimits as limits } from './limits.js';

/** A router turns unhealthy at most once in this time. If it still is afterwards, that is published then. */
const againMs = 60_000;

export class HealthEvents {
  readonly #published = boundedCache<string, { readonly isHealthy: boolean; readonly failedAtMs: number }>(
    limits.routersMax,
  );

  /** Returns the event that is due, and takes it for published. */
  take(
    router: string,
    applied: Applied,
    nowMs: number,
  ): { readonly type: string; readonly message: string } | undefined {
    const { isHealthy = true, failedAtMs = -Infinity } = this.#published.get(router) ?? {};
    if ((applied.health?.healthy ?? isHealthy) === isHealthy || (isHealthy && nowMs - failedAtMs < againMs))
      return undefined;
    const type = isHealthy ? 'router-unhealthy' : 'router-healthy';
    this.note(router, type, nowMs);
    return {
      type,
      message: `router ${router} is ${isHealthy ? `unhealthy: ${healthReasonOf(applied)}` : 'healthy again'}`,
    };
  }

  note(router: string, type: string, nowMs: number): void {
    const failedAtMs = this.#published.get(router)?.failedAtMs ?? -Infinity;
    if (type === 'router-unhealthy') this.#published.set(router, { isHealthy: false, failedAtMs: nowMs });
    if (type === 'router-healthy') this.#published.set(router, { isHealthy: true, failedAtMs });
  }
}
