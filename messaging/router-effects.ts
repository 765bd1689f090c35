/** Determines what a set of changes does to what each router runs: the data of its configs, while it is enabled. Pure. */
import { canonicalJson } from './entity-hash.js';
import { configIdsOf, nextOfConfig, typeOfConfig } from './kinds/config.js';
import type { Entity } from './schemas/model.js';

export interface RouterEffect {
  /** The router is deleted or disabled, or loses its config of a type. No health check can object to that. */
  readonly stops: boolean;
  /** The router gets config data that it did not run before, so its report is evidence about the change. */
  readonly getsNewData: boolean;
}

/**
 * Returns the effects by router id, without the routers that run the same as before.
 * @param before the model before the changes, or a part of it that has the routers of interest and their configs
 * @param after the same part after the changes
 */
export function routerEffects(before: readonly Entity[], after: readonly Entity[]): ReadonlyMap<string, RouterEffect> {
  const [was, will] = [dataByRouter(before), dataByRouter(after)];
  const effects = new Map<string, RouterEffect>();
  for (const id of new Set([...was.keys(), ...will.keys()])) {
    const [old, next] = [was.get(id), will.get(id)];
    const stops = old !== undefined && (next === undefined || [...old.keys()].some((type) => !next.has(type)));
    const getsNewData = [...(next ?? [])].some(([type, data]) => old?.get(type) !== data);
    if (stops || getsNewData) effects.set(id, { stops, getsNewData });
  }
  return effects;
}

/** For each enabled router, the data that it runs for each config type, as canonical JSON. */
function dataByRouter(model: readonly Entity[]): ReadonlyMap<string, ReadonlyMap<string, string>> {
  const configs = new Map(model.filter(({ kind }) => kind === 'config').map((each) => [each.id, dataReader(each)]));
  const dataOf = (router: Entity) =>
    configIdsOf(router)
      .flatMap((id) => configs.get(id) ?? [])
      .map((read) => read(router.id));
  const enabled = model.filter(({ kind, spec }) => kind === 'router' && spec['disabled'] !== true);
  return new Map(enabled.map((router) => [router.id, new Map(dataOf(router))]));
}

/** Serializes a config once, however many routers share it. The routers of a rollout's stages run its staged data. */
function dataReader(config: Entity): (router: string) => readonly [type: string, data: string] {
  const next = nextOfConfig(config);
  const [stable, staged] = [canonicalJson(config.spec['data'] ?? {}), canonicalJson(next?.data ?? {})];
  const early = new Set(next?.routers);
  return (router) => [typeOfConfig(config), early.has(router) ? staged : stable];
}
