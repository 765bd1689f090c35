/** The state machine's contents: what it refuses, what it keeps, and what it frees. */

import path from 'node:path';
import test from 'ava';
import * as fc from 'fast-check';
import { encodeBlock, hashOfBlock, packBlock } from '../../../../messaging/contents/blocks.js';
import { rootsIn } from '../../../../messaging/contents/references.js';
import { supportedVersions } from '../../../../messaging/wire/protocol.js';
import type { RolloutPlan, StagedRollout } from '../../../../messaging/wire/schemas/stages.js';
import { collect, putBlocks, uploadKeptMs } from '../../../../node/model/contents.js';
import { type Command, nextToFree } from '../../../../node/model/index.js';
import { SqliteModelStore } from '../../../../node/storage/model/model-store.js';
import { inShort, Model, stamp } from '../../../core/model/support.js';
import { contentProblems } from '../../../support/memory-content-store.js';
import { MemoryModelStore } from '../../../support/memory-model-store.js';
import { quickCount } from '../../../support/sample.js';
import { testSeed } from '../../../support/seed.js';
import { temporaryDirectory } from '../../../support/temporary-directory.js';
import { schemaSha256, storeTree } from '../../../support/trees.js';

const member = { id: 'a', name: 'a', version: 'test', protocol: supportedVersions, addresses: [], addedAt: 1 };
const now = 10 * uploadKeptMs;
const later = now + uploadKeptMs + 1;

function begun(model = new Model()): Model {
  model.apply({ type: 'member.describe', member }, { type: 'gate.raise', gate: 'contents', version: 15, at: 1 });
  model.create('configType', 'web.v1', { schema: {} }, { requestId: 'type', at: 1 });
  for (const id of ['one', 'two'])
    model.create('config', id, { type: 'web.v1', data: {} }, { requestId: id, at: 1, schemaSha256 });
  return model;
}

/** All folders share a file. */
function folder(number: number) {
  const packed = new Map<string, Uint8Array>();
  const files = storeTree({ shared: 'same', own: `${number}`.repeat(1_000) }, packed);
  return { files, root: rootsIn(files)[0] ?? '', hashes: [...packed.keys()], blocks: [...packed.values()] };
}

const put = (blocks: readonly Uint8Array[], at = now): Command => ({ type: 'content.put', blocks, at });
const refer = (id: string, files: unknown): Command => ({
  ...stamp({ schemaSha256 }),
  type: 'update',
  kind: 'config',
  id,
  version: null,
  patch: { spec: { data: { files } } },
});

function collectAll(model: Model, at: number): void {
  while (nextToFree(model.store, at) !== undefined) model.apply({ type: 'content.collect', at });
}

test('a block needs its children, and a reference its whole tree', (t) => {
  const [model, { blocks, files, root }] = [begun(), folder(1)];
  t.is(inShort(model.apply(put(blocks.slice(1)))), 'refused contents-missing');
  t.is(model.store.contents.totalBytes(), 0);
  model.apply(put(blocks.slice(0, -1)));
  t.is(inShort(model.apply(refer('one', files))), 'refused contents-missing');
  model.apply(put(blocks));
  t.is(inShort(model.apply(refer('one', { '/file': root }))), 'refused contents-missing');
  t.is(inShort(model.apply(refer('one', files))), 'updated 2');
});

test('a list that lies about a size, or that multiplies a file beyond the limit, is refused', (t) => {
  const model = begun();
  const chunk = encodeBlock({ type: 'data', bytes: Buffer.alloc(65_536) });
  const hash = hashOfBlock(chunk);
  const outcomeOf = (block: Parameters<typeof encodeBlock>[0]) =>
    inShort(model.apply(put([chunk, encodeBlock(block)].map(packBlock))));
  t.is(outcomeOf({ type: 'page', entries: [{ path: 'a', type: 'file', size: 1, hash }] }), 'refused invalid-request');
  t.is(outcomeOf({ type: 'folder', parts: [hash] }), 'refused invalid-request');
  t.is(outcomeOf({ type: 'file', parts: Array(257).fill(hash) }), 'refused invalid-request');
  t.is(outcomeOf({ type: 'file', parts: Array(256).fill(hash) }), 'nothing');
});

test('an upload is kept for an hour, and a replaced folder for as long as its undo', (t) => {
  const model = begun();
  const [unused, replaced, present] = [folder(1), folder(2), folder(3)];
  const kept = () => [unused, replaced, present].map(({ root }) => model.store.contents.row(root) !== undefined);
  model.apply(...[unused, replaced, present].map(({ blocks }) => put(blocks)));
  model.apply(refer('one', replaced.files), refer('one', present.files));
  collectAll(model, later - 1);
  t.deepEqual(kept(), [true, true, true]);
  collectAll(model, later);
  t.deepEqual(kept(), [false, true, true]);
  model.store.transaction(() => model.store.pruneJournal(model.index));
  collectAll(model, later);
  t.deepEqual(kept(), [false, false, true]);
});

test('at the limit, the oldest undo loses its contents first, and an upload is refused only after the last', (t) => {
  const model = begun();
  const { store } = model;
  const folders = [1, 2, 3].map(folder);
  for (const { blocks, files } of folders) model.apply(put(blocks), refer('one', files));
  const bytesMax = store.contents.totalBytes();
  const steps = [4, 4, 5, 5, 6].map((number) => [
    putBlocks(store, { blocks: folder(number).blocks, at: now }, bytesMax)?.code ?? 'stored',
    ...folders.map(({ root }) => store.contents.row(root) !== undefined),
  ]);
  t.deepEqual(steps, [
    ['overloaded', false, true, true],
    ['stored', false, true, true],
    ['overloaded', false, false, true],
    ['stored', false, false, true],
    ['contents-full', false, false, true],
  ]);
});

test('an unfinished rollout keeps what it will write and what its undo needs, also at the limit', (t) => {
  const model = begun();
  const [stable, first, second] = [folder(1), folder(2), folder(3)];
  const rollout: StagedRollout = {
    ...{ id: 'rollout-one', title: 'config web', input: '', bakeMs: 0, revision: 1, state: 'running' },
    ...{ startedBy: 'olga', startedAt: 0, stages: [1, 1], stage: 0, written: 0, position: null, offline: [] },
  };
  const writes = [first, second].map(({ files }, at): RolloutPlan['writes'][number] => ({
    ...{ stage: at + 1, type: 'updated', kind: 'config', id: at === 0 ? 'one' : 'two', version: at === 0 ? 2 : 1 },
    patch: { spec: { data: { files } } },
  }));
  const start: Command = { type: 'rollout.put', rollout, plan: { stages: [['a'], ['b']], writes } };
  model.apply(put(stable.blocks), refer('one', stable.files), put(first.blocks));
  t.is(inShort(model.apply(start)), 'refused contents-missing');
  model.apply(put(second.blocks), start);
  model.apply({ ...refer('one', first.files), requestId: `${rollout.id}-1`, rollout: rollout.id } as Command);
  const kept = () => {
    while (collect(model.store, later, 0));
    return [stable, first, second].map(({ root }) => model.store.contents.row(root) !== undefined);
  };
  t.deepEqual(kept(), [true, true, true]);
  model.apply({
    type: 'rollout.put',
    rollout: { ...rollout, revision: rollout.revision + 1, state: 'completed' },
    plan: null,
  });
  t.deepEqual(kept(), [false, true, false]);
});

test('after drawn uploads, changes and collections, the counts are right, and SQLite agrees across restarts', (t) => {
  const folders = [1, 2, 3, 4].map(folder);
  const [some, id, at] = [
    fc.constantFrom(...folders),
    fc.constantFrom('one', 'two'),
    fc.constantFrom(now, later, 2 * later),
  ];
  const step = fc.oneof(
    fc.tuple(some, fc.integer({ min: 1, max: 6 }), at).map(
      ([{ blocks }, count, time]) =>
        () =>
          put(blocks.slice(0, count), time),
    ),
    fc.tuple(some, at).map(
      ([{ blocks }, time]) =>
        () =>
          put(blocks, time),
    ),
    fc.tuple(id, fc.subarray(folders, { maxLength: 2 })).map(
      ([name, used]) =>
        () =>
          refer(
            name,
            used.map(({ files }) => files),
          ),
    ),
    at.map((time) => (): Command => ({ type: 'content.collect', at: time })),
    fc.constantFrom('restart', 'prune'),
  );
  const property = fc.property(fc.array(step, { minLength: 20, maxLength: 40 }), (steps) => {
    const file = path.join(temporaryDirectory('contents'), 'model.db');
    const memory = new MemoryModelStore();
    let sqlite = new SqliteModelStore(file);
    for (const store of [memory, sqlite]) begun(new Model(store));
    for (const each of steps) {
      if (each === 'restart') {
        sqlite.close();
        sqlite = new SqliteModelStore(file);
      }
      const command = typeof each === 'string' ? undefined : each();
      const [expected, found] = [memory, sqlite].map((store) => {
        if (each === 'prune') store.transaction(() => store.pruneJournal(new Model(store).index));
        const outcome = command && inShort(new Model(store).apply(command));
        return [
          outcome,
          store.contents.totalBytes(),
          folders.flatMap(({ hashes }) => hashes.map((hash) => store.contents.row(hash))),
        ];
      });
      t.deepEqual(found, expected);
      t.deepEqual(contentProblems(memory), []);
    }
    const model = new Model(sqlite);
    for (const name of ['one', 'two']) model.delete('config', name);
    sqlite.transaction(() => sqlite.pruneJournal(model.index));
    collectAll(model, 9 * later);
    t.is(sqlite.contents.totalBytes(), 0);
    sqlite.close();
  });
  t.notThrows(() => fc.assert(property, { seed: testSeed(), numRuns: quickCount(15) }));
});
