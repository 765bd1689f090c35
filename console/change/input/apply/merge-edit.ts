/** Merges an operator's edit with a concurrent change of the same entity, value by value. Pure. */
import { isDeepStrictEqual as isEqual } from 'node:util';
import type { Content } from '../../../../messaging/rules/model/patch.js';
import { isJsonMap } from '../../../../messaging/wire/kinds/document.js';

/** A value that both sides have changed in different ways. A missing value is undefined. */
export interface Conflict {
  readonly field: string;
  readonly base: unknown;
  readonly yours: unknown;
  readonly theirs: unknown;
}

/** For each conflict, the merged content has the value of `yours`. */
export function mergeEdit(
  base: Content,
  yours: Content,
  theirs: Content,
): { readonly merged: Content; readonly conflicts: readonly Conflict[] } {
  const conflicts: Conflict[] = [];
  // Every merged value comes from the same place in one of the two sides, so each part keeps its type.
  const part = <Field extends keyof Content>(field: Field) =>
    mergeValue({ field, base: base[field], yours: yours[field], theirs: theirs[field] }, conflicts) as Content[Field];
  return { merged: { name: part('name'), tags: part('tags'), spec: part('spec') }, conflicts };
}

function mergeValue(values: Conflict, conflicts: Conflict[]): unknown {
  const { field, base, yours, theirs } = values;
  if (isEqual(yours, base)) return theirs;
  if (isEqual(theirs, base) || isEqual(theirs, yours)) return yours;
  if (isJsonMap(yours) && isJsonMap(theirs)) {
    const was = isJsonMap(base) ? base : {};
    const entries = Object.keys({ ...theirs, ...yours }).map((key) => {
      const sides = { base: valueAt(was, key), yours: valueAt(yours, key), theirs: valueAt(theirs, key) };
      return [key, mergeValue({ field: `${field}.${key}`, ...sides }, conflicts)] as const;
    });
    return Object.fromEntries(entries.filter(([, value]) => value !== undefined));
  }
  if (Array.isArray(base) && isEditedInPlace(base, yours) && isEditedInPlace(base, theirs))
    return base.map((item, at) =>
      mergeValue({ field: `${field}.${at}`, base: item, yours: yours[at], theirs: theirs[at] }, conflicts),
    );
  conflicts.push(values);
  return yours;
}

/**
 * Whether each map in a list is still recognisable at its index, because it resembles the map that was there more than
 * any other. Otherwise, merging by index could apply an edit to the wrong item.
 */
function isEditedInPlace(base: readonly unknown[], list: unknown): list is readonly unknown[] {
  if (!Array.isArray(list) || list.length !== base.length) return false;
  return list.every((item, at) => {
    if (isEqual(item, base[at])) return true;
    const kept = sharedValues(item, base[at]);
    return kept > 0 && base.every((other, index) => index === at || sharedValues(item, other) < kept);
  });
}

function sharedValues(one: unknown, other: unknown): number {
  if (!isJsonMap(one) || !isJsonMap(other)) return 0;
  return Object.entries(one).filter(([key, value]) => isEqual(value, valueAt(other, key))).length;
}

/** Undefined for a missing key, because null is a value in the data of a config. */
function valueAt(map: Readonly<Record<string, unknown>>, key: string): unknown {
  return Object.hasOwn(map, key) ? map[key] : undefined;
}
