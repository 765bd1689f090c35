/** Past changes of the model in words, for the command line and the console. */

import { hasReferences } from '../../messaging/contents/references.js';
import { hasLines, isTextChange, lineDiff } from '../../messaging/rules/model/line-diff.js';
import { visibleLine, visibleProse } from '../../messaging/util/escapes.js';
import { nextOfConfig } from '../../messaging/wire/kinds/config.js';
import { formatPosition } from '../../messaging/wire/position.js';
import type { ChangeCount, Content, PastChange, UndoPlan, UndoStep } from '../../messaging/wire/schemas/changes.js';
import { withFileChanges } from '../contents/file-changes.js';
import { changedPlaces } from './changed-places.js';
import { type FieldChange, fieldChanges, inDetail, shownChanges } from './field-changes.js';
import { plural } from './format.js';
import { clean } from './text.js';

/** Formats counts as `240 routers, 1 service`. */
export function countText(counts: readonly ChangeCount[]): string {
  return counts.map(({ kind, count }) => plural(count, kind)).join(', ');
}

/**
 * Formats counts as `created 240 routers; deleted 1 service`. The verbs can be replaced, because an undo is described
 * before it happens.
 */
export function countsText(
  counts: readonly ChangeCount[],
  verbs: Readonly<Record<ChangeCount['type'], string>> = { created: 'created', updated: 'updated', deleted: 'deleted' },
): string {
  const groups = Map.groupBy(counts, ({ type }) => type);
  return [...groups].map(([type, same]) => `${verbs[type]} ${countText(same)}`).join('; ');
}

/** Explains that an undo of several entities is not atomic. Empty for a single entity. */
export function undoPartsText(total: number): string {
  return total > 1
    ? `These ${plural(total, 'change')} are made one after another. If the undo is interrupted, run it again to make the rest.`
    : '';
}

/**
 * Describes a change, as in `updated router edge-1: cost 5 → 6`, or `created 240 routers` for a command that changed
 * several entities.
 */
export function changeText(change: PastChange, isInPlan = false): string {
  const part = change.partOf === undefined ? '' : `[part of ${formatPosition(change.partOf)}] `;
  const undo = change.undoes === undefined ? '' : `[undo of ${change.undoes}] `;
  return `${change.overridesPolicy === true ? '[policy overridden] ' : ''}${change.now ? '[now] ' : ''}${part}${undo}${messageText(change)}${effectText(change, isInPlan)}`;
}

/** The message of a change in quotes, followed by a space. Empty if it has none. */
export const messageText = ({ message }: { readonly message?: string | undefined }): string =>
  message === undefined ? '' : `"${visibleProse(message)}" `;

/** Says why a change lacks the previous version of its entity, as the end of a sentence about that version. */
export function whyNoBefore({ tooLarge }: PastChange): string {
  return tooLarge === true ? 'does not fit into one NATS message with the rest of the answer' : 'is not kept';
}

/** @param isInPlan whether the change comes from the plan of an undo, which omits large values even if the journal has them */
function effectText(change: PastChange, isInPlan: boolean): string {
  const { counts, type, entity } = change;
  if (totalOf(counts) > 1) return countsText(counts);
  const fields = type === 'updated' ? shownFieldsOf(change) : [];
  const what = `${type} ${entity.kind} ${entity.name}`;
  if (change.trimmed === true) return isInPlan ? what : `${what}: its values are not kept`;
  if (fields === null) return `${what}: its previous version ${whyNoBefore(change)}`;
  // The last stage of a rollout moves the staged data to `data`, which would show the same change twice.
  const hasData = fields.some(({ field }) => /^(spec\.)?data\b/.test(field));
  const staged = hasData ? null : stagedText(change);
  if (staged !== null) return `${what}: ${staged}`;
  const shown = fields.filter(({ field }) => !hasData || !/^(spec\.)?next\b/.test(field));
  return shown.length === 0 ? what : `${what}: ${fieldsText(shown)}`;
}

/** Describes a write of `spec.next` by its effect on the routers of the stages. */
function stagedText({ entity, before }: PastChange): string | null {
  if (entity.kind !== 'config' || before == null) return null;
  const was = nextOfConfig(before);
  const is = nextOfConfig(entity);
  const stable = entity.spec['data'];
  const next = is ?? was;
  if (next === undefined) return null;
  const [from, to] = is === undefined ? [next.data, stable] : [stable, next.data];
  const fields = shownChanges([{ field: 'data', before: from, after: to }]);
  return `${fieldsText(fields)} (${is === undefined ? 'withdrawn from' : 'staged for'} ${plural(next.routers.length, 'router')})`;
}

/** The fields that a change affected; null if that is no longer known. */
export function fieldsOf({ type, entity, before }: PastChange): readonly FieldChange[] | null {
  return before === undefined
    ? null
    : inDetail(between(before, type === 'deleted' ? null : entity).map((each) => withFileChanges(each, true)));
}

/** Like `fieldsOf`, for display. */
export function shownFieldsOf({ type, entity, before }: PastChange): readonly FieldChange[] | null {
  return before === undefined ? null : fieldsOfStep({ before, after: type === 'deleted' ? null : entity });
}

export function fieldsOfStep({ before, after }: Pick<UndoStep, 'before' | 'after'>): readonly FieldChange[] {
  // A staged text is compared with the stable one, which the routers of the stage have without it.
  const staged = [before?.spec['next'], after?.spec['next']];
  const isStaged = before !== null && after !== null && (hasLines(staged) || hasReferences(staged));
  const withNext = (each: Content): Content => ({ ...each, spec: { next: { data: each.spec['data'] }, ...each.spec } });
  return shownChanges(isStaged ? between(withNext(before), withNext(after)) : between(before, after));
}

function between(before: Content | null, after: Content | null): readonly FieldChange[] {
  if (after !== null) return fieldChanges(before, after);
  if (before === null) return [];
  return fieldChanges(null, before).map((each) => ({ ...each, before: each.after, after: undefined }));
}

/** Describes the change of one field, as in `cost 5 → 6` or `tags.site removed`. */
export function fieldText(change: FieldChange): string {
  const { field, before, after } = change;
  const name = field.replace(/^spec\./, '');
  // The index of a removed item does not say which it was.
  if (after === undefined)
    return /\.\d+$/.test(name) && !isTextChange(change)
      ? `${name} ${shownSides(change)[0]} removed`
      : `${name} removed`;
  if (isTextChange(change)) return `${name} ${lineDiff(change, 0).summary}`;
  const [was, is] = shownSides(change);
  return before === undefined ? `${name} ${is}` : `${name} ${was} → ${is}`;
}

const fieldsInLineMax = 8;

function fieldsText(fields: readonly FieldChange[]): string {
  const more = fields.length > fieldsInLineMax ? [`and ${plural(fields.length - fieldsInLineMax, 'more change')}`] : [];
  return [...fields.slice(0, fieldsInLineMax).map(fieldText), ...more].join(', ');
}

/** The old and the new value. They are shown as JSON if they would otherwise look the same, like 80 and "80". */
export function shownSides({ before, after }: FieldChange): readonly [string, string] {
  const isAmbiguous = valueText(before) === valueText(after);
  const shown = (value: unknown): string =>
    isAmbiguous || value === '' ? (JSON.stringify(value) ?? '') : shownValue(value);
  return changedPlaces(shown(before), shown(after));
}

/** Formats the value of a field; empty if the field is absent. */
export function valueText(value: unknown): string {
  if (value === undefined) return '';
  return typeof value === 'string' ? value : JSON.stringify(value);
}

/** Like `valueText`, with visible whitespace and control characters. */
export function shownValue(value: unknown): string {
  const text = valueText(value);
  return /[^\S ]|[\p{Cc}\p{Cf}]| $/u.test(text) ? visibleLine(text) : text;
}

/** The warnings about failed changes that an undo would bring back. */
export function undoWarnings({ failedBefore = [] }: UndoPlan, hasStages = false): readonly string[] {
  const failed = failedBefore.map(({ message }) => clean(message));
  return failed.length === 0 || hasStages
    ? failed
    : [...failed, 'Without stages, an undo reaches all routers at once.'];
}

export const totalOf = (counts: readonly ChangeCount[]): number => counts.reduce((sum, { count }) => sum + count, 0);

/** The verbs for the steps of an undo that has not happened yet. */
export const undoVerbs = { created: 'create', updated: 'update', deleted: 'delete' } as const;
