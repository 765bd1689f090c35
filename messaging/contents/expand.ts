/** Turns the references in the data of a config into files, as users see them. */

import { isUtf8 } from 'node:buffer';
import { hash } from 'node:crypto';
import { cached } from '../util/memoize.js';
import { tryOr } from '../util/try-or.js';
import { plural } from '../util/words.js';
import { type FolderEntry, isFileEntry } from './blocks.js';
import { followLinks } from './links.js';
import { type Blocks, readFile, readFolder } from './read.js';
import { asReference, mapReferences, referenceValue } from './references.js';

export const isText = (bytes: Uint8Array): boolean => isUtf8(bytes) && !bytes.includes(0);

/** How the files that are not plain texts appear. */
export interface FileView {
  entries(entries: readonly FolderEntry[]): readonly FolderEntry[];
  bytes(bytes: Buffer): unknown;
  link(target: string): unknown;
}

/** For programs and people. */
export const programView: FileView = {
  entries: followLinks,
  bytes: (bytes) => ({ '/base64': bytes.toString('base64') }),
  link: (target) => ({ '/link': target }),
};

/** Every file is a string, with one character for each byte that is not text. */
export const schemaView: FileView = {
  entries: followLinks,
  bytes: (bytes) => bytes.toString('latin1'),
  link: (target) => target,
};

/**
 * A file becomes its text, and a folder a map from paths to texts.
 * @param isRead the files at any other place become empty texts, and their blocks are not needed
 * @throws QuorateError `contents-missing`
 */
export function expandData(
  data: unknown,
  blocks: Blocks,
  view = programView,
  isRead: (path: readonly string[]) => boolean = () => true,
): unknown {
  const files = new Map<string, NonNullable<unknown>>();
  return expandWith(data, blocks, view, (path, root) =>
    isRead(path) ? cached(files, root, () => fileOf(blocks, root, view)) : '',
  );
}

/** Expands one version of data after the other, and reads only the texts that the previous one did not have. */
export function createExpander(blocks: Blocks): (data: unknown) => unknown {
  let files = new Map<string, NonNullable<unknown>>();
  return (data) => {
    const earlier = files;
    files = new Map();
    return expandWith(data, blocks, programView, (_path, root) => {
      const known = earlier.get(root);
      return cached(files, root, () => (typeof known === 'string' ? known : fileOf(blocks, root, programView)));
    });
  };
}

function fileOf(blocks: Blocks, root: string, view: FileView): NonNullable<unknown> {
  const bytes = readFile(blocks, root);
  return isText(bytes) ? bytes.toString() : (view.bytes(bytes) ?? '');
}

function expandWith(
  data: unknown,
  blocks: Blocks,
  view: FileView,
  fileAt: (path: readonly string[], root: string) => unknown,
): unknown {
  return mapReferences(data, ({ type, root }, path) => {
    if (type === 'file') return fileAt(path, root);
    const named = view.entries(readFolder(blocks, root)).flatMap((entry) => {
      if (isFileEntry(entry)) return [[entry.path, fileAt(path, entry.hash)]];
      return entry.type === 'link' ? [[entry.path, view.link(entry.target)]] : [];
    });
    return Object.fromEntries(named);
  });
}

interface StoredData {
  readonly data: unknown;
  readonly blocks: Blocks;
}

/**
 * One side of a comparison for people. Files that the other side has in the same place are left out, and those that are
 * no texts are only described. @throws QuorateError `contents-missing`
 */
export function differingFiles(own: StoredData, other: StoredData): unknown {
  return mapReferences(own.data, (reference, path) => {
    const theirs = asReference(path.reduce((inner, key) => Object(inner)[key], other.data));
    if (theirs?.root === reference.root) return '';
    const held = theirs?.type === 'folder' ? tryOr(() => readFolder(other.blocks, theirs.root), []) : [];
    const shared = new Set(held.map((entry) => JSON.stringify(entry)));
    return expandData(referenceValue(reference), own.blocks, {
      ...programView,
      entries: (entries) => entries.filter((entry) => !shared.has(JSON.stringify(entry))),
      bytes: (bytes) => `(${plural(bytes.length, 'byte')}, SHA-256 ${hash('sha256', bytes).slice(0, 12)})\n`,
    });
  });
}
