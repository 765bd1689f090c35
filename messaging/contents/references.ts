/**
 * References to stored contents within the data of a config: `{ "/file": ROOT }` and `{ "/folder": ROOT }`. The keys begin with a
 * slash, so that a reference cannot be mistaken for a folder with one file.
 */
import { isJsonMap } from '../wire/kinds/document.js';

export interface ContentReference {
  readonly type: 'file' | 'folder';
  readonly root: string;
}

export const referenceValue = ({ type, root }: ContentReference): Record<string, string> => ({ [`/${type}`]: root });

/** Undefined if the value is not a reference. */
export function asReference(value: unknown): ContentReference | undefined {
  if (!isJsonMap(value)) return undefined;
  const root = value['/folder'] ?? value['/file'];
  if (typeof root !== 'string' || !/^[0-9a-f]{64}$/.test(root) || Object.keys(value).length !== 1) return undefined;
  return { type: '/folder' in value ? 'folder' : 'file', root };
}

/** The references at any depth of a value. */
export function referencesIn(value: unknown, found: ContentReference[] = []): readonly ContentReference[] {
  if (typeof value !== 'object' || value === null) return found;
  const reference = asReference(value);
  if (reference !== undefined) found.push(reference);
  else for (const inner of Object.values(value)) referencesIn(inner, found);
  return found;
}

export const hasReferences = (value: unknown): boolean => referencesIn(value).length > 0;

export const rootsIn = (value: unknown): readonly string[] => [...new Set(referencesIn(value).map(({ root }) => root))];

/**
 * The references of an entity or of a write. Only the spec of a config can have references. Elsewhere, such a map is ordinary
 * data.
 */
export const referencesOf = ({ kind, spec }: { readonly kind: string; readonly spec?: unknown }) =>
  kind === 'config' ? referencesIn(spec) : [];

/** Replaces each reference in a value. Parts without references are shared with the result, not copied. */
export function mapReferences(
  value: unknown,
  replace: (reference: ContentReference, path: readonly string[]) => unknown,
  path: readonly string[] = [],
): unknown {
  if (typeof value !== 'object' || value === null) return value;
  const reference = asReference(value);
  if (reference !== undefined) return replace(reference, path);
  const before = Object.entries(value);
  const after = before.map(([key, inner]) => mapReferences(inner, replace, [...path, key]));
  if (after.every((inner, at) => inner === before[at]?.[1])) return value;
  return Array.isArray(value) ? after : Object.fromEntries(before.map(([key], at) => [key, after[at]]));
}
