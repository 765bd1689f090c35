/**
 * A cluster that starts on an older copy has data that was withdrawn since. All routers would load it together, so each *holds*
 * the configs that it had, until an operator decides or the config gets newer data. Pure.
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
  /** The hashes of the data that the cluster had in its place. */
  insteadOf: z.array(z.string()),
});
export type Hold = z.infer<typeof holdSchema>;

export const holdsSchema = z.object({
  /** A position on the timeline on which the holds apply. */
  position: positionSchema,
  /** What the router was in the lost history. */
  state: z.enum(['enabled', 'disabled', 'absent']),
  /** Whether the cluster has had the router's entity since the loss. Its absence is then a deletion. */
  wasListed: z.boolean(),
  holds: z.array(holdSchema),
});
export type Holds = z.infer<typeof holdsSchema>;
export type RouterStanding = Holds['state'];

/** What a router runs before it gives up its model. */
export interface Running {
  readonly position: Position;
  readonly state: RouterStanding;
  readonly configs: readonly Entity[];
  /** The newest time in these entities. */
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
 * Whether the cluster gave the config its data after the loss, while the router was away. An entity has only the time of its
 * last write, so that write must not be explained by a stage, a name or a tag.
 */
function isNewer(offered: Entity, held: Entity | null, changedAt: number): boolean {
  if (offered.id !== held?.id) return offered.createdAt > changedAt && changedAt > 0;
  const labelsOf = ({ name, tags }: Entity): string => canonicalJson([name, tags]);
  return offered.updatedAt > held.updatedAt && !nextOfConfig(offered) && labelsOf(offered) === labelsOf(held);
}

/** Returns the holds that remain in this model, which are `given` itself if nothing has changed. */
export function followHolds(given: Holds, model: Model, router: string, position: Position): Holds | null {
  const standing = standingIn(model, router);
  const isStopped = standing === 'disabled' || (standing === 'absent' && given.wasListed);
  if (isStopped || isDecision(given.position, position)) return null;
  if (given.holds.length === 0) return null;
  const wasListed = standing !== 'absent';
  const isSame = wasListed === given.wasListed && position.timeline.id === given.position.timeline.id;
  return isSame ? given : { ...given, position, wasListed };
}

/** Whether the cluster has newer data. The hold ends only when the program takes it, so that an undo returns to the held data. */
export function isSuperseded({ type, insteadOf }: Hold, model: Model, router: string): boolean {
  return !insteadOf.includes(stableHashIn(model, router, type));
}

/** An adoption, a restore and a recovery each begin a timeline. So does a migration, which says nothing about the data. */
function isDecision(from: Position, to: Position): boolean {
  const isMigration = from.indexType !== to.indexType && to.timeline.epoch === from.timeline.epoch + 1;
  return from.timeline.id !== to.timeline.id && !isMigration;
}

/** A stage of a later rollout lifts a hold only for its own duration, so that an abort returns to the held data. */
export function isInForce({ type, insteadOf }: Hold, model: Model, router: string): boolean {
  return insteadOf.includes(hashOf(effectiveData(model, router, type)));
}
