/** The differences between two versions of an entity, field by field. Pure. */

import { differs, type FieldChange, innerChanges, splitAtTexts } from '../../messaging/rules/model/line-diff.js';
import { ownValue } from '../../messaging/rules/model/patch.js';
import { isJsonMap, shortened } from '../../messaging/wire/kinds/document.js';
import type { Entity, EntityPatch } from '../../messaging/wire/schemas/model.js';
import { plural } from './format.js';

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

const shownLengthMax = 160;
const shownBeforeDifference = 20;

/**
 * Truncates the old and the new text to one line each, so that their first difference stays visible. A config's value
 * may be up to 64 KiB long.
 */
export function cutToDifference(before: string, after: string): readonly [string, string] {
  let same = 0;
  while (same < before.length && before[same] === after[same]) same += 1;
  const from = same > shownLengthMax - shownBeforeDifference ? same - shownBeforeDifference : 0;
  const cut = (text: string): string => {
    const rest = text.slice(from).toWellFormed();
    const shown = shortened(rest, shownLengthMax);
    const more = shown === rest ? '' : ` (${plural(rest.length - shown.length + 1, 'more character')})`;
    return `${from === 0 ? '' : '…'}${shown}${more}`;
  };
  return [cut(before), cut(after)];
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

/** Like `inDetail`, whose result is also printed as JSON, but each text of several lines is a change of its own. */
export function shownChanges(changes: readonly FieldChange[]): readonly FieldChange[] {
  return inDetail(changes).flatMap(splitAtTexts);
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
