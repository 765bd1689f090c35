/** Cuts the power of a real ext4 with a journal: the image behind a loop device holds only what has reached the disk. */

import { execFileSync, spawnSync } from 'node:child_process';
import fs, { mkdirSync, readFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import test from 'ava';
import { rootsIn } from '../../../messaging/contents/references.js';
import { applyBatch, type Command } from '../../../node/model/index.js';
import { WriteMark, writeMarkNames } from '../../../node/storage/directory/write-mark.js';
import { openStorage, type Storage } from '../../../node/storage/index.js';
import { SqliteRaftStore } from '../../../node/storage/log/raft-store.js';
import { SqliteModelStore } from '../../../node/storage/model/model-store.js';
import { Database } from '../../../node/storage/sqlite.js';
import { seededRandom } from '../../support/random.js';
import { testSeed } from '../../support/seed.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { randomText, schemaSha256, storeTree } from '../../support/trees.js';
import { normal, stamp } from '../model/support.js';
import { entriesFrom } from './raft-store-contract.js';
import { begin, identity, transfer } from './storage-contract.js';

const withLoops = process.getuid?.() === 0 && spawnSync('losetup', ['--find']).status === 0 ? test.serial : test.skip;

/** Without these options, ext4 would write on its own every five seconds. */
async function mounted(image: string, use: (folder: string) => unknown): Promise<void> {
  const folder = `${image}.mounted`;
  mkdirSync(folder, { recursive: true });
  execFileSync('mount', ['-o', 'loop,noauto_da_alloc,commit=3600', image, folder]);
  try {
    await use(folder);
  } finally {
    execFileSync('umount', ['--lazy', folder]);
  }
}

const contentsOf = (store: SqliteRaftStore) => ({
  lastIndex: store.lastIndex(),
  hardState: store.hardState(),
  identity: store.identity(),
  notes: store.notes(),
  removed: store.removedMark(),
  install: store.pendingInstall(),
  damaged: store.damagedEntries(),
});

/** Each kind of synced transaction. The entries fill the write-ahead log more than twice. */
function* writes(store: SqliteRaftStore): Generator<unknown> {
  yield 'opened';
  yield store.file.noteOrigin();
  yield store.setIdentity({ clusterName: 'demo', clusterId: 'c1', nodeId: 'n1' });
  yield store.persist({ hardState: { term: 1, vote: 'n2', commit: 0 } });
  for (let index = 1; index <= 14; index++) {
    const entries = entriesFrom(index, index, 1).map((entry) => ({ ...entry, data: Buffer.alloc(1_500_000, index) }));
    yield (index % 4 === 0 ? store.background : store).persist({ entries });
  }
  yield store.note({ promisedPlan: 'plan' });
  yield store.dropDamagedFrom(14);
  yield store.markRemoved({ by: 'n2', index: 13 });
  const point = { index: 20, term: 1, timeline: null };
  yield store.commitInstall({ point, pending: { file: 'incoming.db', index: 20, term: 1 } });
  yield store.finishInstall();
}

for (const layOutLog of [true, false])
  withLoops(`a power cut keeps every write to a ${layOutLog ? 'preallocated' : 'growing'} log`, async (t) => {
    t.timeout(300_000);
    const image = join(temporaryDirectory('power'), 'disk');
    execFileSync('mkfs.ext4', ['-q', '-b', '4096', '-J', 'size=4', '-N', '256', image, '320M']);
    let nowMs = 0;
    await mounted(image, async (folder) => {
      const store = new SqliteRaftStore(join(folder, 'raft.db'), { layOutLog, now: () => nowMs });
      t.teardown(() => store.close());
      for await (const _ of writes(store)) {
        nowMs += 1_000;
        // Another program commits the journal, so that the name of the write mark is on disk.
        if (nowMs % 2_000 === 0) execFileSync('sync', [folder]);
        execFileSync('cp', ['--sparse=always', '--remove-destination', image, `${image}-cut`]);
        await mounted(`${image}-cut`, (after) => {
          const found = new SqliteRaftStore(join(after, 'raft.db'));
          const seen = { ...contentsOf(found), life: found.incarnationBefore() };
          const count = found.file.writeCount() ?? 0;
          found.close();
          t.deepEqual(seen, { ...contentsOf(store), life: store.incarnation() });
          t.false(new WriteMark(after).isAheadOf(count));
        });
      }
      const resets = readFileSync(join(folder, 'raft.db-wal')).readUInt32BE(12);
      t.true(resets >= 2, 'the write-ahead log was checkpointed and reset');
    });
  });

test.serial('after a failed sync, the write mark stays, and no later write succeeds', (t) => {
  const folder = temporaryDirectory('failed');
  const store = new SqliteRaftStore(join(folder, 'raft.db'));
  store.file.noteOrigin();
  const marks = writeMarkNames(folder);
  const { fdatasyncSync } = fs;
  fs.fdatasyncSync = () => {
    fs.fdatasyncSync = fdatasyncSync;
    syncBuiltinESMExports();
    throw Object.assign(new Error('no space left on device'), { code: 'ENOSPC' });
  };
  syncBuiltinESMExports();
  for (const term of [1, 2])
    t.throws(() => store.persist({ hardState: { term, vote: 'n1', commit: 0 } }), { code: 'disk-failed' });
  t.deepEqual(writeMarkNames(folder), marks);
  store.close();
});

withLoops('a power cut keeps an upload whole, across a change of leader, a compaction and a snapshot', async (t) => {
  t.timeout(300_000);
  const image = join(temporaryDirectory('power'), 'disk');
  execFileSync('mkfs.ext4', ['-q', '-b', '4096', '-J', 'size=4', '-N', '256', image, '320M']);
  const open = (folder: string, nodeId: string) =>
    openStorage({ clusterName: 'c', softwareVersion: 'test', now: Date.now, directory: join(folder, nodeId), nodeId });
  const packed = new Map<string, Uint8Array>();
  const files = storeTree({ small: 'one', large: randomText(seededRandom(testSeed()), 150_000) }, packed);
  const created = (kind: string, spec: Record<string, unknown>): Command => ({
    ...stamp({ schemaSha256 }),
    type: 'create',
    kind,
    id: 'web',
    name: 'web',
    tags: {},
    spec,
  });
  const commands: Command[] = [
    ...packed.values().map((block): Command => ({ type: 'content.put', blocks: [block], at: 1 })),
    created('configType', { schema: {} }),
    created('config', { type: 'web', data: { files } }),
  ];
  /** What a member has once it has applied its log, as it does at a start. */
  const contentsIn = ({ model, raft }: Storage) => {
    const applied = model.meta()?.position.index ?? raft.lastIndex();
    if (applied < raft.lastIndex()) applyBatch(model, raft.entries(applied + 1, raft.lastIndex() + 1, Infinity) ?? []);
    const blocks = [...packed.keys()].map((hash) => [model.contents.row(hash), model.contents.packed(hash)]);
    return { blocks, hold: model.contents.hold('config', 'web') };
  };
  await mounted(image, async (folder) => {
    const members = [open(folder, 'n1'), open(folder, 'n2')] as const;
    const [leader, follower] = members;
    await begin(leader);
    for (const [at, command] of commands.entries()) {
      const [index, term] = [at + 2, at < 3 ? 1 : 2];
      const entries = [normal(index, command, term)];
      leader.raft.persist({ entries, hardState: { term, vote: '', commit: index } });
      t.not(applyBatch(leader.model, entries)[0]?.type, 'refused');
      if (at % 4 === 1) await leader.compactLog(index);
      if (at % 4 === 2 || at === commands.length - 1) {
        const staged = await transfer(leader, await leader.snapshotForFollowers(index), follower, 100_000);
        await follower.install({ staged, identity: { ...identity, nodeId: 'n2' } });
      }
      execFileSync('cp', ['--sparse=always', '--remove-destination', image, `${image}-cut`]);
      await mounted(`${image}-cut`, async (after) => {
        const found = [open(after, 'n1'), open(after, 'n2')];
        t.deepEqual(found.map(contentsIn), members.map(contentsIn));
        await Promise.all(found.map((each) => each.close()));
      });
    }
    t.deepEqual(contentsIn(follower).hold?.roots, rootsIn(files));
    for (const each of members) await each.close();
  });
});

/** Whether a checkpoint had begun to copy pages and has not ended, according to the header of SQLite's shared memory. */
function isCheckpointUnfinished(path: string): boolean {
  const header = readFileSync(`${path}-shm`);
  const [copied, attempted] = [header.readUInt32LE(96), header.readUInt32LE(128)];
  return attempted > copied;
}

withLoops('a kill or a power cut during a checkpoint of the thread leaves the model whole', async (t) => {
  t.timeout(300_000);
  const image = join(temporaryDirectory('power'), 'disk');
  execFileSync('mkfs.ext4', ['-q', '-b', '4096', '-J', 'size=4', '-N', '256', image, '320M']);
  const child = fileURLToPath(new URL('./checkpoint-child.js', import.meta.url));
  const assertWhole = (folder: string, durableIndex: number): void => {
    const path = join(folder, 'model.db');
    const store = new SqliteModelStore(path);
    const index = store.meta()?.position.index ?? 0;
    t.true(index >= durableIndex && durableIndex > 0, `${index} of ${durableIndex}`);
    t.is(store.countsByKind()['service'], index);
    store.close();
    const database = new Database(path);
    t.is(database.pragma('integrity_check', { simple: true }), 'ok');
    database.close();
  };
  await mounted(image, async (folder) => {
    const path = join(folder, 'model.db');
    for (let interrupted = 0; interrupted < 5;) {
      const { signal, stdout } = spawnSync(process.execPath, [child, path], { timeout: 60_000 });
      t.assert(signal === 'SIGKILL', 'the thread has made a checkpoint');
      if (isCheckpointUnfinished(path)) interrupted += 1;
      // This is the worst case: the copied pages have reached the disk, but nothing else that was unsynced.
      execFileSync('sync', [path]);
      execFileSync('cp', ['--sparse=always', '--remove-destination', image, `${image}-cut`]);
      await mounted(`${image}-cut`, (after) => assertWhole(after, Number(stdout)));
      assertWhole(folder, Number(stdout));
    }
  });
});
