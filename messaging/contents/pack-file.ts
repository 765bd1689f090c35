/**
 * The file in which a router keeps blocks. It is a sequence of records. Each has the hash (32 bytes), the size of the packed
 * block (4 bytes), a byte that is 1 if the block has children, and the packed block. Records are only appended, so a change
 * writes only its own blocks, and a crash can damage only the end.
 */

import { closeSync, fstatSync, ftruncateSync, openSync, readSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { dirname } from 'node:path';
import { replaceFileSync } from '../files/atomic-file.js';
import { tryOr } from '../util/try-or.js';
import { unpackBlock } from './blocks.js';

export const packFileName = 'quorate-contents.pack';
const headBytes = 37;

interface Stored {
  readonly hasChildren: boolean;
  readonly bytes: number;
  /** The offset of the record, or the block itself if it could not be written. */
  readonly at: number | Uint8Array;
}

export interface NewBlock {
  readonly hash: string;
  readonly packed: Uint8Array;
  readonly hasChildren: boolean;
}

function recordOf({ hash, packed, hasChildren }: NewBlock): Buffer {
  const head = Buffer.alloc(headBytes, hash, 'hex');
  head.writeUInt8(Number(hasChildren), head.writeUInt32BE(packed.length, 32));
  return Buffer.concat([head, packed]);
}

export class PackFile {
  readonly #path: string;
  #blocks = new Map<string, Stored>();
  /** The end of the last whole record. */
  #end = 0;

  /** An unreadable file counts as empty, because its blocks can be fetched again. */
  constructor(path: string) {
    this.#path = path;
    tryOr(() => this.#using('r', (file) => this.#scan(file)), undefined);
  }

  get bytes(): number {
    return this.#end;
  }

  /** Undefined if the block is not there. */
  hasChildren(hash: string): boolean | undefined {
    return this.#blocks.get(hash)?.hasChildren;
  }

  readonly packed = (hash: string): Uint8Array | undefined => {
    const stored = this.#blocks.get(hash);
    if (stored === undefined || typeof stored.at !== 'number') return stored?.at as Uint8Array | undefined;
    const [packed, at] = [Buffer.alloc(stored.bytes), stored.at + headBytes];
    tryOr(() => this.#using('r', (file) => readSync(file, packed, 0, packed.length, at)), 0);
    return packed;
  };

  /** Verifies every block, and forgets the damaged ones. */
  forgetDamaged(): void {
    for (const hash of this.#blocks.keys())
      if (unpackBlock(this.packed(hash) ?? new Uint8Array())?.hash !== hash) this.#blocks.delete(hash);
  }

  /** If the write fails, the blocks are kept in memory, and the error is thrown. */
  append(blocks: readonly NewBlock[]): void {
    for (const { hash, packed, hasChildren } of blocks)
      this.#blocks.set(hash, { hasChildren, bytes: packed.length, at: packed });
    this.#using('a', (file) => {
      // Somebody has deleted or truncated the file, so the blocks that were stored in it are lost.
      if (fstatSync(file).size < this.#end) this.#keepInMemoryOnly();
      ftruncateSync(file, this.#end);
      writeFileSync(file, Buffer.concat(blocks.map(recordOf)));
    });
    for (const { hash, packed, hasChildren } of blocks) this.#note(hash, packed.length, hasChildren);
  }

  async sync(): Promise<void> {
    for (const path of [this.#path, dirname(this.#path)]) {
      const file = await open(path, 'r');
      await file.sync().finally(() => file.close());
    }
  }

  /** Rewrites the file with only these blocks, if that frees at least a third of it. */
  keepOnly(hashes: ReadonlySet<string>): boolean {
    const kept = [...this.#blocks].filter(([hash]) => hashes.has(hash));
    if (kept.reduce((sum, [, { bytes }]) => sum + headBytes + bytes, 0) > (this.#end * 2) / 3) return false;
    const records = kept.values().map(([hash, { hasChildren }]) => {
      return recordOf({ hash, hasChildren, packed: this.packed(hash) ?? new Uint8Array() });
    });
    replaceFileSync(this.#path, records);
    [this.#blocks, this.#end] = [new Map(), 0];
    for (const [hash, { bytes, hasChildren }] of kept) this.#note(hash, bytes, hasChildren);
    return true;
  }

  #keepInMemoryOnly(): void {
    this.#blocks = new Map([...this.#blocks].filter(([, { at }]) => typeof at !== 'number'));
    this.#end = 0;
  }

  #note(hash: string, bytes: number, hasChildren: boolean): void {
    this.#blocks.set(hash, { hasChildren, bytes, at: this.#end });
    this.#end += headBytes + bytes;
  }

  #scan(file: number): void {
    const { size } = fstatSync(file);
    const head = Buffer.alloc(headBytes);
    while (readSync(file, head, 0, headBytes, this.#end) === headBytes) {
      const bytes = head.readUInt32BE(32);
      if (bytes === 0 || this.#end + headBytes + bytes > size) return;
      this.#note(head.toString('hex', 0, 32), bytes, head[36] === 1);
    }
  }

  #using<Result>(flags: 'r' | 'a', work: (file: number) => Result): Result {
    const file = openSync(this.#path, flags, 0o600);
    try {
      return work(file);
    } finally {
      closeSync(file);
    }
  }
}
