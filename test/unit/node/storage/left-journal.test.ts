/** A process that is killed while SQLite switches a database to its write-ahead log leaves a rollback journal behind. */
import { cpSync, existsSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import Database from 'better-sqlite3';
import { inspectDirectory, openStorage } from '../../../../node/storage/index.js';
import { begin, write } from '../../../core/storage/storage-contract.js';
import { temporaryDirectory } from '../../../support/temporary-directory.js';

const about = { clusterName: 'c', nodeId: 'n1', softwareVersion: 'test', now: () => 1_000 };

/** A copy of the directory, made while a change to the header of one database is not committed. */
function interrupted(directory: string, file: string): string {
  const database = new Database(join(directory, file));
  // Without syncs, SQLite marks the journal as valid from its first page on.
  database.exec('PRAGMA journal_mode = DELETE; PRAGMA synchronous = OFF; VACUUM; BEGIN; PRAGMA user_version = 7');
  const copy = temporaryDirectory('interrupted');
  cpSync(directory, copy, { recursive: true });
  database.close();
  return copy;
}

for (const file of ['raft.db', 'model.db']) {
  test(`a first start that left a rollback journal of ${file} leaves a blank directory that opens`, (t) => {
    const directory = interrupted(temporaryDirectory('first'), file);
    t.true(existsSync(join(directory, `${file}-journal`)));
    const { raft, model } = inspectDirectory(directory);
    t.deepEqual([raft.schema, raft.damage, model.schema, model.damage], ['none', [], 'none', []]);
    openStorage({ ...about, directory }).close();
  });
}

test('a model with a leftover rollback journal opens with all of its data', async (t) => {
  const source = temporaryDirectory('member');
  const storage = openStorage({ ...about, directory: source });
  await begin(storage);
  write(storage, 5);
  storage.close();
  const directory = interrupted(source, 'model.db');
  t.deepEqual(inspectDirectory(directory, { thorough: true }).model, inspectDirectory(source).model);
  const opened = openStorage({ ...about, directory });
  t.is(opened.model.countsByKind()['service'], 5);
  opened.close();
});
