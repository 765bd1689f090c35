/**
 * Splits work on a whole model into slices, so that the controller can send heartbeats and answer requests in between.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Entity } from '../../../../../messaging/wire/schemas/model.js';
import { serviceLimits as limits } from '../limits.js';

/** How much an entity of this kind counts toward the size of a slice. Configs and their types can be large. */
export function weightOf(kind: string): number {
  return kind === 'config' || kind === 'configType' ? 50 : 1;
}

export async function inSlices(entities: Iterable<Entity>, work: (entity: Entity) => void): Promise<void> {
  let weight = 0;
  for (const entity of entities) {
    if (weight >= limits.sliceEntities) {
      weight = 0;
      await nextTurn();
    }
    work(entity);
    weight += weightOf(entity.kind);
  }
}

/** A computation that can be interrupted. It yields the number of lookups that it has made since it last yielded. */
export type Work<Result> = Generator<number, Result>;

export async function runInSlices<Result>(work: Work<Result>): Promise<Result> {
  for (let lookups = 0; ;) {
    const { done, value } = work.next();
    if (done) return value;
    lookups += value;
    if (lookups < limits.sliceSkipped) continue;
    lookups = 0;
    await nextTurn();
  }
}

/** Returns the routers that pass the test. */
export function filterRouters<Router>(routers: Iterable<Router>, test: (router: Router) => boolean): Promise<Router[]> {
  function* filter(): Work<Router[]> {
    const passed: Router[] = [];
    for (const router of routers) {
      if (test(router)) passed.push(router);
      yield limits.sliceSkipped / limits.sliceRouters;
    }
    return passed;
  }
  return runInSlices(filter());
}
