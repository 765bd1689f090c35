/**
 * The contents of files in model.db. The tables are created with the first block, which needs the gate `contents`. Until then,
 * the file stays readable for the previous release.
 */
import { createHash } from 'node:crypto';
import { unpackBlock } from '../../../messaging/contents/blocks.js';
import type { BlockRow, ContentStore, Hold } from '../../model/index.js';
import { type Connection, tableNames } from '../database.js';
import { hashRows } from './content-hash.js';

/** Bodies have their own table, because a change of `uses` would otherwise rewrite them. */
const tablesSql = `
  CREATE TABLE blocks (
    hash TEXT PRIMARY KEY,
    type TEXT NOT NULL,
    bytes INTEGER NOT NULL,
    size INTEGER NOT NULL,
    entries INTEGER NOT NULL,
    uses INTEGER NOT NULL,
    uploaded_at INTEGER NOT NULL,
    body_id INTEGER NOT NULL
  ) WITHOUT ROWID;
  CREATE INDEX unused_blocks ON blocks (uploaded_at, hash) WHERE uses = 0;
  CREATE TABLE block_bodies (id INTEGER PRIMARY KEY, packed BLOB NOT NULL);
  CREATE TABLE holds (
    sequence INTEGER PRIMARY KEY,
    holder TEXT NOT NULL,
    id TEXT NOT NULL,
    roots TEXT NOT NULL,
    UNIQUE (holder, id)
  );
  CREATE INDEX holds_by_age ON holds (holder, sequence)`;

const pageBytes = 4096;

export const hasContentTables = (database: Connection): boolean => tableNames(database).has('blocks');

export class ContentTables implements ContentStore {
  readonly #database: Connection;
  #statements: ReturnType<typeof prepare> | undefined;
  #totalBytes: number | undefined;
  /** The bytes that the next commit of the model will write. Each changed row of `blocks` counts as a page. */
  gatheredBytes = 0;

  constructor(database: Connection) {
    this.#database = database;
    this.#statements = hasContentTables(database) ? prepare(database) : undefined;
  }

  totalBytes(): number {
    this.#totalBytes ??= this.#statements?.totalBytes.get() ?? 0;
    return this.#totalBytes;
  }

  row(hash: string): BlockRow | undefined {
    return this.#statements?.row.get(hash);
  }

  packed(hash: string): Uint8Array | undefined {
    return this.#statements?.packed.get(hash);
  }

  insert(row: BlockRow, packed: Uint8Array): void {
    this.#totalBytes = this.totalBytes() + row.bytes;
    this.gatheredBytes += packed.length + pageBytes;
    this.#statements ??= prepare(this.#database.exec(tablesSql));
    this.#statements.insert.run({ ...row, bodyId: this.#statements.insertBody.run(packed).lastInsertRowid });
  }

  use(hash: string, change: 1 | -1): void {
    this.gatheredBytes += pageBytes;
    if (this.#statements?.use.run(change, hash).changes !== 1) throw new Error(`there is no block ${hash}`);
  }

  delete(hash: string): void {
    const before = this.totalBytes();
    const deleted = this.#statements?.delete.get(hash);
    if (deleted === undefined) throw new Error(`there is no block ${hash}`);
    this.#statements?.deleteBody.run(deleted.bodyId);
    this.#totalBytes = before - deleted.bytes;
  }

  firstUnused(from: number, to: number): BlockRow | undefined {
    return this.#statements?.unusedBefore.get(from) ?? this.#statements?.unusedAfter.get(to);
  }

  hold(holder: Hold['holder'], id: string): Hold | undefined {
    return parseHold(this.#statements?.hold.get(holder, id));
  }

  putHold({ holder, id, roots }: Hold): void {
    this.#statements?.deleteHold.run(holder, id);
    if (roots.length > 0) this.#statements?.insertHold.run(holder, id, roots.join());
  }

  oldestHold(holder: Hold['holder'], except: readonly string[] = []): Hold | undefined {
    return parseHold(this.#statements?.oldestHold.get({ holder, except: JSON.stringify(except) }));
  }
}

type HoldRow = Omit<Hold, 'roots'> & { readonly roots: string };
const parseHold = (row: HoldRow | undefined): Hold | undefined => row && { ...row, roots: row.roots.split(',') };

function prepare(database: Connection) {
  const rows = 'SELECT hash, type, bytes, size, entries, uses, uploaded_at AS uploadedAt FROM blocks';
  const unused = (comparison: string) =>
    database.prepare<[number], BlockRow>(
      `${rows} INDEXED BY unused_blocks WHERE uses = 0 AND uploaded_at ${comparison} ? ORDER BY uploaded_at, hash LIMIT 1`,
    );
  return {
    totalBytes: database.prepare<[], number>('SELECT total(bytes) FROM blocks').pluck(),
    row: database.prepare<[string], BlockRow>(`${rows} WHERE hash = ?`),
    packed: database
      .prepare<[string], Buffer>('SELECT packed FROM blocks JOIN block_bodies ON id = body_id WHERE hash = ?')
      .pluck(),
    insertBody: database.prepare<[Uint8Array]>('INSERT INTO block_bodies (packed) VALUES (?)'),
    insert: database.prepare(
      'INSERT INTO blocks VALUES (@hash, @type, @bytes, @size, @entries, @uses, @uploadedAt, @bodyId)',
    ),
    use: database.prepare<[number, string]>('UPDATE blocks SET uses = uses + ?, uploaded_at = 0 WHERE hash = ?'),
    delete: database.prepare<[string], { bytes: number; bodyId: number }>(
      'DELETE FROM blocks WHERE hash = ? RETURNING bytes, body_id AS bodyId',
    ),
    deleteBody: database.prepare<[number]>('DELETE FROM block_bodies WHERE id = ?'),
    unusedBefore: unused('<'),
    unusedAfter: unused('>'),
    hold: database.prepare<[string, string], HoldRow>(
      'SELECT holder, id, roots FROM holds WHERE holder = ? AND id = ?',
    ),
    insertHold: database.prepare<[string, string, string]>('INSERT INTO holds (holder, id, roots) VALUES (?, ?, ?)'),
    deleteHold: database.prepare<[string, string]>('DELETE FROM holds WHERE holder = ? AND id = ?'),
    oldestHold: database.prepare<{ holder: string; except: string }, HoldRow>(
      `SELECT holder, id, roots FROM holds
       WHERE holder = @holder AND NOT EXISTS (SELECT 1 FROM json_each(@except) WHERE instr(holds.id, value) = 1)
       ORDER BY sequence LIMIT 1`,
    ),
  };
}

/** The checksum over the rows of the blocks and the holds, without the bodies. Undefined if there are no blocks. */
export function hashContentTables(database: Connection): string | undefined {
  if (!hasContentTables(database) || database.prepare('SELECT 1 FROM blocks').get() === undefined) return undefined;
  return createHash('sha256')
    .update(hashRows(database, 'SELECT hash, type, bytes, size, entries, uses, uploaded_at FROM blocks ORDER BY hash'))
    .update(hashRows(database, 'SELECT holder, id, roots FROM holds ORDER BY sequence'))
    .digest('hex');
}

/** Reads every block, and counts those that do not match their hash. */
export function countDamagedBlocks(database: Connection): number {
  if (!hasContentTables(database)) return 0;
  const query = 'SELECT hash, packed FROM blocks LEFT JOIN block_bodies ON id = body_id';
  let damaged = 0;
  for (const { hash, packed } of database.prepare<[], { hash: string; packed: Buffer | null }>(query).iterate())
    if (packed === null || unpackBlock(packed)?.hash !== hash) damaged += 1;
  return damaged;
}
