/** Trees of files, links and empty folders: written to a disk, read from one, and stored as blocks. */

import { hash } from 'node:crypto';
import * as fs from 'node:fs';
import path from 'node:path';
import { type FolderEntry, packBlock } from '../../messaging/contents/blocks.js';
import { type BlockSink, buildFile, buildFolder } from '../../messaging/contents/build.js';
import { referenceValue } from '../../messaging/contents/references.js';
import type { Random } from './random.js';

/** A text has one character for each byte. */
export type TreeEntry = string | { readonly executable: string } | { readonly link: string } | typeof emptyFolder;
export type Tree = Readonly<Record<string, TreeEntry>>;

export const emptyFolder = { isEmpty: true } as const;
export const link = (target: string): TreeEntry => ({ link: target });
export const executable = (text: string): TreeEntry => ({ executable: text });

/** An empty folder gets a `.gitkeep`, as in git. */
export function writeTree(folder: string, tree: Tree): void {
  for (const [name, entry] of Object.entries(tree)) {
    const file = path.join(folder, name);
    fs.mkdirSync(path.dirname(file), { recursive: true });
    fs.rmSync(file, { force: true, recursive: true });
    if (typeof entry === 'string') fs.writeFileSync(file, entry, 'latin1');
    else if ('link' in entry) fs.symlinkSync(entry.link, file);
    else if ('executable' in entry) fs.writeFileSync(file, entry.executable, { encoding: 'latin1', mode: 0o755 });
    else writeTree(file, { '.gitkeep': '' });
  }
}

/** Follows no link, and leaves out the agent's spare files. */
export function readTree(folder: string): Tree {
  const entriesIn = (relative: string): (readonly [string, TreeEntry])[] =>
    fs.readdirSync(path.join(folder, relative)).flatMap((name) => {
      if (name.endsWith('~') || name === '.gitkeep') return [];
      const inner = path.join(relative, name);
      const file = path.join(folder, inner);
      const found = fs.lstatSync(file);
      if (found.isSymbolicLink()) return [[inner, link(fs.readlinkSync(file))]];
      if (found.isDirectory()) {
        const below = entriesIn(inner);
        return below.length > 0 ? below : [[inner, emptyFolder]];
      }
      const text = fs.readFileSync(file, 'latin1');
      return [[inner, found.mode & 0o100 ? executable(text) : text]];
    });
  return fs.existsSync(folder) ? Object.fromEntries(entriesIn('')) : {};
}

/** Returns the reference to the tree. `packed` gains its blocks, children before their parents. */
export function storeTree(tree: Tree, packed = new Map<string, Uint8Array>()): Record<string, string> {
  const sink: BlockSink = (name, encoded) => void (packed.has(name) || packed.set(name, packBlock(encoded)));
  const entries = Object.entries(tree).map(([name, entry]): FolderEntry => {
    if (typeof entry !== 'string' && !('executable' in entry))
      return 'link' in entry ? { path: name, type: 'link', target: entry.link } : { path: name, type: 'folder' };
    const [type, text] =
      typeof entry === 'string' ? (['file', entry] as const) : (['executable', entry.executable] as const);
    return { path: name, type, size: text.length, hash: buildFile(Buffer.from(text, 'latin1'), sink) };
  });
  return referenceValue({ type: 'folder', root: buildFolder(entries, sink) });
}

/** Bytes that cannot be compressed. */
export const randomText = (random: Random, length: number): string =>
  Buffer.from(Array.from({ length }, () => random.between(0, 255))).toString('latin1');

/** What the leader adds to a command whose data it has checked against the schema `{}`. */
export const schemaSha256 = hash('sha256', '{}');
