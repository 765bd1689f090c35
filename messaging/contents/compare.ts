/** Compares data by its content, whether its files are stored as texts or as references. Pure. */
import { isJsonMap } from '../wire/kinds/document.js';
import type { FileEntry } from './blocks.js';
import { type BlockSink, buildFile, buildFolder } from './build.js';
import { asReference, type ContentReference } from './references.js';

/** The reference that stands for a text, or for a map of texts. Undefined for any other value. */
export function referenceTo(value: unknown, sink?: BlockSink): ContentReference | undefined {
  if (typeof value === 'string') return { type: 'file', root: buildFile(Buffer.from(value), sink) };
  if (!isJsonMap(value) || Object.values(value).some((text) => typeof text !== 'string')) return undefined;
  const entries = Object.entries(value).map(([path, text]): FileEntry => {
    const bytes = Buffer.from(String(text));
    return { path, type: 'file', size: bytes.length, hash: buildFile(bytes, sink) };
  });
  return { type: 'folder', root: buildFolder(entries, sink) };
}

export function isSameContent(one: unknown, other: unknown): boolean {
  if (one === other) return true;
  const [first, second] = [asReference(one), asReference(other)];
  if (first !== undefined || second !== undefined)
    return (first ?? referenceTo(one))?.root === (second ?? referenceTo(other))?.root;
  if (typeof one !== 'object' || typeof other !== 'object' || one === null || other === null) return false;
  const others = new Map(Object.entries(other));
  return (
    Array.isArray(one) === Array.isArray(other) &&
    Object.keys(one).length === others.size &&
    Object.entries(one).every(([key, inner]) => others.has(key) && isSameContent(inner, others.get(key)))
  );
}
