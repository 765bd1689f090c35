/** The journal's limit in bytes: which changes lose their values, and what readers, retries and the undo then get. */
import { statSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { nthRequestId } from '../../../../messaging/wire/identifiers.js';
import type { StagedRollout } from '../../../../messaging/wire/schemas/stages.js';
import {
  type Command,
  journalBytesCeiling,
  journalBytesMax,
  modelHash,
  nextToTrim,
  recentIndexes,
  rolloutKey,
  type Stamp,
  trimSliceBytes,
} from '../../../../node/model/index.js';
import { LargeChanges } from '../../../../node/model/large-changes.js';
import { answerHistory } from '../../../../node/server/changes/history-answer.js';
import { planUndo } from '../../../../node/server/changes/undo.js';
import { readerOf } from '../../../../node/server/fleet/routers/model-reader.js';
import { SqliteModelStore } from '../../../../node/storage/model/model-store.js';
import { inShort, Model, stamp } from '../../../core/model/support.js';
import { once } from '../../../support/shared-setup.js';
import { temporaryDirectory } from '../../../support/temporary-directory.js';

const gate: Command = { type: 'gate.raise', gate: 'bounded-journal', version: 9, at: 5 };
const member = { id: 'a', name: 'a', version: 'test', protocol: { min: 1, max: 9 }, addresses: [], addedAt: 1 };
const rowBytesMax = 125_000;

function begun(model = new Model()): Model {
  model.apply({ type: 'member.describe', member }, { type: 'gate.raise', gate: 'model-undo', version: 3, at: 5 });
  model.create('service', 'web', {}, { requestId: 'create-web', at: 1 });
  model.create('service', 'small', {}, { requestId: 'create-small', at: 1 });
  return model;
}

/** An update that sets 60 KB, partly in characters of several bytes. */
function rewrite(number: number, given: Partial<Stamp> = {}): Command {
  const patch = { tags: { text: `${'é'.repeat(1_000)}${number}`.padEnd(59_000, '.') } };
  const stamped = stamp({ requestId: `rewrite_${number}`, at: number, ...given });
  return { type: 'update', ...stamped, kind: 'service', id: 'web', version: null, patch };
}

const rewrites = (count: number): Command[] => Array.from({ length: count }, (_, at) => rewrite(at + 1));
const undoOf = ({ store }: Model, change: string) => planUndo(store, { change, only: false, overwrite: 0 }, stamp());

const full = once(async () => {
  const model = begun();
  model.apply(gate, ...rewrites(700));
  return { model, hash: modelHash(model.store) };
});

test.serial(
  'members trim the same changes, whatever their batches and restarts, and the file stays small',
  async (t) => {
    t.timeout(180_000);
    const file = path.join(temporaryDirectory('journal'), 'model.db');
    let store = new SqliteModelStore(file);
    begun(new Model(store)).apply(gate);
    for (const [at, command] of rewrites(700).entries()) {
      new Model(store).apply(command);
      if (at % 325 !== 0) continue;
      const before = store.largeChanges();
      store.close();
      store = new SqliteModelStore(file);
      t.deepEqual(store.largeChanges(), before);
    }
    t.is(modelHash(store), (await full()).hash);
    const { bytes } = store.largeChanges();
    t.true(bytes <= journalBytesMax && bytes > journalBytesMax - rowBytesMax, `${bytes} bytes`);
    store.close();
    t.true(statSync(file).size < 1.05 * journalBytesMax);
  },
);

test.serial('a trimmed request is still made only once, and its id cannot be used for other values', async (t) => {
  const { model } = await full();
  t.is(inShort(model.apply(rewrite(3))), 'repeated updated 4');
  t.is(inShort(model.apply(rewrite(4, { requestId: 'rewrite_3' }))), 'refused invalid-request');
  t.is(model.store.get('service', 'web')?.version, 701);
});

test.serial('a router never gets a trimmed change, and can catch up from the last of them', async (t) => {
  const { store } = (await full()).model;
  const { trimmedThrough } = store.largeChanges();
  for (const index of [1, trimmedThrough - 1]) t.is(readerOf(store).changesAfter(index, 5), 'snapshot-required');
  t.is(readerOf(store).changesAfter(trimmedThrough, 1_000, 100_000).length, 2);
});

test.serial('the history marks trimmed changes, or ends before them if the client does not ask for them', async (t) => {
  const { store } = (await full()).model;
  const { trimmedThrough } = store.largeChanges();
  for (const entity of [{}, { kind: 'service', ref: 'web' }]) {
    const asked = { ...entity, before: trimmedThrough + 2, limit: 2 };
    const plain = await answerHistory(store, asked);
    t.deepEqual([plain.changes.length, plain.next, plain.forgotten.index], [1, null, trimmedThrough]);
    const marked = await answerHistory(store, { ...asked, trimmed: true });
    t.like(marked.changes, [{ trimmed: undefined }, { trimmed: true, by: 'olga', before: undefined }]);
    t.is(marked.forgotten.index, 1);
  }
});

test.serial(
  'the undo of a trimmed change is refused, while newer changes and older small ones can be undone',
  async (t) => {
    const { model } = await full();
    await t.throwsAsync(undoOf(model, 'rewrite_3'), { code: 'not-found', message: /values .* not kept any more/ });
    for (const change of ['rewrite_700', 'create-small']) t.true((await undoOf(model, change)).plan.mayRun);
  },
);

test.serial('nothing is trimmed before the gate, and afterwards each entry trims a bounded amount', (t) => {
  const model = begun();
  model.apply(...rewrites(600), { type: 'noop' });
  t.true(model.store.largeChanges().trimmedThrough < 0);
  const { bytes } = model.store.largeChanges();
  model.apply(gate, { type: 'noop' });
  const freed = bytes - model.store.largeChanges().bytes;
  t.true(freed >= trimSliceBytes && freed < trimSliceBytes + rowBytesMax);
});

test.serial('a recent command keeps its values up to the ceiling, and a rollout keeps them however old it is', (t) => {
  const model = begun();
  model.apply(gate);
  const large = new LargeChanges();
  const store = {
    largeChanges: () => large,
    record: model.store.record.bind(model.store),
    records: model.store.records.bind(model.store),
  };
  const add = (partOf: string, index: number, bytes: number): void =>
    large.add({ index, requestId: nthRequestId(partOf, index), partOf }, bytes, false);
  add('import', 1, 2 * journalBytesMax);
  add('import', 5_000, 100);
  add('other', 5_001, 60_000);
  t.is(nextToTrim(store), undefined, "another client's write does not cost the import its undo");
  add('later', 5_000 + recentIndexes, 100);
  t.is(nextToTrim(store), 1);
  model.store.putRecord('rollout', rolloutKey, { id: 'import' } as StagedRollout);
  t.is(nextToTrim(store), undefined);
  add('other', 6_000, journalBytesCeiling);
  t.is(nextToTrim(store), 5_001);
  large.pruned(5_001);
  t.is(large.bytes, journalBytesCeiling);
});
