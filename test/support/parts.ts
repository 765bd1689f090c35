/** The simplest definition of a router's part of the model, as a reference for tests, the simulator and benchmarks. */

import type { Entity, ModelView } from '../../messaging/index.js';
import { configIdsOf, typeOfConfig } from '../../messaging/wire/kinds/config.js';
import { selectionOf, selects } from '../../messaging/wire/kinds/selection.js';
import { byKindAndId, canonicalJson } from '../../messaging/wire/model/entity-hash.js';

/** Returns a function that gives the part of a router, sorted by kind and id. */
export function partsOf(entities: Iterable<Entity>): (router: string) => readonly Entity[] {
  const all = new Map([...entities].map((each) => [keyOf(each), each]));
  const kinds = Map.groupBy(all.values(), ({ kind }) => kind);
  const named = (kind: string, ids: readonly string[]) => ids.flatMap((id) => all.get(keyOf({ kind, id })) ?? []);
  return (router) => {
    const [self] = named('router', [router]);
    if (self === undefined) return [];
    const policies = (kinds.get('policy') ?? []).filter((each) => selects(selectionOf(each, 'routerRoles'), self));
    const joined = (kind: 'service' | 'identity') =>
      policies
        .map((policy) => selectionOf(policy, `${kind}Roles`))
        .flatMap((selection) => (kinds.get(kind) ?? []).filter((each) => selects(selection, each)));
    const holders = [self, ...joined('service')];
    const configs = named('config', holders.flatMap(configIdsOf));
    const types = named('configType', configs.map(typeOfConfig));
    return [...new Set([...holders, ...policies, ...joined('identity'), ...configs, ...types])].sort(byKindAndId);
  };
}

export function bySpecification(entities: Iterable<Entity>, router: string): readonly Entity[] {
  return partsOf(entities)(router);
}

/** Compares a router's model with what it should hold, entity by entity, and describes the first difference. */
export function differenceOf(model: ModelView, expected: readonly Entity[]): string | undefined {
  for (const entity of expected) {
    const held = model.get(entity.kind, entity.id);
    if (held === undefined) return `lacks ${keyOf(entity)}`;
    if (canonicalJson(held) !== canonicalJson(entity)) return `holds another ${keyOf(entity)}`;
  }
  return model.size === expected.length ? undefined : `holds ${model.size} entities instead of ${expected.length}`;
}

function keyOf({ kind, id }: Pick<Entity, 'kind' | 'id'>): string {
  return `${kind}/${id}`;
}
