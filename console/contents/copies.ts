/** The stored files in copies of a model: exports, snapshots and the saved models of routers. */
import { dirname, join } from 'node:path';
import { PackFile, packFileName } from '../../messaging/contents/pack-file.js';
import { hashesIn, type PackedBlocks } from '../../messaging/contents/read.js';
import { referencesOf } from '../../messaging/contents/references.js';
import { isJsonMap } from '../../messaging/wire/kinds/document.js';
import { addPacked, isKnown, knownChildren, packedBlock } from './known.js';

type Holder = { readonly kind?: string | undefined; readonly spec?: unknown };

export function rootsOfEntities(entities: Iterable<Holder>): readonly string[] {
  const roots = Iterator.from(entities).flatMap(({ kind = '', spec }) => referencesOf({ kind, spec }));
  return [...new Set(roots.map(({ root }) => root))];
}

/** The blocks of these entities for an export, in Base64. */
export function* exportedBlocks(entities: readonly Holder[]): Generator<string> {
  for (const hash of hashesIn(knownChildren, rootsOfEntities(entities)))
    yield Buffer.from(packedBlock(hash)).toString('base64');
}

/**
 * Adds the blocks under the key `contents` of an export's document to the known blocks. Returns whether the document has no
 * other key.
 */
export function takeExportedBlocks(document: unknown): boolean {
  if (!isJsonMap(document) || !Array.isArray(document['contents'])) return false;
  for (const block of document['contents']) if (typeof block === 'string') addPacked(Buffer.from(block, 'base64'));
  return Object.keys(document).length === 1;
}

/** Adds the blocks of these trees to the known blocks, skipping those that the source lacks. */
export function takeBlocks(source: PackedBlocks, roots: readonly string[]): void {
  const childrenAt = (hash: string): readonly string[] => {
    const packed = isKnown(hash) ? undefined : source(hash);
    if (packed !== undefined) addPacked(packed);
    return knownChildren(hash);
  };
  Array.from(hashesIn(childrenAt, roots));
}

/**
 * Adds the blocks from the routers' pack files next to these files. The packs are combined, because each may have only part of
 * a tree.
 */
export function takeSavedBlocks(files: readonly string[], entities: Iterable<Holder>): void {
  const roots = rootsOfEntities(entities);
  if (roots.length === 0) return;
  const packs = [...new Set(files.map(dirname))].map((folder) => new PackFile(join(folder, packFileName)));
  const isWhole = (hash: string, packed: Uint8Array | undefined) => packed !== undefined && addPacked(packed) === hash;
  takeBlocks(
    (hash) =>
      packs
        .values()
        .map((pack) => pack.packed(hash))
        .find((packed) => isWhole(hash, packed)),
    roots,
  );
}
