/**
 * Finds the journal row that may hold a request id. Request ids arrive in random order, so an index on disk would cost as much
 * as the rest of a write, and a Map of 100,000 strings would burden the garbage collector. This hash table therefore holds only
 * numbers. It returns candidates, which the caller verifies by reading their rows, so a pruned row need not be removed from the
 * table.
 */
import { randomInt } from 'node:crypto';
import type { Index } from '../../raft/types.js';

/**
 * Maximum number of ids in one table. A journal usually has fewer rows (`journalIndexesMax`), so a lookup searches at
 * most two tables.
 */
export const tableIdsMax = 2 ** 17;
/** Each table stays at least half empty, which keeps searches short. */
const slots = 2 * tableIdsMax;

/**
 * A hash table with open addressing. Each slot has two numbers: the hash of an id (0 if the slot is free), and the
 * index of its row.
 */
class Table {
  readonly #numbers = new Float64Array(2 * slots);
  size = 0;
  indexMax = Number.NEGATIVE_INFINITY;

  find<Row>(hash: number, read: (index: Index) => Row | undefined): Row | undefined {
    for (let slot = hash % slots; this.#numbers[2 * slot] !== 0; slot = (slot + 1) % slots) {
      const row = this.#numbers[2 * slot] === hash ? read(this.#numbers[2 * slot + 1] ?? 0) : undefined;
      if (row !== undefined) return row;
    }
    return undefined;
  }

  add(hash: number, index: Index): void {
    let slot = hash % slots;
    while (this.#numbers[2 * slot] !== 0) slot = (slot + 1) % slots;
    this.#numbers[2 * slot] = hash;
    this.#numbers[2 * slot + 1] = index;
    this.size += 1;
    this.indexMax = Math.max(this.indexMax, index);
  }
}

export class RequestIndex {
  /** A random seed for each process, so that no client can choose ids that collide. */
  readonly #seed = randomInt(2 ** 31);
  /** The tables, newest first. */
  #tables: Table[] = [];

  constructor(rows: Iterable<readonly [requestId: string, index: Index]>) {
    for (const [requestId, index] of rows) this.add(requestId, index);
  }

  /** Calls `read` with each candidate index for the request id, and returns the first row that it finds. */
  find<Row>(requestId: string, read: (index: Index) => Row | undefined): Row | undefined {
    const hash = this.#hashOf(requestId);
    for (const table of this.#tables) {
      const row = table.find(hash, read);
      if (row !== undefined) return row;
    }
    return undefined;
  }

  add(requestId: string, index: Index): void {
    if ((this.#tables[0]?.size ?? tableIdsMax) >= tableIdsMax) this.#tables.unshift(new Table());
    this.#tables[0]?.add(this.#hashOf(requestId), index);
  }

  /** Frees the tables whose rows have all been pruned. */
  forgetThrough(index: Index): void {
    this.#tables = this.#tables.filter(({ indexMax }) => indexMax > index);
  }

  /** Computes a seeded FNV-1a hash in the range 1 to 2^30. */
  #hashOf(requestId: string): number {
    let hash = this.#seed;
    for (let at = 0; at < requestId.length; at += 1) hash = Math.imul(hash ^ requestId.charCodeAt(at), 0x01000193);
    return ((hash ^ (hash >>> 15)) & 0x3fffffff) + 1;
  }
}
