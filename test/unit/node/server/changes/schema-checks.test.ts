/** Configs that are written together are checked together, in a real worker thread. */
import type { Worker } from 'node:worker_threads';
import test from 'ava';
import { toQuorateError } from '../../../../../messaging/wire/errors.js';
import { prepareCreate } from '../../../../../node/model/index.js';
import { SchemaChecks } from '../../../../../node/server/changes/schema-checks.js';
import { entity } from '../../../../core/storage/model-store-contract.js';

const type = { ...entity('configType', 'site'), spec: { schema: { required: ['port'] } } };

function outcomesOf(all: readonly object[]): Promise<string[]> {
  const checks = new SchemaChecks();
  const stamp = { requestId: 'request-1', at: 1, by: 'operator' };
  const commands = all.map((data) =>
    prepareCreate({ kind: 'config', name: 'c', tags: {}, spec: { type: 'site', data } }, stamp),
  );
  return Promise.all(
    commands.map((command) =>
      checks.checked({ get: () => type }, command).then(
        () => 'ok',
        (error) => toQuorateError(error).code,
      ),
    ),
  );
}

/** Makes the next threads fail before they answer, as a thread does that runs out of memory. */
function failThreads(count: number): void {
  process.once('worker', (worker: Worker) => {
    if (count > 1) failThreads(count - 1);
    worker.emit('error', new Error('out of memory'));
  });
}

test.serial('each config of a group gets its own answer', async (t) => {
  const all = Array.from({ length: 200 }, (_, port) => (port % 7 === 0 ? {} : { port }));
  t.deepEqual(
    await outcomesOf(all),
    all.map((data) => ('port' in data ? 'ok' : 'invalid-entity')),
  );
});

test.serial('a config is blamed for a failed thread only if it was checked alone', async (t) => {
  failThreads(1);
  t.deepEqual(await outcomesOf([{ port: 1 }, {}]), ['ok', 'invalid-entity']);
  failThreads(2);
  t.deepEqual(await outcomesOf([{ port: 1 }, { port: 2 }]), ['invalid-entity', 'overloaded']);
});
