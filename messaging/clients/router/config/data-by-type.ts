/** Takes the data of a handler apart into that of each config type. Pure. */

import { dataHashOf } from '../../../wire/kinds/config.js';
import { isJsonMap } from '../../../wire/kinds/document.js';
import { type Content, contentOf } from './config-store.js';
import type { ConfigTypes } from './effective-config.js';

/** Null if the data has no config of this type. */
export function dataOfType(types: ConfigTypes, data: unknown, type: string): unknown {
  if (typeof types === 'string') return data ?? null;
  return isJsonMap(data) && Object.hasOwn(data, type) ? data[type] : null;
}

/** The data with another config of one type; null if no config is left. */
export function withDataOfType(types: readonly string[], data: unknown, type: string, part: unknown): unknown {
  const parts = types.map((each) => [each, each === type ? part : dataOfType(types, data, each)]);
  const present = parts.filter(([, each]) => each !== null);
  return present.length === 0 ? null : Object.fromEntries(present);
}

/** A hash for each type, which stays the same when the config of another type changes. */
export function keysByType(types: ConfigTypes, data: unknown): readonly string[] {
  return [types].flat().map((type) => contentOf({ type, part: dataOfType(types, data, type) }).key);
}

export function changedKeysByType(types: ConfigTypes, data: unknown, previous: unknown): readonly string[] {
  const known = keysByType(types, previous);
  return keysByType(types, data).filter((key) => !known.includes(key));
}

/** The entries of `runs` in a report. */
export function hashesByType(types: ConfigTypes, content: Content | null): (readonly [string, string])[] {
  return [types].flat().map((type) => {
    const data = content && dataOfType(types, content.data, type);
    return [type, content === null ? 'unknown' : data === null ? 'none' : dataHashOf(data)];
  });
}
