/**
 * Cuts files and folders into blocks. The cuts depend on the nearby content and not on offsets, so a change or an insertion
 * alters only the blocks around it. Do not change the constants here: contents are compared by their root, so every stored folder
 * would look changed.
 */
import { hash } from 'node:crypto';
import { byCodeUnit } from '../wire/model/entity-hash.js';
import { type Block, encodeBlock, type FolderEntry, hashOfBlock } from './blocks.js';

/** Receives each block, children before their parents. */
export type BlockSink = (hash: string, encoded: Uint8Array) => void;

const chunkBytesMin = 8 * 1024;
const chunkBytesMax = 64 * 1024;
/** A chunk ends where this many leading bits of the rolling hash are zero: on average 8 KiB after the minimum. */
const chunkBits = 13;
const pageEntriesMin = 16;
const pageEntriesMax = 64;
const pageBytesMin = 32 * 1024;

const numberOf = (text: string): number => hash('sha256', text, 'buffer').readInt32BE();
let gear: Int32Array | undefined;

function add(block: Block, sink: BlockSink | undefined): string {
  const encoded = encodeBlock(block);
  const name = hashOfBlock(encoded);
  sink?.(name, encoded);
  return name;
}

/** Finds the end of the chunk that begins at `start`, with a gear hash as in FastCDC. */
function chunkEnd(bytes: Uint8Array, start: number): number {
  const last = Math.min(bytes.length, start + chunkBytesMax);
  if (start + chunkBytesMin >= last) return last;
  gear ??= Int32Array.from({ length: 256 }, (_, byte) => numberOf(String(byte)));
  const table = gear;
  for (let at = start + chunkBytesMin, rolling = 0; at < last; at += 1) {
    rolling = ((rolling << 1) + (table[bytes[at] ?? 0] ?? 0)) | 0;
    if (rolling >>> (32 - chunkBits) === 0) return at + 1;
  }
  return last;
}

/** Cuts a file into blocks, and returns the hash of its root. */
export function buildFile(bytes: Uint8Array, sink?: BlockSink): string {
  const parts: string[] = [];
  for (let start = 0; start < bytes.length || parts.length === 0;) {
    const end = chunkEnd(bytes, start);
    parts.push(add({ type: 'data', bytes: bytes.subarray(start, end) }, sink));
    start = end;
  }
  const [first, second] = parts;
  return first !== undefined && second === undefined ? first : add({ type: 'file', parts }, sink);
}

/** Builds the blocks of a folder whose files are already built, and returns the hash of its root. */
export function buildFolder(entries: readonly FolderEntry[], sink?: BlockSink): string {
  const parts: string[] = [];
  let page: FolderEntry[] = [];
  let pageBytes = 0;
  for (const [at, entry] of entries.toSorted((one, other) => byCodeUnit(one.path, other.path)).entries()) {
    page.push(withOrderedKeys(entry));
    pageBytes += Buffer.byteLength(JSON.stringify(entry));
    const isBoundary = page.length >= pageEntriesMin && numberOf(entry.path) % pageEntriesMin === 0;
    if (!isBoundary && page.length < pageEntriesMax && pageBytes < pageBytesMin && at < entries.length - 1) continue;
    parts.push(add({ type: 'page', entries: page }, sink));
    [page, pageBytes] = [[], 0];
  }
  return add({ type: 'folder', parts }, sink);
}

function withOrderedKeys(entry: FolderEntry): FolderEntry {
  const { path } = entry;
  if (entry.type === 'link') return { path, type: entry.type, target: entry.target };
  return entry.type === 'folder'
    ? { path, type: entry.type }
    : { path, type: entry.type, size: entry.size, hash: entry.hash };
}
