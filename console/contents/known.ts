/**
 * The blocks that this process has read from files, or fetched from the cluster. A hash always stands for the same bytes,
 * so all commands and screens of the process can share them.
 */
import { type Block, childrenOf, decodeBlock, packBlock, unpackBlock } from '../../messaging/contents/blocks.js';
import type { BlockSink } from '../../messaging/contents/build.js';
import type { Blocks } from '../../messaging/contents/read.js';
import { rootsIn } from '../../messaging/contents/references.js';
import { QuorateError } from '../../messaging/wire/errors.js';

/** A block is kept in the form in which it arrived, encoded or packed. A block with children is also kept decoded. */
interface Known {
  readonly encoded?: Uint8Array;
  readonly packed?: Uint8Array;
  readonly node: Block | undefined;
  /** Uncompressed. */
  readonly bytes: number;
}

const known = new Map<string, Known>();
/** The hashes of the blocks whose whole subtree is known. */
const complete = new Set<string>();

const nodeOf = (block: Block | undefined) => (block?.type === 'data' ? undefined : block);

export const addBlock: BlockSink = (hash, encoded) => {
  if (!known.has(hash)) known.set(hash, { encoded, bytes: encoded.length, node: nodeOf(decodeBlock(encoded)) });
};

/** Adds a packed block, and returns its hash. Returns undefined if the bytes are not a valid block. */
export function addPacked(packed: Uint8Array): string | undefined {
  const found = unpackBlock(packed);
  if (found !== undefined && !known.has(found.hash))
    known.set(found.hash, { packed, bytes: found.bytes, node: nodeOf(found.block) });
  return found?.hash;
}

export const isKnown = (hash: string): boolean => known.has(hash);

function knownAt(hash: string): Known {
  const found = known.get(hash);
  if (found === undefined) throw new QuorateError('contents-missing', 'stored files are missing');
  return found;
}

export const knownBlocks: Blocks = (hash) => {
  const { node, encoded, packed } = knownAt(hash);
  const block = node ?? (encoded && decodeBlock(encoded)) ?? (packed && unpackBlock(packed)?.block);
  if (block === undefined) throw new Error('a known block cannot be decoded');
  return block;
};

/** Empty for a block that is not known. */
export function knownChildren(hash: string): readonly string[] {
  const node = known.get(hash)?.node;
  return node === undefined ? [] : childrenOf(node);
}

export const knownBytes = (hash: string): number => knownAt(hash).bytes;

export function packedBlock(hash: string): Uint8Array {
  const { packed, encoded = new Uint8Array() } = knownAt(hash);
  return packed ?? packBlock(encoded);
}

export function isComplete(hash: string): boolean {
  if (!complete.has(hash) && known.has(hash) && knownChildren(hash).every(isComplete)) complete.add(hash);
  return complete.has(hash);
}

/** Whether every file that the value refers to can be read. */
export const hasAllFiles = (value: unknown): boolean => rootsIn(value).every(isComplete);
