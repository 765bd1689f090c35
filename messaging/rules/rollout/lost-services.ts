/** Finds the routers that a change takes services from. Access policies give a router its services. Pure. */

import { memoized } from '../../util/memoize.js';
import { byText, plural } from '../../util/words.js';
import { isDisabledRouter } from '../../wire/kinds/router.js';
import { entityKey } from '../../wire/model/entity-key.js';
import { haveSameLinks, isEntity, ModelGraph } from '../../wire/model/graph.js';
import type { Entity } from '../../wire/schemas/model.js';
import type { PendingWrite } from '../rollout-policy/pending-writes.js';
import { namesText } from './reports.js';
import type { Models } from './targets.js';

export interface LostServices {
  /** The routers that lose a service. One that is disabled or deleted is stopped, and is not listed. */
  readonly routers: readonly string[];
  /** Those of them that have no service left. */
  readonly cutOff: readonly string[];
  /** The names of the services that a router loses. */
  readonly services: readonly string[];
}

/** The kinds that decide which services a router has. */
export const accessKinds: readonly string[] = ['router', 'policy', 'service'];

/** Whether a write can take a service from a router that stays enabled. */
export function mayTakeServices({ type, kind, patch: { spec = {} } }: PendingWrite): boolean {
  if (type === 'deleted') return kind === 'policy' || kind === 'service';
  return type === 'updated' && (kind === 'policy' || (accessKinds.includes(kind) && 'roleAttributes' in spec));
}

/** The result is computed once for each pair of models. */
export const lostServices = ({ before, after }: Models): LostServices | undefined => lossFrom(before)(after).lost;

const lossFrom = memoized((before: readonly Entity[]) =>
  memoized((after: readonly Entity[]) => ({ lost: lossBetween(before, after) })),
);

export const cutOffBy = (change: Models): readonly string[] => lostServices(change)?.cutOff ?? [];

function lossBetween(before: readonly Entity[], after: readonly Entity[]): LostServices | undefined {
  if (!before.some(({ kind }) => kind === 'policy')) return undefined;
  const old = accessPart(before);
  const next = accessPart(after);
  const isKept = ([key, entity]: [string, Entity]): boolean => {
    const kept = next.get(key);
    return kept !== undefined && haveSameLinks(entity, kept);
  };
  if (old.entries().every(isKept)) return undefined;
  const was = grantsOf(old);
  const will = grantsOf(next);
  const enabled = [...was.keys()].filter((id) => next.has(entityKey({ kind: 'router', id })));
  // Routers with the same policies have the same services, so a large fleet needs few comparisons.
  const alike = Map.groupBy(enabled, (id) =>
    [was, will].map((of) => of.get(id)?.map(({ policy }) => policy)).join('|'),
  );
  const routers = [] as string[];
  const cutOff = [] as string[];
  const lost = new Set<string>();
  for (const ids of alike.values()) {
    const [had = [], has = []] = [was, will].map((of) => of.get(ids[0] ?? ''));
    const missing = had.flatMap(({ services }) => [...services].filter((id) => !has.some((of) => of.services.has(id))));
    for (const id of missing) lost.add(old.get(entityKey({ kind: 'service', id }))?.name ?? id);
    if (missing.length > 0) routers.push(...ids);
    if (has.length === 0) cutOff.push(...ids);
  }
  return lost.size === 0
    ? undefined
    : { routers: routers.sort(byText), cutOff: cutOff.sort(byText), services: [...lost].sort(byText) };
}

export function lossText({ routers, cutOff, services }: LostServices): string {
  const named = (ids: readonly string[], noun: string) => `${plural(ids.length, noun)} (${namesText(ids, ids.length)})`;
  const loss = `this takes ${named(services, 'service')} from ${named(routers, 'router')}`;
  if (cutOff.length === 0) return loss;
  const whom = cutOff.length < routers.length ? named(cutOff, 'router') : cutOff.length > 1 ? 'them' : 'it';
  return `${loss}, and leaves ${whom} WITHOUT ANY SERVICE`;
}

function accessPart(model: readonly Entity[]): ReadonlyMap<string, Entity> {
  const part = model.filter((entity) => accessKinds.includes(entity.kind) && !isDisabledRouter(entity));
  return new Map(part.map((entity) => [entityKey(entity), entity]));
}

/** For each router that has a service, the policies that give it one. */
function grantsOf(model: ReadonlyMap<string, Entity>) {
  const graph = new ModelGraph(model.values());
  const grants = new Map<string, { readonly policy: string; readonly services: ReadonlySet<string> }[]>();
  for (const policy of model.values().filter(({ kind }) => kind === 'policy')) {
    const selected = graph.linksOf(policy).flatMap((link) => (isEntity(link) ? link : [...link.children.keys()]));
    const services = new Set(selected.flatMap(({ entity }) => (entity?.kind === 'service' ? entity.id : [])));
    const grant = { policy: policy.id, services };
    for (const router of services.size > 0 ? graph.audienceOf(policy) : [])
      grants.set(router, [...(grants.get(router) ?? []), grant]);
  }
  return grants;
}
