/** The stored contents on a router. Tracks which trees are complete, which blocks are missing, and which can be dropped. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { childrenOf, unpackBlock } from '../../../contents/blocks.js';
import { type NewBlock, PackFile, packFileName } from '../../../contents/pack-file.js';
import { type Blocks, hashesIn, verifiedBlocks } from '../../../contents/read.js';
import { rootsIn } from '../../../contents/references.js';
import { tryOr } from '../../../util/try-or.js';

/** A missing block. `place` is its path from the root, as indexes of children. */
export interface Gap {
  readonly hash: string;
  readonly place: readonly number[];
}

/** The file is compacted when it has doubled, and has grown by at least this much. */
const growthBytesMin = 2 ** 20;

export class LocalContents {
  readonly #directory: string;
  readonly #onDamage: () => void;
  #pack: PackFile | undefined;
  /** The blocks that are stored together with all their descendants. */
  readonly #complete = new Set<string>();
  #compactedBytes = 0;

  constructor(directory: string, onDamage: () => void) {
    this.#directory = directory;
    this.#onDamage = onDamage;
  }

  get #file(): PackFile {
    this.#pack ??= new PackFile(join(this.#directory, packFileName));
    return this.#pack;
  }

  /** Reads a block. Damage rarely affects only one block, so after a failure all damaged blocks are dropped and fetched again. */
  readonly blocks: Blocks = (hash) => {
    try {
      return verifiedBlocks(this.#file.packed)(hash);
    } catch (error) {
      if (this.#file.hasChildren(hash) !== undefined) this.#file.forgetDamaged();
      this.#complete.clear();
      this.#onDamage();
      throw error;
    }
  };

  /** Whether all references in the value can be read. */
  has(value: unknown): boolean {
    return rootsIn(value).every((root) => this.gapsIn(root).next().done);
  }

  *gapsIn(hash: string, place: readonly number[] = [], seen = new Set<string>()): Generator<Gap> {
    if (this.#complete.has(hash) || seen.has(hash)) return;
    seen.add(hash);
    const children = this.#childrenOf(hash);
    if (children === undefined) return yield { hash, place };
    for (const [at, child] of children.entries()) yield* this.gapsIn(child, [...place, at], seen);
    if (children.every((child) => this.#complete.has(child))) this.#complete.add(hash);
  }

  /** Stores each block of the answer whose hash matches the gap at the same index. Returns the number of matches. */
  add(gaps: readonly Gap[], answer: readonly Uint8Array[], onUnsaved: (error: unknown) => void): number {
    const verified = answer.flatMap((packed, at): NewBlock[] => {
      const found = unpackBlock(packed);
      if (found === undefined || found.hash !== gaps[at]?.hash) return [];
      return [{ hash: found.hash, packed, hasChildren: found.block.type !== 'data' }];
    });
    try {
      if (verified.length > 0) this.#file.append(verified);
    } catch (error) {
      onUnsaved(error);
    }
    return verified.length;
  }

  sync(): Promise<void> {
    return this.#file.sync();
  }

  /**
   * Drops the blocks that are not referred to by `inUse` or by one of the router's files, such as a last good config or a kept
   * model.
   */
  compact(inUse: unknown): void {
    if (this.#file.bytes < 2 * this.#compactedBytes + growthBytesMin) return;
    const saved = readdirSync(this.#directory)
      .filter((name) => name.endsWith('.json'))
      .flatMap((name) => readFileSync(join(this.#directory, name), 'latin1').match(savedRoots) ?? []);
    const kept = new Set(hashesIn((hash) => this.#childrenOf(hash) ?? [], [...rootsIn(inUse), ...saved]));
    if (this.#file.keepOnly(kept)) this.#complete.clear();
    this.#compactedBytes = this.#file.bytes;
  }

  #childrenOf(hash: string): readonly string[] | undefined {
    const hasChildren = this.#file.hasChildren(hash);
    if (hasChildren !== true) return hasChildren === false ? [] : undefined;
    return tryOr(() => childrenOf(this.blocks(hash)), undefined);
  }
}

const savedRoots = /(?<="\/(?:file|folder)":")[0-9a-f]{64}/g;
