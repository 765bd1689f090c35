/** Tests on real files that a restore replaces the model atomically, by simulating a crash after each step. */
import { cpSync, existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import ava, { type ExecutionContext } from 'ava';
import { decideStart } from '../../../../../node/member/start/decide-start.js';
import { modelHash } from '../../../../../node/model/hash.js';
import { type Command, encodeCommand } from '../../../../../node/model/index.js';
import type { Entry } from '../../../../../node/raft/index.js';
import { inspectDirectory, openStorage } from '../../../../../node/storage/index.js';
import { SqliteRaftStore } from '../../../../../node/storage/log/raft-store.js';
import { SqliteModelStore } from '../../../../../node/storage/model/model-store.js';
import { replaceModel, restoredName } from '../../../../../node/storage/model-swap/install.js';
import { makeRestoredModel, type RestoredModel } from '../../../../../node/storage/model-swap/restored-model.js';
import { createOf, request, survivor } from '../../../../core/storage/recover-support.js';
import {
  commitEntry,
  metaAfter,
  otherModel,
  restoredTimeline,
  stageRestore,
} from '../../../../core/storage/restore-contract.js';
import { begin, write } from '../../../../core/storage/storage-contract.js';
import { temporaryDirectory } from '../../../../support/temporary-directory.js';
import { restoreOperation } from '../../../../system/restore/operation.js';

// Run the tests serially, so that they reuse one storage worker thread.
const test = ava.serial;

const about = { clusterName: 'c', nodeId: 'n1', softwareVersion: 'test', now: () => 1_000 };
const wish = { clusterName: 'c', nodeId: 'n1', bootstrap: false, restoreFrom: null, recover: false };

interface Prepared {
  readonly directory: string;
  readonly staged: string;
  readonly model: string;
  readonly work: RestoredModel;
  readonly oldHash: string;
  readonly newHash: string;
}

/** A member at index 6, whose log has a committed restore at index 7 and one more committed entry. The file is staged. */
async function prepare(): Promise<Prepared> {
  const source = openStorage({ ...about, directory: temporaryDirectory('source') });
  const file = await otherModel(source, 40);
  const living = temporaryDirectory('living');
  const storage = openStorage({ ...about, directory: living });
  await begin(storage);
  write(storage, 5);
  await stageRestore(source, file, storage);
  commitEntry(storage);
  storage.model.commit();
  const meta = metaAfter(storage);
  // A killed process leaves its write-ahead logs behind, whereas an orderly close would checkpoint them.
  const directory = temporaryDirectory('member');
  cpSync(living, directory, { recursive: true, filter: (path) => !path.endsWith('-shm') });
  // An upgrade may find the file where releases before 0.7.0 staged it.
  const folder = join(directory, 'restore', `file-${file.sha256}`);
  cpSync(folder, join(directory, 'restore'), { recursive: true });
  rmSync(folder, { recursive: true });
  const oldHash = modelHash(storage.model);
  await storage.restoreModel({ sha256: file.sha256, meta });
  const newHash = modelHash(storage.model);
  storage.close();
  source.close();
  const target = join(directory, 'staging', restoredName);
  const sourcePath = join(directory, 'restore', 'incoming.db');
  return {
    directory,
    staged: target,
    model: join(directory, 'model.db'),
    work: { source: sourcePath, sha256: file.sha256, target, meta, records: [] },
    oldHash,
    newHash,
  };
}

/** The steps of the real restore, in order. Each test performs the steps up to its crash. */
const steps: readonly (readonly [string, (prepared: Prepared) => void])[] = [
  ['the making of the new model', ({ work }) => makeRestoredModel(work)],
  [
    'the commit in raft.db',
    ({ directory }) => {
      const raft = new SqliteRaftStore(join(directory, 'raft.db'));
      // Set the commit index again, as a member would learn it after a start. A change of the commit index alone is not
      // written to disk.
      raft.persist({ hardState: { ...raft.hardState(), commit: 8 } });
      raft.commitExchange({ file: restoredName, index: 7, term: 1 });
      raft.close();
    },
  ],
  ["the removal of the old model's write-ahead log", ({ model }) => rmSync(`${model}-wal`, { force: true })],
  ['the exchange of the files', ({ staged, model }) => replaceModel(staged, model)],
  ['the opening of the new model', ({ model }) => new SqliteModelStore(model).close()],
];

async function restoredAgain(t: ExecutionContext, { directory, work, newHash }: Prepared): Promise<void> {
  const storage = openStorage({ ...about, directory });
  storage.raft.persist({ hardState: { ...storage.raft.hardState(), commit: 8 } });
  await storage.restoreModel({ sha256: work.sha256, meta: work.meta });
  t.is(modelHash(storage.model), newHash);
  storage.close();
}

for (const [at, [name]] of steps.entries()) {
  const isCommitted = at > 0;
  test(`a crash in a restore after ${name}: ${isCommitted ? 'the next opening finishes it' : 'nothing has changed, and it begins again'}`, async (t) => {
    const prepared = await prepare();
    for (const [, step] of steps.slice(0, at + 1)) step(prepared);
    t.is(decideStart(inspectDirectory(prepared.directory), wish).outcome, 'start-member');
    for (let time = 0; time < 2; time++) {
      const storage = openStorage({ ...about, directory: prepared.directory });
      t.is(modelHash(storage.model), isCommitted ? prepared.newHash : prepared.oldHash);
      t.is(storage.model.meta()?.position.index, isCommitted ? 7 : 6);
      t.is(storage.raft.firstIndex(), 2, 'the log is what it was');
      t.is(storage.raft.lastIndex(), 8);
      t.is(storage.stagedRestore(prepared.work.sha256) === null, isCommitted);
      storage.close();
    }
    t.is(decideStart(inspectDirectory(prepared.directory), wish).outcome, 'start-member');
    if (isCommitted) t.deepEqual(readdirSync(join(prepared.directory, 'restore')), []);
    else await restoredAgain(t, prepared);
  });
}

test('a file whose bytes have changed since it was verified is not restored, and is thrown away', async (t) => {
  const { directory, work, oldHash } = await prepare();
  const bytes = readFileSync(work.source);
  bytes[bytes.length >> 1] = (bytes[bytes.length >> 1] ?? 0) ^ 1;
  writeFileSync(work.source, bytes);
  const storage = openStorage({ ...about, directory });
  await t.throwsAsync(storage.restoreModel({ sha256: work.sha256, meta: work.meta }), { code: 'snapshot-invalid' });
  t.is(modelHash(storage.model), oldHash);
  t.is(storage.stagedRestore(work.sha256), null);
  storage.close();
});

test('a committed restore whose staged model is missing is reported as damage', async (t) => {
  const prepared = await prepare();
  for (const [, step] of steps.slice(0, 2)) step(prepared);
  rmSync(prepared.staged);
  const decided = decideStart(inspectDirectory(prepared.directory), wish);
  t.true(decided.outcome === 'refuse' && decided.code === 'damaged');
  t.throws(() => openStorage({ ...about, directory: prepared.directory }), { code: 'damaged' });
  t.true(existsSync(prepared.model));
});

for (const found of ['whole', 'not here', 'damaged'] as const) {
  const isHere = found === 'whole';
  test(`a recovery with a pending restore in its log ${isHere ? 'carries it out' : `stays before it, where the file is ${found}`}, and leaves a complete model`, async (t) => {
    const source = openStorage({ ...about, directory: temporaryDirectory('source') });
    const file = await otherModel(source, 40);
    const storage = await survivor(temporaryDirectory('survivor'));
    if (found !== 'not here') await stageRestore(source, file, storage);
    const staged = storage.stagedRestore(file.sha256);
    if (found === 'damaged' && staged !== null) {
      const bytes = readFileSync(staged.path);
      bytes[bytes.length >> 1] = (bytes[bytes.length >> 1] ?? 0) ^ 1;
      writeFileSync(staged.path, bytes);
    }
    const operation = restoreOperation('restore-1', file.sha256, 'running');
    const commands: readonly Command[] = [
      { type: 'operation.put', revision: 0, operation },
      { type: 'model.restore', operation: 'restore-1', sha256: file.sha256, timeline: restoredTimeline },
      { type: 'operation.put', revision: 1, operation: restoreOperation('restore-1', file.sha256, 'done') },
    ];
    const first = storage.raft.lastIndex() + 1;
    const entries = commands.map(
      (command, at): Entry => ({ type: 'normal', index: first + at, term: 5, data: encodeCommand(command) }),
    );
    storage.raft.persist({ entries: [...entries, createOf(first + 3, 5)] });
    const { meta } = await storage.recover({ ...request, timeline: { id: 'recovered', epoch: 2 } });
    t.is(meta.writesPausedBy, undefined, 'nothing stays paused');
    t.is(meta.position.timeline.id, 'recovered');
    t.is(meta.position.timeline.epoch, isHere ? 3 : 2, 'higher than all that went into it');
    t.true(meta.position.index > first + 3);
    // Either the model is restored and has the later writes, or it is the complete old model without any of them.
    t.deepEqual(storage.model.countsByKind(), { service: isHere ? 41 : 40 });
    t.is(storage.model.get('service', `s${first + 3}`) !== undefined, isHere);
    t.is(storage.model.record('operation', 'restore-1')?.operation.state === 'running', false);
    storage.close();
    source.close();
  });
}
