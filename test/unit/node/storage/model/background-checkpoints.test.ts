/** The checkpoints that a thread makes while the model is written quickly. With real files. */
import { copyFileSync, readdirSync, readFileSync, renameSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import test from 'ava';
import * as fc from 'fast-check';
import { BackgroundCheckpoints } from '../../../../../node/storage/model/background-checkpoints.js';
import { SqliteModelStore } from '../../../../../node/storage/model/model-store.js';
import { Database } from '../../../../../node/storage/sqlite.js';
import { metaAt, writeBurst } from '../../../../core/storage/model-store-contract.js';
import { testSeed } from '../../../../support/seed.js';
import { temporaryDirectory } from '../../../../support/temporary-directory.js';
import { eventually } from '../../../../support/wait.js';

test('a burst of writes reaches model.db while the writing thread does nothing', async (t) => {
  const path = join(temporaryDirectory('burst'), 'model.db');
  const store = new SqliteModelStore(path);
  const before = statSync(path).size;
  writeBurst(store);
  await eventually(() => statSync(path).size > before + 100_000, { what: 'the checkpoint' });
  t.is(store.countsByKind()['service'], 500);
  store.close();
});

test('whenever the model is closed or exchanged, the thread has let go of it, and nothing is lost', async (t) => {
  const step = fc.record({ pauseMs: fc.nat(12), action: fc.constantFrom('write', 'write', 'exchange', 'reopen') });
  const property = fc.asyncProperty(fc.array(step, { minLength: 8, maxLength: 16 }), async (steps) => {
    const folder = temporaryDirectory('bursts');
    const path = join(folder, 'model.db');
    const assertClosed = (): void => void t.deepEqual(readdirSync(folder), ['model.db']);
    let store = new SqliteModelStore(path);
    for (const { pauseMs, action } of steps) {
      const before = statSync(path).size;
      // Write until the thread has started, so that the step can meet it at work.
      do {
        writeBurst(store);
        await sleep(10);
      } while (statSync(path).size === before);
      writeBurst(store);
      await (pauseMs === 0 ? nextTurn() : sleep(pauseMs));
      if (action === 'exchange') store.exchange(assertClosed);
      if (action !== 'reopen') continue;
      store.close();
      assertClosed();
      store = new SqliteModelStore(path);
    }
    t.is(store.countsByKind()['service'], store.meta()?.position.index);
    store.close();
    const database = new Database(path);
    t.is(database.pragma('integrity_check', { simple: true }), 'ok');
    database.close();
  });
  await fc.assert(property, { seed: testSeed(), numRuns: 2, endOnFailure: true });
});

test('the thread does not write to a file that has replaced the model', async (t) => {
  const path = join(temporaryDirectory('replaced'), 'model.db');
  const store = new SqliteModelStore(path);
  const checkpoints = new BackgroundCheckpoints(path);
  copyFileSync(path, `${path}.copy`);
  const bytes = readFileSync(`${path}.copy`);
  store.transaction(() => store.putMeta(metaAt(1)));
  store.commit();
  t.true(checkpoints.request());
  renameSync(`${path}.copy`, path);
  await eventually(() => checkpoints.request(), { what: 'the end of the first request' });
  checkpoints.stop();
  t.true(readFileSync(path).equals(bytes));
  store.close();
});
