import { copyFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import Database from 'better-sqlite3';
import { SqliteRaftStore } from '../../../../../node/storage/log/raft-store.js';
import { StateRows } from '../../../../../node/storage/log/state-rows.js';
import type { CompactionPoint } from '../../../../../node/storage/types.js';
import {
  bytesMax,
  entriesFrom,
  type RaftStoreSetting,
  raftStoreContract,
} from '../../../../core/storage/raft-store-contract.js';
import { temporaryDirectory } from '../../../../support/temporary-directory.js';

const timeline = { id: 't', epoch: 1 };
const target = (index: number): CompactionPoint => ({ index, term: 0, timeline });

function onFiles(): RaftStoreSetting {
  const path = join(temporaryDirectory('raft-store'), 'raft.db');
  let store = new SqliteRaftStore(path);
  return {
    store: () => store,
    reopen: () => {
      // A second connection sees what a newly started process would find. The first connection stays open, and is not used
      // again.
      store = new SqliteRaftStore(path);
      return store;
    },
    compact: (through) => {
      while (store.compactSlice(target(through), 3) <= through);
    },
    install: (point, batch) => {
      store.commitInstall({ ...batch, point, pending: { file: 'incoming.db', index: point.index, term: point.term } });
      store.finishInstall();
    },
    damage: (index) => {
      const database = new Database(path);
      const flip = 'UPDATE entries SET data = CAST(substr(data, 1, 3) AS BLOB) WHERE idx = ?';
      database.prepare(flip).run(index);
      database.close();
    },
  };
}

raftStoreContract(test, 'SQLite', () => onFiles());

for (const column of ['term', 'type', 'crc', 'idx'] as const) {
  test(`an entry whose ${column} was changed on disk is damaged`, (t) => {
    const path = join(temporaryDirectory('flip'), 'raft.db');
    new SqliteRaftStore(path).persist({ entries: entriesFrom(1, 3, 1), hardState: { term: 1, vote: '', commit: 0 } });
    const database = new Database(path);
    database.prepare(`UPDATE entries SET ${column} = ${column} + 10 WHERE idx = 3`).run();
    database.close();
    t.throws(() => new SqliteRaftStore(path).entries(1, 4, bytesMax), { code: 'damaged' });
  });
}

test('a corrupt hard state is reported as damage instead of being read as a vote', (t) => {
  const path = join(temporaryDirectory('flip'), 'raft.db');
  new SqliteRaftStore(path).persist({ hardState: { term: 7, vote: 'n1', commit: 0 } });
  const database = new Database(path);
  database.prepare(`UPDATE state SET value = replace(value, 'n1', 'n2') WHERE key = 'hardState'`).run();
  database.close();
  t.throws(() => new SqliteRaftStore(path), { code: 'damaged' });
});

test('a log whose first entries are gone is damaged', (t) => {
  const path = join(temporaryDirectory('hole'), 'raft.db');
  new SqliteRaftStore(path).persist({ entries: entriesFrom(1, 9, 1), hardState: { term: 1, vote: '', commit: 0 } });
  const database = new Database(path);
  database.prepare('DELETE FROM entries WHERE idx < 3').run();
  database.close();
  t.throws(() => new SqliteRaftStore(path), { code: 'damaged' });
});

test('a preallocated write-ahead log does not grow on a write, and keeps its entries after a kill', (t) => {
  const path = join(temporaryDirectory('laid-out'), 'raft.db');
  const store = new SqliteRaftStore(path, { layOutLog: true });
  const { size } = statSync(`${path}-wal`);
  store.persist({ entries: entriesFrom(1, 9, 1), hardState: { term: 1, vote: 'n1', commit: 0 } });
  t.is(statSync(`${path}-wal`).size, size, 'it does not grow');
  // Copy the files in the state that a kill would leave.
  const copy = join(temporaryDirectory('killed'), 'raft.db');
  for (const suffix of ['', '-wal']) copyFileSync(path + suffix, copy + suffix);
  store.close();
  for (const layOutLog of [true, false, true]) {
    const again = new SqliteRaftStore(copy, { layOutLog });
    t.is(again.lastIndex(), 9);
    t.deepEqual(again.hardState(), { term: 1, vote: 'n1', commit: 0 });
    again.close();
  }
});

test('the table that an older build left when it was killed during WAL preallocation is dropped', (t) => {
  const path = join(temporaryDirectory('laid-out'), 'raft.db');
  const open = () => new SqliteRaftStore(path, { layOutLog: true });
  open().close();
  for (const filler of ['', "INSERT INTO layout VALUES ('the filler, or a part of it')"]) {
    const killed = new Database(path);
    killed.exec(`CREATE TABLE layout (filler BLOB); ${filler}`);
    killed.close();
    const store = open();
    store.persist({ hardState: { term: 3, vote: 'n1', commit: 0 } });
    store.close();
    const after = new Database(path, { readonly: true });
    t.is(after.prepare("SELECT count(*) FROM sqlite_master WHERE name = 'layout'").pluck().get(), 0);
    after.close();
  }
  t.is(open().hardState().term, 3);
});

test("after a start of version 0.1.0, the member's outdated record of its own promises is dropped for good", (t) => {
  const path = join(temporaryDirectory('downgrade'), 'raft.db');
  const store = new SqliteRaftStore(path);
  store.setIdentity({ clusterName: 'lab', clusterId: 'c1', nodeId: 'n1' });
  const pasts = ['n1', 'n2'].map((id) => ({ id, life: 1, before: 0, term: 1, index: 0 }));
  store.persist({ hardState: { term: 1, vote: 'n2', commit: 0 }, pasts });
  store.beginAfter(40);
  t.deepEqual(new SqliteRaftStore(path).pasts(), pasts);
  // This is all that version 0.1.0 writes at its start.
  new StateRows(new Database(path)).put('incarnation', 42);
  t.deepEqual(new SqliteRaftStore(path).pasts(), pasts.slice(1));
  t.deepEqual(new SqliteRaftStore(path).pasts(), pasts.slice(1), 'also if that start stored nothing else');
});
