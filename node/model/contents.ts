/**
 * The state machine's side of stored contents. Two invariants hold:
 * - A block is stored only with all the blocks below it, so a stored root is a complete tree.
 * - `uses` counts the references to a block from other blocks and from holds, and only unused blocks are freed.
 *
 * All members must free the same blocks at the same entry, so changing a number or a rule here needs a new gate.
 */
import {
  type Block,
  childrenOf,
  contentsBytesMax,
  fileBytesMax,
  folderBytesMax,
  folderFilesMax,
  isFileEntry,
  type UnpackedBlock,
  unpackBlock,
} from '../../messaging/contents/blocks.js';
import type { ContentReference } from '../../messaging/contents/references.js';
import { setHold } from './content-holds.js';
import type { BlockRow, ContentStore, Hold } from './content-store.js';
import { invariant } from './invariant.js';
import { unfinishedRollouts } from './rollout.js';
import type { ModelStore } from './store.js';

type Store = Pick<ModelStore, 'contents' | 'record' | 'records' | 'outcomeOf'>;

export interface ContentRefusal {
  readonly code: 'contents-missing' | 'contents-full' | 'invalid-request' | 'overloaded';
  readonly message: string;
}

/**
 * How long an unused upload is kept, measured by the times in the log. An upload time further ahead than this comes from a
 * wrong clock.
 */
export const uploadKeptMs = 3_600_000;

/** How much one log entry may free, counted in rows plus pages of 4 KiB. This takes about ten milliseconds. */
const collectionSlice = 600;

/** Refuses references whose contents are not stored. */
export function referenceRefusal(
  contents: Pick<ContentStore, 'row'>,
  references: readonly ContentReference[],
  config: string,
): ContentRefusal | undefined {
  const lacks = ({ type, root }: ContentReference): boolean =>
    !(type === 'file' ? ['data', 'file'] : ['folder']).includes(contents.row(root)?.type ?? '');
  const missing = references.find(lacks);
  return (
    missing && {
      code: 'contents-missing',
      message: `a ${missing.type} of the config ${config} is not stored in this cluster`,
    }
  );
}

/** Stores all of these blocks, or none. */
export function putBlocks(
  store: Store,
  { blocks, at }: { readonly blocks: readonly Uint8Array[]; readonly at: number },
  bytesMax = contentsBytesMax,
): ContentRefusal | undefined {
  const { contents } = store;
  const added = new Map<string, { row: BlockRow; packed: Uint8Array; children: readonly string[] }>();
  const rowOf = (hash: string) => added.get(hash)?.row ?? contents.row(hash);
  for (const packed of blocks) {
    const unpacked = unpackBlock(packed);
    if (unpacked === undefined) return { code: 'invalid-request', message: 'a block is damaged' };
    if (rowOf(unpacked.hash) !== undefined) continue;
    const row = newRow(unpacked, rowOf, at);
    if ('code' in row) return row;
    added.set(row.hash, { row, packed, children: childrenOf(unpacked.block) });
  }
  const bytes = added.values().reduce((sum, { row }) => sum + row.bytes, 0);
  if (bytes > 0 && contents.totalBytes() + bytes > bytesMax) {
    // The freed blocks may be children of the uploaded ones, so the client must ask again which blocks are missing.
    if (collect(store, at, bytesMax - bytes))
      return { code: 'overloaded', message: 'room for the contents is being made' };
    return { code: 'contents-full', message: `the contents of the cluster would exceed ${bytesMax / 2 ** 20} MiB` };
  }
  for (const { row, packed, children } of added.values()) {
    contents.insert(row, packed);
    for (const child of children) contents.use(child, 1);
  }
  return undefined;
}

const childTypes: Readonly<Record<Block['type'], readonly Block['type'][]>> = {
  data: [],
  file: ['data'],
  page: ['data', 'file'],
  folder: ['page'],
};

function newRow(
  { hash, block, bytes }: UnpackedBlock,
  rowOf: (hash: string) => BlockRow | undefined,
  uploadedAt: number,
): BlockRow | ContentRefusal {
  const { type } = block;
  const sizes = type === 'page' ? block.entries.filter(isFileEntry).map((entry) => entry.size) : [];
  let size = type === 'data' ? block.bytes.length : 0;
  let entries = type === 'page' ? block.entries.length : 0;
  for (const [at, each] of childrenOf(block).entries()) {
    const child = rowOf(each);
    if (child === undefined) return { code: 'contents-missing', message: `the block ${each} is not stored` };
    if (!childTypes[type].includes(child.type) || (sizes[at] ?? child.size) !== child.size)
      return { code: 'invalid-request', message: `the block ${hash} does not match the block ${each} below it` };
    size += child.size;
    entries += child.entries;
  }
  if (size > (type === 'file' ? fileBytesMax : folderBytesMax) || entries > folderFilesMax)
    return { code: 'invalid-request', message: `the block ${hash} exceeds the limits of a ${type}` };
  return { hash, type, bytes, size, entries, uses: 0, uploadedAt };
}

/**
 * Returns the next item to free: an unused block that is not a recent upload, or else a hold that is no longer needed.
 * @param needsRoom whether to release the hold of the oldest undo too, unless it belongs to an unfinished rollout
 */
export function nextToFree(store: Store, at: number, needsRoom = false): BlockRow | Hold | undefined {
  const { contents } = store;
  if (contents.totalBytes() === 0) return undefined;
  const unused = contents.firstUnused(Math.max(1, at - uploadKeptMs), at + uploadKeptMs);
  if (unused !== undefined) return unused;
  const rollouts = unfinishedRollouts(store).map(({ id }) => id);
  const ofRollout = contents.oldestHold('rollout', rollouts);
  if (ofRollout !== undefined) return ofRollout;
  const ofUndo = contents.oldestHold('undo', rollouts);
  return ofUndo !== undefined && (needsRoom || store.outcomeOf(ofUndo.id) === undefined) ? ofUndo : undefined;
}

/**
 * Frees one slice, and returns whether there was anything to free.
 * @param bytesMax the contents of undos are freed for as long as the total is above this
 */
export function collect(store: Store, at: number, bytesMax = Number.POSITIVE_INFINITY): boolean {
  const { contents } = store;
  let work = 0;
  while (work < collectionSlice) {
    const next = nextToFree(store, at, contents.totalBytes() > bytesMax);
    if (next === undefined) break;
    if ('holder' in next) work += 1 + setHold(contents, { ...next, roots: [] }).length;
    else work += 1 + next.bytes / 4096 + freeBlock(contents, next);
  }
  return work > 0;
}

/** Deletes a block, releases its children, and returns their number. */
function freeBlock(contents: ContentStore, { hash, type }: BlockRow): number {
  const unpacked = type === 'data' ? undefined : unpackBlock(contents.packed(hash) ?? new Uint8Array());
  invariant(type === 'data' || unpacked?.hash === hash, () => `the stored block ${hash} is damaged`);
  const children = unpacked === undefined ? [] : childrenOf(unpacked.block);
  contents.delete(hash);
  for (const child of children) contents.use(child, -1);
  return children.length;
}
