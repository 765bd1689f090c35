/** Decides whether two rollouts may run side by side: they must share no entity and no program. Pure. */

import { configIdsOf, typeOfConfig } from '../../wire/kinds/config.js';
import { findKind } from '../../wire/kinds/index.js';
import { partOf } from '../../wire/model/changed-configs.js';
import { entityKey } from '../../wire/model/entity-key.js';
import type { Entity } from '../../wire/schemas/model.js';
import type { PendingWrite } from '../rollout-policy/pending-writes.js';
import { type AppliedReport, programOf } from './programs.js';

export interface FootprintModel {
  get(kind: string, id: string): Entity | undefined;
  /** The ids of the routers that refer to a config. */
  usersOf(config: string): readonly string[];
}

/** What the writes of a rollout touch. Entities are named `KIND/ID`. */
export interface Footprint {
  /** For each written entity: true if it is written as a whole, and false for a router of which only some references change. */
  readonly written: ReadonlyMap<string, boolean>;
  /** The entities to which the writes add a reference. */
  readonly referenced: ReadonlySet<string>;
  /** The configs given to routers that had none. A first config does not wait for new data, so these only have to exist. */
  readonly needed: ReadonlySet<string>;
  /** The entities that the writes create or delete. */
  readonly transient: ReadonlySet<string>;
  /** By router, the config types whose data changes. */
  readonly types: ReadonlyMap<string, ReadonlySet<string>>;
}

/** The model may have some of the writes already. */
export function footprintOf(writes: readonly PendingWrite[], model: FootprintModel): Footprint {
  const [written, referenced, needed] = [new Map<string, boolean>(), new Set<string>(), new Set<string>()];
  const types = new Map<string, Set<string>>();
  const typeOf = new Map<string, string | undefined>();
  for (const { kind, type, id, patch } of writes)
    if (kind === 'config' && type === 'created') typeOf.set(id, typeOfConfig({ spec: patch.spec ?? {} }));
  const touch = (router: string, config: string): void => {
    const type = typeOf.getOrInsertComputed(
      config,
      () => [model.get('config', config) ?? []].flat().map(typeOfConfig)[0],
    );
    if (type !== undefined) types.getOrInsertComputed(router, () => new Set()).add(type);
  };
  for (const write of writes) {
    const { kind, type, id, changedConfigs } = write;
    const { spec = {} } = write.patch;
    written.set(entityKey(write), written.get(entityKey(write)) === true || partOf(write) === undefined);
    if (kind === 'config' && spec['data'] !== undefined) for (const router of model.usersOf(id)) touch(router, id);
    if (kind === 'config' && type !== 'created') continue;
    const had = configIdsOf((kind === 'router' && model.get(kind, id)) || { spec: {} });
    const references = type === 'created' ? (findKind(kind)?.references(spec) ?? []) : [];
    const added = configIdsOf({ spec }).filter((config) => changedConfigs?.includes(config) ?? !had.includes(config));
    for (const each of [...references, ...added.map((id) => ({ kind: 'config', id }))])
      (kind === 'router' && had.length === 0 ? needed : referenced).add(entityKey(each));
    if (kind !== 'router') continue;
    const isWhole = type !== 'updated' || spec['disabled'] !== undefined;
    const assigned = spec['configs'] === undefined ? [] : (changedConfigs ?? [...had, ...added]);
    for (const config of isWhole ? [...had, ...added] : assigned) touch(id, config);
  }
  const transient = new Set(writes.filter(({ type }) => type !== 'updated').map(entityKey));
  return { written, referenced, needed, transient, types };
}

/**
 * Names what the two share, such as `the config web`. Undefined if they share nothing.
 * @param appliedOf the last report of a router, which says which types belong to one rule
 */
export function overlapOf(
  one: Footprint,
  other: Footprint,
  appliedOf: (router: string) => AppliedReport | undefined,
): string | undefined {
  const isShared = ([key, isWhole]: readonly [string, boolean]): boolean =>
    other.referenced.has(key) || (other.written.has(key) && (isWhole || other.written.get(key) === true));
  const key =
    one.written.entries().find(isShared)?.[0] ??
    one.referenced.values().find((each) => other.written.has(each)) ??
    [...one.needed.intersection(other.transient), ...other.needed.intersection(one.transient)][0];
  if (key !== undefined) return `the ${key.replace('/', ' ')}`;
  for (const [router, types] of one.types) {
    const others = other.types.get(router);
    for (const type of others === undefined ? [] : types) {
      const program = programOf(appliedOf(router), type)?.types ?? [type];
      if (program.some((each) => others?.has(each))) return `the program for ${program.join(' and ')} on ${router}`;
    }
  }
  return undefined;
}
