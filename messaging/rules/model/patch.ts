/**
 * Patches of entities: applying one, and computing the one between two states. Users choose the keys of these maps, so
 * a key such as `constructor` is never looked up in a map's prototype.
 */

import { canonicalJson } from '../../wire/model/entity-hash.js';
import type { Entity, EntityPatch } from '../../wire/schemas/model.js';

/** The fields of an entity that an operator sets. The state machine sets versions and times. */
export type Content = Pick<Entity, 'name' | 'tags' | 'spec'>;

export function patched(content: Content, patch: EntityPatch): Content {
  return {
    name: patch.name ?? content.name,
    tags: patch.tags === undefined ? content.tags : merge(content.tags, patch.tags),
    spec: patch.spec === undefined ? content.spec : merge(content.spec, patch.spec),
  };
}

/** Returns the smallest patch that turns `from` into `to`. It has no keys if the two are equal. */
export function patchBetween(from: Content, to: Content): EntityPatch {
  const tags = differing(from.tags, to.tags);
  const spec = differing(from.spec, to.spec);
  return {
    ...(from.name === to.name ? {} : { name: to.name }),
    ...(Object.keys(tags).length === 0 ? {} : { tags }),
    ...(Object.keys(spec).length === 0 ? {} : { spec }),
  };
}

/** Returns the values of `to` that differ from those of `from`. A key that is missing in `to` gets the value null. */
function differing<Value>(
  from: Readonly<Record<string, Value>>,
  to: Readonly<Record<string, Value>>,
): Record<string, Value | null> {
  const keys = [...new Set([...Object.keys(from), ...Object.keys(to)])];
  return Object.fromEntries(
    keys
      .filter((key) => canonicalJson(ownValue(from, key)) !== canonicalJson(ownValue(to, key)))
      .map((key) => [key, ownValue(to, key)]),
  );
}

/** Merges `patch` into a copy of `base`, key by key. A null value deletes the key. */
export function merge<Value>(
  base: Readonly<Record<string, Value>>,
  patch: Readonly<Record<string, Value | null>>,
): Record<string, Value> {
  const merged = { ...base };
  for (const [key, value] of Object.entries(patch)) {
    if (value === null) delete merged[key];
    // An assignment to `__proto__` would drop the key before a check could refuse it.
    else if (key === '__proto__') Object.defineProperty(merged, key, { value, enumerable: true, configurable: true });
    else merged[key] = value;
  }
  return merged;
}

/** Returns the value of an own property, or null. Inherited properties such as `constructor` count as missing. */
export function ownValue<Value>(values: Readonly<Record<string, Value>>, key: string): Value | null {
  return Object.hasOwn(values, key) ? (values[key] ?? null) : null;
}
