/** Shows the files of a config in place of its references. A file that has not been fetched is shown as a short description. */
import { type FolderEntry, isFileEntry } from '../../messaging/contents/blocks.js';
import { expandData, type FileView, programView } from '../../messaging/contents/expand.js';
import { readFolder } from '../../messaging/contents/read.js';
import { type ContentReference, mapReferences, referenceValue } from '../../messaging/contents/references.js';
import { boundedCache } from '../../messaging/util/caches.js';
import { cached } from '../../messaging/util/memoize.js';
import { tryOr } from '../../messaging/util/try-or.js';
import { plural } from '../../messaging/util/words.js';
import { hasAllFiles, isComplete, knownBlocks } from './known.js';

/** An editor shows each link as a link, so that a file appears only once. */
export const editView: FileView = { ...programView, entries: (entries) => entries };

/** The entries of a stored folder. Undefined if its listing has not been fetched. */
export const knownEntries = (root: string): readonly FolderEntry[] | undefined =>
  tryOr(() => readFolder(knownBlocks, root), undefined);

export const sizeText = (bytes: number): string => `(${plural(bytes, 'byte')})`;

/** A reference in a few words, for a table. */
export function summaryOf({ type, root }: ContentReference): string {
  const entries = type === 'folder' ? knownEntries(root) : undefined;
  return entries === undefined ? `(a stored ${type})` : `(${plural(entries.length, 'file')})`;
}

/** Caches expanded references, because many configs may share one folder. */
const expansions = boundedCache<string, NonNullable<unknown>>(16);

/** The value with its files, as a program sees them. */
export function withFiles<Value>(value: Value): Value {
  const expand = (reference: ContentReference) => expandData(referenceValue(reference), knownBlocks) ?? '';
  return mapReferences(value, (reference) => {
    if (isComplete(reference.root)) return cached(expansions, reference.root, () => expand(reference));
    const entries = reference.type === 'folder' ? knownEntries(reference.root) : undefined;
    const fileOf = (entry: FolderEntry) => {
      if (!isFileEntry(entry)) return entry.type === 'link' ? programView.link(entry.target) : undefined;
      return isComplete(entry.hash) ? expand({ type: 'file', root: entry.hash }) : sizeText(entry.size);
    };
    return entries === undefined
      ? summaryOf(reference)
      : Object.fromEntries(entries.map((entry) => [entry.path, fileOf(entry)]));
  }) as Value;
}

/** The value for an editor. A reference whose files are missing is not expanded, so that the edit keeps them. */
export function withEditableFiles<Value>(value: Value): Value {
  return mapReferences(value, (reference) => {
    const stored = referenceValue(reference);
    return hasAllFiles(stored) ? expandData(stored, knownBlocks, editView) : stored;
  }) as Value;
}
