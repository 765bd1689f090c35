/** The part of the model's store that holds the contents of files. `contents.ts` has the rules. */
import type { Block } from '../../messaging/contents/blocks.js';

export interface BlockRow {
  readonly hash: string;
  readonly type: Block['type'];
  /** The size of this block alone, uncompressed. */
  readonly bytes: number;
  /** `size` is the total size of the files below the block, and `entries` is the number of entries of a folder. */
  readonly size: number;
  readonly entries: number;
  /** The number of references from other blocks and from holds. */
  readonly uses: number;
  /** The time in the log entry that uploaded the block. It is 0 once the block has been used. */
  readonly uploadedAt: number;
}

/** A hold keeps the trees below its roots from being freed. */
export interface Hold {
  readonly holder: 'config' | 'rollout' | 'undo';
  /** The id of the config or of the rollout, or the request id of the change. */
  readonly id: string;
  readonly roots: readonly string[];
}

export interface ContentStore {
  /** The sum of `bytes` over all blocks. */
  totalBytes(): number;
  row(hash: string): BlockRow | undefined;
  packed(hash: string): Uint8Array | undefined;
  insert(row: BlockRow, packed: Uint8Array): void;
  /** Adds to the uses of a block, and sets `uploadedAt` to 0. */
  use(hash: string, change: 1 | -1): void;
  delete(hash: string): void;
  /** The first unused block, ordered by upload time and hash, that was not uploaded between `from` and `to`. */
  firstUnused(from: number, to: number): BlockRow | undefined;

  hold(holder: Hold['holder'], id: string): Hold | undefined;
  /** Adds a hold as the newest, in place of one with the same holder and id. A hold without roots is only deleted. */
  putHold(hold: Hold): void;
  /** The oldest hold whose id begins with none of `except`. */
  oldestHold(holder: Hold['holder'], except?: readonly string[]): Hold | undefined;
}
