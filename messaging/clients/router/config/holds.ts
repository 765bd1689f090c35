/**
 * A cluster that starts from an older copy of its model has configs that were replaced since. All routers would load those at the
 * same time. So each router *holds* the configs that it had, until an operator decides or the config gets newer data. Pure.
 */
import * as z from 'zod';
import {
  configIdsOf,
  configOf,
  dataHashOf,
  dataOfConfig,
  nextOfConfig,
  typeOfConfig,
} from '../../../wire/kinds/config.js';
import { canonicalJson } from '../../../wire/model/entity-hash.js';
import { type Position, positionSchema } from '../../../wire/position.js';
import { type Entity, entitySchema } from '../../../wire/schemas/model.js';
import type { ModelView } from '../model-view.js';
import { effectiveData } from './effective-config.js';

type Model = Pick<ModelView, 'get'>;

const holdSchema = z.object({
  type: z.string(),
  /** Null if the router had no config of this type. */
  config: entitySchema.nullable(),
  /** The hashes of the data that the cluster had instead of the held config. */
  insteadOf: z.array(z.string()),
});
export type Hold = z.infer<typeof holdSchema>;

export const holdsSchema = z.object({
  /** A position on the timeline on which the holds apply. */
  position: positionSchema,
  /** The router's state in the lost history. */
  state: z.enum(['enabled', 'disabled', 'absent']),
  /** Whether the cluster has had the router's entity since the loss. If so, a missing entity means that it was deleted. */
  wasListed: z.boolean(),
  holds: z.array(holdSchema),
});
export type Holds = z.infer<typeof holdsSchema>;
export type RouterStanding = Holds['state'];

/** A snapshot of what a router runs, taken before it discards its model. */
export interface Running {
  readonly position: Position;
  readonly state: RouterStanding;
  readonly configs: readonly Entity[];
  /** The latest `updatedAt` of the router's entity and of these configs. */
  readonly changedAt: number;
}

export function standingIn(model: Model, router: string): RouterStanding {
  const entity = model.get('router', router);
  return entity === undefined ? 'absent' : entity.spec['disabled'] === true ? 'disabled' : 'enabled';
}

const configsIn = (model: Model, router: string): readonly Entity[] =>
  configIdsOf(model.get('router', router) ?? { spec: {} }).flatMap((id) => model.get('config', id) ?? []);

/** @param earlier the holds of an earlier loss */
export function runningIn(model: Model, router: string, position: Position, earlier: Holds | null): Running {
  const holds = earlier?.holds.filter((hold) => !isSuperseded(hold, model, router)) ?? [];
  const own = standingIn(model, router) === 'enabled' ? configsIn(model, router) : [];
  const free = own.filter((config) => !holds.some(({ type }) => type === typeOfConfig(config)));
  const configs = [...free, ...holds.flatMap(({ config }) => config ?? [])];
  const changedAt = Math.max(model.get('router', router)?.updatedAt ?? 0, ...configs.map(({ updatedAt }) => updatedAt));
  return {
    position,
    state: (holds.length > 0 ? earlier?.state : undefined) ?? standingIn(model, router),
    configs,
    changedAt,
  };
}

const hashOf = (data: unknown): string => (data == null ? 'none' : dataHashOf(data));
const stableHashIn = (model: Model, router: string, type: string): string => {
  const config = configOf(model, model.get('router', router), type);
  return hashOf(config && (config.spec['data'] ?? {}));
};

/** The holds of a router that has replaced a lost model with the cluster's. Null if it has nothing to hold. */
export function beginHolds(before: Running, model: Model, router: string, position: Position): Holds | null {
  const types = new Set([...before.configs, ...configsIn(model, router)].map(typeOfConfig));
  const holds = [...types].flatMap((type): Hold | [] => {
    const config = before.configs.find((each) => typeOfConfig(each) === type) ?? null;
    const offered = configOf(model, model.get('router', router), type);
    const isSame = hashOf(config && dataOfConfig(config, router)) === hashOf(effectiveData(model, router, type));
    if (isSame || (offered !== undefined && isNewer(offered, config, before.changedAt))) return [];
    const next = offered && nextOfConfig(offered);
    return { type, config, insteadOf: [stableHashIn(model, router, type), ...(next ? [hashOf(next.data)] : [])] };
  });
  return followHolds(
    { position: before.position, state: before.state, wasListed: false, holds },
    model,
    router,
    position,
  );
}

/**
 * Whether the cluster gave the config its data after the loss, while the router was away. An entity records only the time of its
 * last write. That write may have changed only a stage, a name or a tag, so it does not count if one of those differs.
 */
function isNewer(offered: Entity, held: Entity | null, changedAt: number): boolean {
  if (offered.id !== held?.id) return offered.createdAt > changedAt && changedAt > 0;
  const labelsOf = ({ name, tags }: Entity): string => canonicalJson([name, tags]);
  return offered.updatedAt > held.updatedAt && !nextOfConfig(offered) && labelsOf(offered) === labelsOf(held);
}

/** Returns the holds that remain under this model, or null if none do. Returns `given` itself if nothing has changed. */
export function followHolds(given: Holds, model: Model, router: string, position: Position): Holds | null {
  const standing = standingIn(model, router);
  const isStopped = standing === 'disabled' || (standing === 'absent' && given.wasListed);
  if (isStopped || isOperatorDecision(given.position, position)) return null;
  if (given.holds.length === 0) return null;
  const wasListed = standing !== 'absent';
  const isSame = wasListed === given.wasListed && position.timeline.id === given.position.timeline.id;
  return isSame ? given : { ...given, position, wasListed };
}

/**
 * Whether the cluster has got newer data since the hold began. The hold is kept until the program has accepted that data, so that
 * an undo returns to the held data.
 */
export function isSuperseded({ type, insteadOf }: Hold, model: Model, router: string): boolean {
  return !insteadOf.includes(stableHashIn(model, router, type));
}

/**
 * Whether an operator has decided about the lost data. An adoption, a restore and a recovery each begin a new timeline. A
 * migration does too, but is no such decision.
 */
function isOperatorDecision(from: Position, to: Position): boolean {
  const isMigration = from.indexType !== to.indexType && to.timeline.epoch === from.timeline.epoch + 1;
  return from.timeline.id !== to.timeline.id && !isMigration;
}

/** Whether the hold applies now. A stage of a later rollout only suspends it, so that an abort returns to the held data. */
export function isInForce({ type, insteadOf }: Hold, model: Model, router: string): boolean {
  return insteadOf.includes(hashOf(effectiveData(model, router, type)));
}
