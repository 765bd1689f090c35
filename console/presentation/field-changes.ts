/** The differences between two versions of an entity, field by field. Pure. */

import { differs, type FieldChange, hasLines, innerChanges, rowsOf } from '../../messaging/rules/model/line-diff.js';
import { ownValue } from '../../messaging/rules/model/patch.js';
import { withMasks } from '../../messaging/util/masks.js';
import { isJsonMap } from '../../messaging/wire/kinds/document.js';
import { canonicalJson } from '../../messaging/wire/model/entity-hash.js';
import type { Entity, EntityPatch } from '../../messaging/wire/schemas/model.js';
import { withFileChanges } from '../contents/file-changes.js';
import { lineLengthMax } from './changed-places.js';

export type { FieldChange };

/** The differences between an entity and its edited document: name, tags and spec fields, by key. */
export function fieldChanges(
  base: Pick<Entity, 'name' | 'tags' | 'spec'> | null,
  document: EntityPatch,
): readonly FieldChange[] {
  const before = { name: base?.name, tags: base?.tags ?? {}, spec: base?.spec ?? {} };
  const named: readonly FieldChange[] = [{ field: 'name', before: before.name, after: document.name ?? before.name }];
  const all = [
    ...named,
    ...keyed('tags', before.tags, document.tags ?? {}),
    ...keyed('spec', before.spec, document.spec ?? {}),
  ];
  return all.filter(differs);
}

/** Expands changes of nested data for display, into one change per path, such as `spec.data.targets.0.port`. */
export function inDetail(changes: readonly FieldChange[]): readonly FieldChange[] {
  return changes.flatMap((change) => {
    const { field, before, after } = change;
    const isSameList = Array.isArray(before) && Array.isArray(after) && before.length === after.length;
    if (!(isJsonMap(before) && isJsonMap(after)) && !(isSameList && before.some(isJsonMap))) return [change];
    return inDetail(innerChanges(field, before, after));
  });
}

/**
 * The changes for people to read: without secrets, and split until each is short, or is one text.
 */
export function shownChanges(changes: readonly FieldChange[]): readonly FieldChange[] {
  return withMasks(changes.map((change) => withFileChanges(change))).flatMap(split);
}

const isLong = (value: unknown): boolean => hasLines(value) || (JSON.stringify(value) ?? '').length > lineLengthMax;

function split(change: FieldChange): readonly FieldChange[] {
  const { field, before, after } = change;
  if (!isLong(before) && !isLong(after)) return inDetail([change]);
  const sides = [before, after].filter((side) => side !== undefined);
  if (sides.every((side) => typeof side === 'string')) return [change];
  if (Array.isArray(before) && Array.isArray(after)) return itemChanges(field, before, after).flatMap(split);
  if (sides.length === 1 || sides.every(isJsonMap))
    return innerChanges(field, before ?? {}, after ?? {}).flatMap(split);
  return [
    { ...change, after: undefined },
    { ...change, before: undefined },
  ].flatMap(split);
}

/** The items that were added, removed or changed. A removed item has its old index, and the others their new one. */
function itemChanges(field: string, before: readonly unknown[], after: readonly unknown[]): readonly FieldChange[] {
  const textsOf = (items: readonly unknown[]) => items.map((item) => canonicalJson(item));
  let kept = 0;
  const runs = Map.groupBy(rowsOf(textsOf(before), textsOf(after)), ({ mark }) => (mark === ' ' ? ++kept : kept));
  return [...runs.values()].flatMap((rows) => {
    const removed = rows.flatMap(({ mark, oldAt }) => (mark === '-' ? oldAt : []));
    const added = rows.flatMap(({ mark, newAt }) => (mark === '+' ? newAt : []));
    const isInPlace = removed.length === added.length;
    const changed = added.map((at) => {
      const like = isInPlace ? 0 : removed.slice(0, likeSearchMax).findIndex((old) => isAlike(before[old], after[at]));
      const [old = -1] = like < 0 ? [] : removed.splice(like, 1);
      return { field: `${field}.${at}`, before: before[old], after: after[at] };
    });
    return [
      ...removed.map((at) => ({ field: `${field}.${at}`, before: before[at], after: undefined })),
      ...changed,
    ].filter(differs);
  });
}

/** Keeps the comparison of two long lists from taking quadratic time. */
const likeSearchMax = 20;

/** Whether one item is probably an edit of the other. */
function isAlike(one: unknown, other: unknown): boolean {
  if (!isJsonMap(one) || !isJsonMap(other)) return hasLines(one) && hasLines(other);
  return innerChanges('', one, other).length <= Object.keys(one).length / 2;
}

/** The colour of a line of a unified diff; undefined for an unchanged line. */
export function emphasisOfLine(line: string): 'ok' | 'bad' | 'dim' | undefined {
  if (line.startsWith('+')) return 'ok';
  if (line.startsWith('-')) return 'bad';
  return line.startsWith(' ') ? undefined : 'dim';
}

function keyed(
  part: string,
  before: Readonly<Record<string, unknown>>,
  after: Readonly<Record<string, unknown>>,
): readonly FieldChange[] {
  const keys = [...new Set([...Object.keys(before), ...Object.keys(after)])];
  return keys.map((key) => ({
    field: `${part}.${key}`,
    before: ownValue(before, key) ?? undefined,
    after: ownValue(after, key) ?? undefined,
  }));
}
