/** Chooses the changes that a plan lists if it cannot list all, so that the one that differs is among them. Pure. */
import { hash } from 'node:crypto';
import { isJsonMap } from '../../wire/kinds/document.js';
import type { UndoStep } from '../../wire/schemas/changes.js';
import { type FieldChange, innerChanges, isTextChange } from './line-diff.js';

/** Changes are alike if they have the same fields, and more so if they set the same values. */
export interface Likeness {
  readonly fields: string;
  readonly values: string;
}

/** @param what the type of the change, and the kind of its entity */
export function likenessOf(what: string, changes: readonly FieldChange[]): Likeness {
  const leaves = changes.flatMap(leavesOf);
  const fields = JSON.stringify([what, leaves.map(({ field }) => field)]);
  return { fields, values: hash('sha256', fields + JSON.stringify(leaves.map(newIn))) };
}

function leavesOf(change: FieldChange): readonly FieldChange[] {
  const { field, before, after } = change;
  return isJsonMap(before) && isJsonMap(after) ? innerChanges(field, before, after).flatMap(leavesOf) : [change];
}

/** Of a text or a list, only the lines or items that come or go count, because the others may differ from site to site. */
function newIn(change: FieldChange): unknown {
  const sides = isTextChange(change)
    ? [change.before, change.after].map((text) => text?.split('\n') ?? [])
    : [change.before, change.after].filter(Array.isArray).map((items) => items.map((item) => JSON.stringify(item)));
  if (sides.length < 2) return change.after;
  const [was, is] = sides.map((side) => new Set(side));
  const added = [...(is ?? [])].filter((each) => !was?.has(each));
  return added.length > 0 ? added : [...(was ?? [])].filter((each) => !is?.has(each));
}

/** The `count` items that the fewest others are like, in their order. */
export function mostUnusual<Item>(
  items: readonly Item[],
  likenesses: readonly Likeness[],
  count: number,
): readonly Item[] {
  const byFields = Map.groupBy(likenesses, ({ fields }) => fields);
  const byValues = Map.groupBy(likenesses, ({ values }) => values);
  const ranked = likenesses
    .map(({ fields, values }, at) => ({
      at,
      ofFields: byFields.get(fields)?.length ?? 0,
      ofValues: byValues.get(values)?.length ?? 0,
    }))
    .sort((one, other) => one.ofFields - other.ofFields || one.ofValues - other.ofValues);
  const chosen = new Set(ranked.slice(0, count).map(({ at }) => at));
  return items.filter((_item, at) => chosen.has(at));
}

/** The likeness of a step of an undo. The values of a creation or a deletion do not count. */
export function likenessOfStep({ type, kind, before, after }: UndoStep): Likeness {
  return likenessOf(`${type} ${kind}`, before && after ? [{ field: '', before, after }] : []);
}
