/**
 * The tables of both databases. To change a table: raise the version of its database, change the table here, add the
 * migration from the previous version, and store a file of that version as a fixture of the migration's test.
 */

import { modelApplicationId } from '../../messaging/files/sqlite-header.js';
import type { Connection, Schema } from './database.js';

function hasRow(database: Connection, present: ReadonlySet<string>, table: string, condition = ''): boolean {
  return present.has(table) && database.prepare(`SELECT 1 FROM ${table} ${condition} LIMIT 1`).get() !== undefined;
}

export const raftSchema: Schema = {
  name: 'raft',
  applicationId: 0x51_52_61_31,
  version: 1,
  tables: [
    {
      name: 'entries',
      sql: `CREATE TABLE IF NOT EXISTS entries (
        idx INTEGER PRIMARY KEY,
        term INTEGER NOT NULL,
        type INTEGER NOT NULL,
        data BLOB NOT NULL,
        crc INTEGER NOT NULL
      )`,
    },
    {
      // Holds one row for each key, such as the hard state, compaction point, identity, incarnation, removed mark and
      // pending install. See `state-rows.ts`.
      name: 'state',
      sql: `CREATE TABLE IF NOT EXISTS state (
        key TEXT PRIMARY KEY,
        value TEXT NOT NULL,
        crc INTEGER NOT NULL
      ) WITHOUT ROWID`,
    },
  ],
  migrations: [],
  holdsData: (database, present) =>
    hasRow(database, present, 'entries') ||
    hasRow(database, present, 'state', "WHERE key IN ('identity', 'hardState', 'removed')"),
};

export const modelSchema: Schema = {
  name: 'model',
  applicationId: modelApplicationId,
  version: 1,
  tables: [
    {
      name: 'meta',
      sql: `CREATE TABLE IF NOT EXISTS meta (
        id INTEGER PRIMARY KEY CHECK (id = 1),
        body TEXT NOT NULL
      )`,
    },
    {
      // The table has rowids, so that bodies are appended in order. Random ids then cause scattered writes only in the index,
      // which is much smaller.
      name: 'entities',
      sql: `CREATE TABLE IF NOT EXISTS entities (
        kind TEXT NOT NULL,
        id TEXT NOT NULL,
        name TEXT NOT NULL,
        body TEXT NOT NULL,
        PRIMARY KEY (kind, id)
      );
      CREATE UNIQUE INDEX IF NOT EXISTS entities_by_name ON entities (kind, name)`,
    },
    {
      name: 'entity_references',
      sql: `CREATE TABLE IF NOT EXISTS entity_references (
        target_kind TEXT NOT NULL,
        target_id TEXT NOT NULL,
        kind TEXT NOT NULL,
        id TEXT NOT NULL,
        PRIMARY KEY (target_kind, target_id, kind, id)
      ) WITHOUT ROWID;
      CREATE INDEX IF NOT EXISTS entity_references_by_source ON entity_references (kind, id)`,
    },
    {
      // `entity` is null for a refusal, whose code and message are in `refusal`. For an update, the column `refusal` is
      // reused for the values that were replaced, because earlier versions could not read a file with another column.
      // For a trimmed change, it holds the digest of the request.
      // Request ids are unique. The store enforces that in memory, because an index over random ids would cost as much
      // as the rest of a write.
      name: 'journal',
      sql: `CREATE TABLE IF NOT EXISTS journal (
        idx INTEGER PRIMARY KEY,
        request_id TEXT NOT NULL,
        type TEXT NOT NULL,
        previous_index INTEGER,
        entity TEXT,
        asked_by TEXT,
        asked_at INTEGER,
        refusal TEXT
      )`,
      addedColumns: { part_of: 'TEXT', message: 'TEXT', undoes: 'TEXT' },
    },
    {
      name: 'records',
      sql: `CREATE TABLE IF NOT EXISTS records (
        bucket TEXT NOT NULL,
        key TEXT NOT NULL,
        value TEXT NOT NULL,
        PRIMARY KEY (bucket, key)
      ) WITHOUT ROWID`,
    },
  ],
  migrations: [],
  holdsData: (database, present) => modelSchema.tables.some((table) => hasRow(database, present, table.name)),
};
