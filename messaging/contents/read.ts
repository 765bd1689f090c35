/** Reads files and folders from their blocks. */
import { QuorateError } from '../wire/errors.js';
import { type Block, childrenOf, type FolderEntry, unpackBlock } from './blocks.js';

/** Returns a packed block, or undefined if it is not there. */
export type PackedBlocks = (hash: string) => Uint8Array | undefined;

/** @throws QuorateError `contents-missing` */
export type Blocks = (hash: string) => Block;

/** Verifies each block against its hash when it is read. A damaged block counts as missing. */
export function verifiedBlocks(packedOf: PackedBlocks): Blocks {
  return (hash) => {
    const packed = packedOf(hash);
    const found = packed && unpackBlock(packed);
    if (found?.hash === hash) return found.block;
    throw new QuorateError('contents-missing', `the stored contents ${hash} are ${packed ? 'damaged' : 'missing'}`);
  };
}

const misplaced = (hash: string, what: string): QuorateError =>
  new QuorateError('invalid-entity', `the stored contents ${hash} are not a ${what}`);

export function readFile(blocks: Blocks, root: string): Buffer {
  const block = blocks(root);
  const chunks = (block.type === 'file' ? block.parts.map(blocks) : [block]).map((chunk) => {
    if (chunk.type !== 'data') throw misplaced(root, 'file');
    return chunk.bytes;
  });
  return Buffer.concat(chunks);
}

export function readFolder(blocks: Blocks, root: string): readonly FolderEntry[] {
  const block = blocks(root);
  if (block.type !== 'folder') throw misplaced(root, 'folder');
  return block.parts.map(blocks).flatMap((page) => {
    if (page.type !== 'page') throw misplaced(root, 'folder');
    return page.entries;
  });
}

/**
 * Yields the hash of each block of these trees once, children before their parents. Skips the trees in `seen`, and adds to it.
 */
export function* hashesIn(
  childrenAt: (hash: string) => readonly string[],
  roots: Iterable<string>,
  seen = new Set<string>(),
): Generator<string> {
  for (const root of roots) {
    if (seen.has(root)) continue;
    seen.add(root);
    yield* hashesIn(childrenAt, childrenAt(root), seen);
    yield root;
  }
}

export const childrenIn = (blocks: Blocks) => (hash: string) => childrenOf(blocks(hash));

export const noBlocks: Blocks = verifiedBlocks(() => undefined);
