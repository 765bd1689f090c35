/** Turns the references in the data of a config into files, as users see them. */

import { isUtf8 } from 'node:buffer';
import { hash } from 'node:crypto';
import { tryOr } from '../util/try-or.js';
import { plural } from '../util/words.js';
import { type FolderEntry, isFileEntry } from './blocks.js';
import { followLinks } from './links.js';
import { type Blocks, readFile, readFolder } from './read.js';
import { asReference, mapReferences, referenceValue } from './references.js';

export const isText = (bytes: Uint8Array): boolean => isUtf8(bytes) && !bytes.includes(0);

/** Decides how links and binary files appear in expanded data. */
export interface FileView {
  entries(entries: readonly FolderEntry[]): readonly FolderEntry[];
  bytes(bytes: Buffer): unknown;
  link(target: string): unknown;
}

/** The view for programs and people. */
export const programView: FileView = {
  entries: followLinks,
  bytes: (bytes) => ({ '/base64': bytes.toString('base64') }),
  link: (target) => ({ '/link': target }),
};

/** The view for schema validation. Every file is a string, and a binary file has one character for each byte. */
export const schemaView: FileView = {
  entries: followLinks,
  bytes: (bytes) => bytes.toString('latin1'),
  link: (target) => target,
};

/**
 * Replaces each reference: a file with its text, and a folder with a map from paths to texts.
 * @param isRead whether the files at a path in the data are read. The others become empty texts, and need no blocks.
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
    isRead(path) ? files.getOrInsertComputed(root, () => fileOf(blocks, root, view)) : '',
  );
}

/** Returns a function that expands successive versions of data. It reuses the texts that it has read for the previous version. */
export function createExpander(blocks: Blocks): (data: unknown) => unknown {
  let files = new Map<string, NonNullable<unknown>>();
  return (data) => {
    const earlier = files;
    files = new Map();
    return expandWith(data, blocks, programView, (_path, root) => {
      const known = earlier.get(root);
      return files.getOrInsertComputed(root, () =>
        typeof known === 'string' ? known : fileOf(blocks, root, programView),
      );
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
 * Expands one side of a diff. Files that are the same on the other side are left out, and binary files are only described.
 * @throws QuorateError `contents-missing`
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
