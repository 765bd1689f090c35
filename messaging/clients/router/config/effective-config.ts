/** Finds the config that a router should run, which is the staged data once a rollout has reached the router. Pure. */
import { configOf, dataOfConfig } from '../../../wire/kinds/config.js';
import { isJsonMap, type JsonMap } from '../../../wire/kinds/document.js';
import type { Entity } from '../../../wire/schemas/model.js';
import type { ModelView } from '../model-view.js';

/** The config type of a handler, or a list of types whose configs are applied together. */
export type ConfigTypes = string | readonly string[];

export interface EffectiveConfig {
  readonly config: Entity;
  readonly data: JsonMap;
}

/** Undefined if the router has no config of this type, is disabled, or is not in the model. */
export function effectiveConfig(
  model: Pick<ModelView, 'get'>,
  routerId: string,
  type: string,
): EffectiveConfig | undefined {
  const router = model.get('router', routerId);
  if (router?.spec['disabled'] === true) return undefined;
  return withDataFor(routerId, configOf(model, router, type));
}

export function withDataFor(routerId: string, config: Entity | null | undefined): EffectiveConfig | undefined {
  const data = config && dataOfConfig(config, routerId);
  return config && isJsonMap(data) ? { config, data } : undefined;
}

/** The data for a handler; null without a config. For a list, it maps each type that the router has to its data. */
export function effectiveData(model: Pick<ModelView, 'get'>, routerId: string, types: ConfigTypes): JsonMap | null {
  return joinedData(types, (type) => effectiveConfig(model, routerId, type)?.data ?? null);
}

export function joinedData(types: ConfigTypes, dataOf: (type: string) => JsonMap | null): JsonMap | null {
  if (typeof types === 'string') return dataOf(types);
  const present = types.map((type) => [type, dataOf(type)]).filter(([, data]) => data !== null);
  return present.length === 0 ? null : Object.fromEntries(present);
}

/** Whether a change of this entity can change the configs of the router. */
export const concernsConfigsOf = (router: string, { kind, id }: Entity): boolean =>
  kind === 'config' || (kind === 'router' && id === router);
