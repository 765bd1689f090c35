import { join } from 'node:path';
import test from 'ava';
import Database from 'better-sqlite3';
import { modelHash } from '../../../../../node/model/hash.js';
import { SqliteModelStore } from '../../../../../node/storage/model/model-store.js';
import { tableIdsMax } from '../../../../../node/storage/model/request-index.js';
import { change, entity, metaAt, modelStoreContract } from '../../../../core/storage/model-store-contract.js';
import { MemoryModelStore } from '../../../../support/memory-model-store.js';
import { temporaryDirectory } from '../../../../support/temporary-directory.js';

function onFiles() {
  const path = join(temporaryDirectory('model-store'), 'model.db');
  const store = new SqliteModelStore(path);
  const reopen = () => {
    store.commit();
    return new SqliteModelStore(path);
  };
  return { store: () => store, reopen };
}

modelStoreContract(test, 'SQLite', onFiles);
modelStoreContract(test, 'memory', () => {
  const store = new MemoryModelStore();
  return { store: () => store, reopen: undefined };
});

test('the SQLite and memory stores give the same hash for the same model', (t) => {
  const stores = [onFiles().store(), new MemoryModelStore()];
  for (const store of stores) {
    store.transaction(() => {
      store.insert(entity('service', 's1'), []);
      store.appendJournal(change(2, entity('service', 's1')));
      store.putMeta(metaAt(2));
    });
  }
  const hashes = new Set(stores.map((store) => modelHash(store)));
  t.is(hashes.size, 1);
});

test('the journal refuses a duplicate request id', (t) => {
  const store = onFiles().store();
  store.transaction(() => store.appendJournal(change(2, entity('service', 's1'))));
  store.commit();
  const again = { ...change(3, entity('service', 's1')), requestId: 'request-2' };
  t.throws(() => store.transaction(() => store.appendJournal(again)));
  t.is(store.journalAfter(0, 10).length, 1);
});

test('transactions are batched: other readers see them after `commit`, and a failure rolls back the batch', (t) => {
  const path = join(temporaryDirectory('gathered'), 'model.db');
  const store = new SqliteModelStore(path);
  const apply = (index: number) =>
    store.transaction(() => {
      store.insert(entity('service', `s${index}`), []);
      store.putMeta(metaAt(index));
    });
  const seenByOthers = () => {
    const database = new Database(path, { readonly: true });
    const count = database.prepare('SELECT count(*) FROM entities').pluck().get();
    const meta = database.prepare<[], string>('SELECT body FROM meta').pluck().get();
    database.close();
    return {
      count,
      index: meta === undefined ? 0 : (JSON.parse(meta) as { position: { index: number } }).position.index,
    };
  };
  apply(1);
  apply(2);
  t.deepEqual(seenByOthers(), { count: 0, index: 0 });
  store.commit();
  t.deepEqual(seenByOthers(), { count: 2, index: 2 });
  apply(3);
  t.throws(() =>
    store.transaction(() => {
      store.insert(entity('service', 's4'), []);
      throw new Error('half-way');
    }),
  );
  t.deepEqual(
    [store.meta()?.position.index, store.countsByKind(), store.get('service', 's3'), store.get('service', 's4')],
    [2, { service: 2 }, undefined, undefined],
    'work that fails takes the model back to its last commit, position and all',
  );
  store.close();
});

test('request ids are found across several index tables, until their journal rows are pruned', (t) => {
  const store = onFiles().store();
  const rows = tableIdsMax + 10;
  store.transaction(() => {
    for (let index = 1; index <= rows; index += 1)
      store.appendJournal({ index, requestId: `request-${index}`, type: 'refused', code: 'not-found', message: '' });
  });
  const found = () =>
    [1, 2, tableIdsMax, tableIdsMax + 1, rows, rows + 1].map((index) => store.outcomeOf(`request-${index}`)?.index);
  t.deepEqual(found(), [1, 2, tableIdsMax, tableIdsMax + 1, rows, undefined]);
  store.transaction(() => store.pruneJournal(tableIdsMax - 1));
  t.deepEqual(found(), [undefined, undefined, tableIdsMax, tableIdsMax + 1, rows, undefined]);
  store.transaction(() => store.pruneJournal(tableIdsMax));
  t.deepEqual(found(), [undefined, undefined, undefined, tableIdsMax + 1, rows, undefined]);
});

test('makeDurable returns the position that the model had when it was called', async (t) => {
  const { store } = onFiles();
  t.is(await store().makeDurable(), undefined);
  store().transaction(() => store().putMeta(metaAt(5)));
  const durable = store().makeDurable();
  store().transaction(() => store().putMeta(metaAt(6)));
  t.is((await durable)?.position.index, 5);
});

test('reading a corrupt entity throws a damage error', (t) => {
  const path = join(temporaryDirectory('torn'), 'model.db');
  const store = new SqliteModelStore(path);
  store.transaction(() => store.insert(entity('service', 's1'), []));
  store.commit();
  const database = new Database(path);
  database.prepare('UPDATE entities SET body = substr(body, 1, 10)').run();
  database.close();
  t.throws(() => store.get('service', 's1'), { code: 'damaged' });
  t.throws(() => store.list('service', { limit: 1 }), { code: 'damaged' });
});
