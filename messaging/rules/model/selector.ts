/**
 * Selects entities as `kubectl -l` does, for lists and the console's filter. Terms are separated by commas, and all
 * must match: `site=berlin`, `site!=berlin`, `site in (berlin,paris)`, `site notin (berlin)`, `site`, `!site`, and for
 * role attributes `#edge` and `!#edge`. A key such as `spec.cost` or `spec.data.listen` refers to a field instead of a
 * tag. Pure.
 */

import { tryOr } from '../../util/try-or.js';
import { QuorateError } from '../../wire/errors.js';
import { isJsonMap } from '../../wire/kinds/document.js';
import type { Entity } from '../../wire/schemas/model.js';

/** The parts of an entity that selectors read. */
export type Labels = Pick<Entity, 'tags' | 'spec'>;
export type Selector = (entity: Labels) => boolean;

export interface Term {
  readonly key: string;
  /** Absent if any value matches. */
  readonly values?: readonly string[];
  readonly isNegated: boolean;
}

/** The key of a term such as `#edge`. */
export const attributesKey = 'spec.roleAttributes';

const key = '([A-Za-z0-9_.:/-]+)';
const forms = {
  attribute: new RegExp(`^(!?)\\s*#${key}$`),
  exists: new RegExp(`^(!?)\\s*${key}$`),
  equals: new RegExp(`^${key}\\s*(!=|==?)\\s*(.*)$`),
  among: new RegExp(`^${key}\\s+(in|notin)\\s*\\((.*)\\)$`),
};

/** The number is limited because every term is tested on every entity. */
export const selectorTermsMax = 100;

/** Splits at the commas outside of parentheses. @throws QuorateError `usage` */
export function termsOf(text: string): readonly string[] {
  const terms = Array.from(`${text},`.matchAll(/((?:\([^()]*\)|[^,])*),/g), ([, term = '']) => term.trim());
  if (terms.length <= selectorTermsMax) return terms;
  throw new QuorateError(
    'usage',
    `the selector has ${terms.length} terms; the limit is ${selectorTermsMax}`,
    'List the values of one key in a single term, as in `site notin (a, b)`, or select by a common tag.',
  );
}

/** @throws QuorateError `usage` */
export function parseSelector(text: string): Selector {
  return selectorOf(termsOf(text).map(parseTerm));
}

export function selectorOf(terms: readonly Term[]): Selector {
  const tests = terms.map(({ key: name, values, isNegated }): Selector => {
    const wanted = values && new Set(values);
    return (entity) => valuesOf(entity, name).some((value) => wanted?.has(value) ?? true) !== isNegated;
  });
  return (entity) => tests.every((test) => test(entity));
}

/**
 * Parses a term of a filter that also accepts plain words. Returns null unless the text is a valid selector that
 * contains `=`, `#` or `in (…)`.
 */
export function selectorIn(text: string): Selector | null {
  if (!/[=#]|in\s*\(/.test(text)) return null;
  return tryOr(() => parseSelector(text), null);
}

/** The text of a tag, or of a field such as `spec.cost`, for a column; empty if the entity has none. */
export function labelOf(entity: Labels | undefined, name: string): string {
  return entity === undefined ? '' : valuesOf(entity, name).join(',');
}

/** @throws QuorateError `usage` */
export function parseTerm(text: string): Term {
  const [, notAttribute, attribute] = forms.attribute.exec(text) ?? [];
  if (attribute !== undefined) return { key: attributesKey, values: [attribute], isNegated: notAttribute === '!' };
  const [, not, present] = forms.exists.exec(text) ?? [];
  if (present !== undefined) return { key: present, isNegated: not === '!' };
  const [, name, operator, given = ''] = forms.equals.exec(text) ?? forms.among.exec(text) ?? [];
  if (name === undefined)
    throw new QuorateError('usage', `${JSON.stringify(text)} is not a term of a selector`, {
      remedy:
        "Write terms such as site=berlin, site!=berlin, 'site in (berlin,paris)', site, '!site' or '#edge', with commas between them.",
    });
  const values = operator?.endsWith('in') ? given.split(',').map((each) => each.trim()) : [given];
  return { key: name, values, isNegated: operator === '!=' || operator === 'notin' };
}

/** The values of a tag or field: several for a list, and none if it is missing. */
export function valuesOf({ tags, spec }: Labels, name: string): readonly string[] {
  const inside = (value: unknown, at: string): unknown =>
    isJsonMap(value) && Object.hasOwn(value, at) ? value[at] : undefined;
  const value = inside(tags, name) ?? name.split('.').reduce(inside, name.startsWith('spec.') ? { spec } : null);
  if (value === undefined) return [];
  return [value].flat().map((each) => (typeof each === 'string' ? each : JSON.stringify(each)));
}
