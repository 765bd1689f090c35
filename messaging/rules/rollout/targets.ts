/**
 * The table of a change's targets: one row for each router and config type whose data differs before and after the change.
 * Whatever needs to know who gets which data reads this table. The state machine does too, so a change of its results needs a
 * feature gate. Pure.
 *
 * Example: the routers a and b use the config `web`. A change edits `web`, and disables b.
 *
 *   router  type    config  from         to
 *   a       web.v1  web     {"port":80}  {"port":81}
 *   b       web.v1  web     {"port":80}  null
 */

import { memoized } from '../../util/memoize.js';
import { configIdsOf, nextOfConfig, typeOfConfig } from '../../wire/kinds/config.js';
import { isDisabledRouter } from '../../wire/kinds/router.js';
import { canonicalJson } from '../../wire/model/entity-hash.js';
import { byIdOfKind } from '../../wire/model/entity-key.js';
import type { Entity } from '../../wire/schemas/model.js';

/** The model before and after a change, or a part of it that has the routers of interest and their configs. */
export type Models = Readonly<Record<'before' | 'after', readonly Entity[]>>;

export interface Target {
  readonly router: string;
  readonly type: string;
  /** The config that has the new data, or the one that the router loses. */
  readonly config: string;
  /** The data as canonical JSON. Null if the router has no config of the type, or is disabled. */
  readonly from: string | null;
  readonly to: string | null;
}

/** A row that gives its router new data. Only with such a row is the router's report evidence about the change. */
export type NewData = Target & { readonly to: string };

export interface AllowedChange extends Models {
  /** The ids of the configs, or of their types, that the writer takes from routers on purpose. */
  readonly allowRemoval?: readonly string[] | undefined;
}

export const isAllowedRemoval = ({ to, config, type }: Target, allowed: readonly string[] = []): boolean =>
  to === null && (allowed.includes(config) || allowed.includes(type));

/** Whether a router would not take up a config of this type in place of the lost one. */
export type IgnoresSuccessor = (router: string, type: string, lost: string) => boolean;

export class Targets {
  /** The routers that have rows, and those that the change disables or deletes. */
  readonly routers: readonly string[];
  readonly #rows = new Map<string, readonly Target[]>();
  readonly #switchedOff = new Set<string>();

  constructor(before: Served, after: Served) {
    for (const router of new Set([...before.keys(), ...after.keys()])) {
      const rows = rowsBetween(router, before.get(router), after.get(router));
      if (!after.has(router)) this.#switchedOff.add(router);
      if (rows.length > 0 || !after.has(router)) this.#rows.set(router, rows);
    }
    this.routers = [...this.#rows.keys()];
  }

  has(router: string): boolean {
    return this.#rows.has(router);
  }

  of(router: string): readonly Target[] {
    return this.#rows.get(router) ?? [];
  }

  newDataOf(router: string): readonly NewData[] {
    return this.of(router).filter((row): row is NewData => row.to !== null);
  }

  /** The config types of which the router gets new data. */
  changedTypesOf(router: string): readonly string[] {
    return this.newDataOf(router).map(({ type }) => type);
  }

  /** Those, and the types that it loses. */
  touchedTypesOf(router: string): readonly string[] {
    return this.of(router).map(({ type }) => type);
  }

  /** The rows that a stage can try: new data, and the removals that the writer allows. */
  stagedRowsOf(router: string, allowRemoval?: readonly string[]): readonly Target[] {
    return this.of(router).filter((row) => row.to !== null || isAllowedRemoval(row, allowRemoval));
  }

  /** Whether the router is deleted or disabled, or loses a config without a successor. No health check can object to that. */
  stops(router: string, ignores?: IgnoresSuccessor, allowRemoval?: readonly string[]): boolean {
    const rows = this.of(router);
    const hasSuccessor = ({ type: lost }: Target): boolean =>
      rows.some(
        ({ type, from }) => from === null && areVersionsOfOneType(lost, type) && !ignores?.(router, type, lost),
      );
    const isLost = (row: Target) => row.to === null && !isAllowedRemoval(row, allowRemoval) && !hasSuccessor(row);
    return this.#switchedOff.has(router) || rows.some(isLost);
  }
}

/** The table is computed once for each pair of models, so a caller need not pass it on. */
export function targetsOf({ before, after }: Models): Targets {
  return targetsFrom(before)(after);
}

const targetsFrom = memoized((before: readonly Entity[]) =>
  memoized((after: readonly Entity[]) => new Targets(servedIn(before), servedIn(after))),
);

type ByType = ReadonlyMap<string, { readonly config: string; readonly data: string }>;
/** What each enabled router runs. */
type Served = ReadonlyMap<string, ByType>;

function rowsBetween(router: string, was: ByType = new Map(), will: ByType = new Map()): readonly Target[] {
  const rows: Target[] = [];
  for (const [type, { config, data }] of will) {
    const from = was.get(type)?.data ?? null;
    if (from !== data) rows.push({ router, type, config, from, to: data });
  }
  for (const [type, { config, data }] of was)
    if (!will.has(type)) rows.push({ router, type, config, from: data, to: null });
  return rows;
}

function servedIn(model: readonly Entity[]): Served {
  const configs = byIdOfKind(model, 'config');
  const servedBy = (router: Entity): ByType =>
    new Map(
      configIdsOf(router)
        .flatMap((id) => configs.get(id) ?? [])
        .map((config) => [typeOfConfig(config), { config: config.id, data: dataReader(config)(router.id) }]),
    );
  const enabled = model.filter((each) => each.kind === 'router' && !isDisabledRouter(each));
  return new Map(enabled.map((router) => [router.id, servedBy(router)]));
}

/**
 * Serializes a config once, however many routers and models share it. The routers of a rollout's stages run its staged data.
 * Without a router, the reader returns the stable data.
 */
export const dataReader = memoized((config: Entity) => {
  const next = nextOfConfig(config);
  const stable = canonicalJson(config.spec['data'] ?? {});
  const staged = canonicalJson(next?.data ?? {});
  const early = new Set<string | undefined>(next?.routers);
  return (router?: string): string => (early.has(router) ? staged : stable);
});

/** Whether the names differ only in their version, as `proxy`, `proxy.v1` and `proxy.v2beta1` do. */
export function areVersionsOfOneType(one: string, other: string): boolean {
  const version = /[._-]?v?\d+(?:\.\d+|alpha\d*|beta\d*)*$/;
  return one.replace(version, '') === other.replace(version, '');
}
