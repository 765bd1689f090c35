/**
 * The format of stored contents. A file or a folder is a tree of blocks. Each block is named by the SHA-256 of its bytes,
 * so equal parts are stored and sent once, and whoever knows the root can verify the rest.
 *
 * The first byte of a block is its type:
 * - `d`: the bytes of a small file, or a chunk of a larger one.
 * - `f`: a larger file, as a JSON list of the hashes of its chunks.
 * - `p`: a page of a folder's entries, as a JSON list.
 * - `l`: a folder, as a JSON list of the hashes of its pages.
 *
 * Blocks are stored and sent *packed*, that is compressed with deflate.
 */

import { hash } from 'node:crypto';
import { deflateRawSync, inflateRawSync } from 'node:zlib';
import * as z from 'zod';
import { parseOrUndefined, tryOr } from '../util/try-or.js';
import { blockHashSchema } from '../wire/schemas/contents.js';

export const fileBytesMax = 16 * 2 ** 20;
export const folderBytesMax = 64 * 2 ** 20;
export const folderFilesMax = 5_000;
/** The limit for all blocks of a cluster, uncompressed. */
export const contentsBytesMax = 2 ** 30;
export const blockBytesMax = 160 * 1024;
export const childrenMax = 2_048;

const entrySchema = z.union([
  z.strictObject({
    path: z.string(),
    type: z.enum(['file', 'executable']),
    size: z.int().min(0),
    hash: blockHashSchema,
  }),
  z.strictObject({ path: z.string(), type: z.literal('link'), target: z.string() }),
  /** A subfolder without entries. */
  z.strictObject({ path: z.string(), type: z.literal('folder') }),
]);
export type FolderEntry = Readonly<z.infer<typeof entrySchema>>;
export type FileEntry = Extract<FolderEntry, { hash: string }>;

export const isFileEntry = (entry: FolderEntry): entry is FileEntry => 'hash' in entry;

export type Block =
  | { readonly type: 'data'; readonly bytes: Uint8Array }
  | { readonly type: 'file' | 'folder'; readonly parts: readonly string[] }
  | { readonly type: 'page'; readonly entries: readonly FolderEntry[] };

const tags = { data: 'd', file: 'f', page: 'p', folder: 'l' } as const;
const partsSchema = z.array(blockHashSchema).max(childrenMax);
const entriesSchema = z.array(entrySchema).min(1).max(childrenMax);

export const hashOfBlock = (encoded: Uint8Array): string => hash('sha256', encoded);

export function encodeBlock(block: Block): Uint8Array {
  if (block.type === 'data') return Buffer.concat([Buffer.from(tags.data), block.bytes]);
  return Buffer.from(tags[block.type] + JSON.stringify(block.type === 'page' ? block.entries : block.parts));
}

/** Undefined if the bytes are not a valid block. */
export function decodeBlock(encoded: Uint8Array): Block | undefined {
  const bytes = Buffer.from(encoded.buffer, encoded.byteOffset, encoded.byteLength);
  const tag = bytes.toString('latin1', 0, 1);
  if (tag === tags.data) return { type: 'data', bytes: bytes.subarray(1) };
  const json = parseOrUndefined(bytes.toString('utf8', 1));
  if (tag === tags.page) {
    const entries = entriesSchema.safeParse(json).data;
    return entries && { type: 'page', entries };
  }
  const parts = tag === tags.file || tag === tags.folder ? partsSchema.safeParse(json).data : undefined;
  return parts && { type: tag === tags.file ? 'file' : 'folder', parts };
}

/** The hashes that a block refers to, in their order and with repetitions. */
export function childrenOf(block: Block): readonly string[] {
  if (block.type === 'data') return [];
  return block.type === 'page' ? block.entries.filter(isFileEntry).map((entry) => entry.hash) : block.parts;
}

/** The result is copied, because zlib returns a view of a buffer of 16 KiB. */
export const packBlock = (encoded: Uint8Array): Uint8Array => Buffer.from(deflateRawSync(encoded));

export interface UnpackedBlock {
  readonly hash: string;
  readonly block: Block;
  /** The size of the block, uncompressed. */
  readonly bytes: number;
}

/** Undefined if the bytes are not a valid packed block. */
export function unpackBlock(packed: Uint8Array): UnpackedBlock | undefined {
  const encoded = tryOr(() => inflateRawSync(packed, { maxOutputLength: blockBytesMax }), undefined);
  const block = encoded && decodeBlock(encoded);
  return encoded && block && { hash: hashOfBlock(encoded), block, bytes: encoded.length };
}
