/** Determines what a set of changes does to what each router runs: the data of its configs, while it is enabled. Pure. */

import { configIdsOf, nextOfConfig, typeOfConfig } from '../../wire/kinds/config.js';
import { canonicalJson } from '../../wire/model/entity-hash.js';
import type { Entity } from '../../wire/schemas/model.js';
import { type AppliedReport, lostTypesOf, programOf } from './programs.js';

export interface RouterEffect {
  /** The router is deleted or disabled, or loses a config without a successor. No health check can object to that. */
  readonly stops: boolean;
  /** The config types of which the router gets new data. Only with one is its report evidence about the change. */
  readonly changedTypes: readonly string[];
}

/**
 * Returns the effects by router id, without the routers that run the same as before.
 * @param before the model before the changes, or a part of it that has the routers of interest and their configs
 * @param after the same part after the changes
 * @param ignores whether a router would not take up a config of this type in place of the lost one
 */
export function routerEffects(
  before: readonly Entity[],
  after: readonly Entity[],
  ignores: (router: string, type: string, lost: string) => boolean = () => false,
): ReadonlyMap<string, RouterEffect> {
  const was = dataByRouter(before);
  const will = dataByRouter(after);
  const effects = new Map<string, RouterEffect>();
  for (const id of new Set([...was.keys(), ...will.keys()])) {
    const old = was.get(id);
    const next = will.get(id);
    const changedTypes = [...(next ?? [])].filter(([type, data]) => old?.get(type) !== data).map(([type]) => type);
    const added = changedTypes.filter((type) => !old?.has(type));
    const isKept = (type: string): boolean =>
      next?.has(type) || added.some((other) => areVersionsOfOneType(type, other) && !ignores(id, other, type));
    const stops = old !== undefined && (next === undefined || ![...old.keys()].every(isKept));
    if (stops || changedTypes.length > 0) effects.set(id, { stops, changedTypes });
  }
  return effects;
}

/** The config types that a router gains, loses, or gets new data of. */
export function touchedTypesIn({
  before,
  after,
}: Readonly<Record<'before' | 'after', readonly Entity[]>>): (router: string) => readonly string[] {
  const was = dataByRouter(before);
  const will = dataByRouter(after);
  return (router) => {
    const old = was.get(router);
    const next = will.get(router);
    return [...(old?.keys() ?? []), ...(next?.keys() ?? [])].filter((type) => old?.get(type) !== next?.get(type));
  };
}

/** A config of which a router gets new data, with that data as canonical JSON. */
export type NewData = Readonly<Record<'id' | 'type' | 'data', string>>;

export function newDataByRouter(
  before: readonly Entity[],
  after: readonly Entity[],
  effects = routerEffects(before, after),
): ReadonlyMap<string, readonly NewData[]> {
  const readers = new Map(after.filter(({ kind }) => kind === 'config').map((each) => [each.id, dataReader(each)]));
  const newDataOf = (router: Entity) =>
    configIdsOf(router).flatMap((id) => {
      const [type, data] = readers.get(id)?.(router.id) ?? ['', ''];
      return effects.get(router.id)?.changedTypes.includes(type) ? { id, type, data } : [];
    });
  return new Map(
    after.filter(({ kind, id }) => kind === 'router' && effects.has(id)).map((each) => [each.id, newDataOf(each)]),
  );
}

/**
 * Returns the cause if a router reports that it serves neither a type that it has lost nor the replacement. Removing a
 * config without a replacement is a request to stop. Without a policy, so is every other stop that the plan names.
 * @param types the types of the router's configs
 */
export function unintendedStop(
  { before, after }: { readonly before: readonly string[]; readonly after: readonly string[] },
  report: AppliedReport,
  isUnderPolicy: boolean,
): string | undefined {
  const added = after.filter((type) => !before.includes(type));
  const isServed = (type: string): boolean => programOf(report, type)?.lostTypes.includes(type) === false;
  for (const lost of lostTypesOf(report).filter((type) => before.includes(type) && !after.includes(type))) {
    const versions = added.filter((type) => areVersionsOfOneType(lost, type));
    if (!isUnderPolicy && (versions.length === 0 || report.isAgent)) continue;
    const successors = versions.length > 0 ? versions : added;
    if (successors.length > 0 && !successors.some(isServed))
      return `it stopped serving ${lost}, and has not taken up ${successors.join(' or ')}`;
  }
  return undefined;
}

/** Whether the names differ only in their version, as `proxy`, `proxy.v1` and `proxy.v2beta1` do. */
function areVersionsOfOneType(one: string, other: string): boolean {
  const version = /[._-]?v?\d+(?:\.\d+|alpha\d*|beta\d*)*$/;
  return one.replace(version, '') === other.replace(version, '');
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
export function dataReader(config: Entity): (router: string) => readonly [type: string, data: string] {
  const next = nextOfConfig(config);
  const stable = canonicalJson(config.spec['data'] ?? {});
  const staged = canonicalJson(next?.data ?? {});
  const early = new Set(next?.routers);
  return (router) => [typeOfConfig(config), early.has(router) ? staged : stable];
}

export function isDisabledRouter(entity: Entity | null | undefined): boolean {
  return entity?.kind === 'router' && entity.spec['disabled'] === true;
}
