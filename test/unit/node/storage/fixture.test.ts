/**
 * Directories that earlier versions wrote, stored once and never regenerated. This version must open them with all their data,
 * and give newer fields sensible values. Each new schema version gets its own folder `schema-N`.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import test from 'ava';
import Database from 'better-sqlite3';
import { decideStart } from '../../../../node/member/start/decide-start.js';
import { inspectDirectory, openStorage } from '../../../../node/storage/index.js';
import { modelSchema, raftSchema } from '../../../../node/storage/schema.js';
import { inspectSnapshot } from '../../../../node/storage/snapshots/inspect.js';
import { request } from '../../../core/storage/recover-support.js';
import { checkoutRoot } from '../../../support/checkout.js';
import { temporaryDirectory } from '../../../support/temporary-directory.js';
import { bytesOf } from '../../../ui/operator/directories.js';

const fixtures = join(checkoutRoot, 'test', 'core', 'fixtures');
const about = { clusterName: 'c', nodeId: 'n1', softwareVersion: 'test', now: () => 2_000 };
const timeline = { id: 'timeline-1', epoch: 1 };

function unpacked(name: string): string {
  const directory = temporaryDirectory(name);
  for (const file of readdirSync(join(fixtures, name)))
    writeFileSync(join(directory, file.replace(/\.gz$/, '')), gunzipSync(readFileSync(join(fixtures, name, file))));
  return directory;
}

const start = (directory: string) =>
  decideStart(inspectDirectory(directory, { thorough: true }), {
    clusterName: 'c',
    nodeId: 'n1',
    bootstrap: false,
    restoreFrom: null,
    recover: false,
  });

test('every schema version up to the current one has a fixture directory', (t) => {
  const stored = readdirSync(fixtures).filter((name) => name.startsWith('schema-'));
  const newest = Math.max(raftSchema.version, modelSchema.version);
  for (let version = 1; version <= newest; version++) t.true(stored.includes(`schema-${version}`), `schema-${version}`);
});

for (const name of readdirSync(fixtures).filter((each) => each.startsWith('schema-'))) {
  test(`${name}: the fixture starts as a member with all of its data`, (t) => {
    const directory = unpacked(name);
    t.is(start(directory).outcome, 'start-member');
    const storage = openStorage({ ...about, directory });
    t.is(storage.raft.lastIndex(), 11);
    t.deepEqual(storage.raft.damagedEntries(), []);
    t.is(storage.model.countsByKind()['service'], 10);
    t.is(storage.model.changesAfter(1, 100).length, 10);
    // The fixture predates recovery, so its log began with its only timeline.
    t.deepEqual(storage.model.meta()?.logTimeline, timeline);
    t.deepEqual(storage.model.meta()?.position, { timeline, indexType: 'raft', index: 11 });
    storage.close();
    t.is(start(directory).outcome, 'start-member');
  });

  test(`${name}: the fixture can be recovered`, async (t) => {
    const directory = unpacked(name);
    const storage = openStorage({ ...about, directory });
    const { meta } = await storage.recover(request);
    t.deepEqual(meta.logTimeline, request.timeline);
    t.is(storage.model.countsByKind()['service'], 10);
    storage.close();
  });

  test(`${name}: the snapshot of the fixture is valid, and has the expected manifest`, (t) => {
    const { manifest } = inspectSnapshot(join(unpacked(name), 'first.snapshot'));
    t.is(manifest.origin, 'manual');
    t.deepEqual(manifest.meta.logTimeline, timeline);
    t.deepEqual(manifest.countByKind, { service: 10 });
  });

  for (const file of ['raft.db', 'model.db']) {
    test(`${name}: the fixture is refused untouched if its ${file} has a newer schema`, (t) => {
      const directory = unpacked(name);
      const database = new Database(join(directory, file));
      database.pragma('user_version = 99');
      database.close();
      const before = bytesOf(directory);
      const outcome = start(directory);
      t.is(outcome.outcome === 'refuse' && outcome.code, 'newer-schema');
      t.deepEqual(bytesOf(directory), before);
      t.throws(() => openStorage({ ...about, directory }), { code: 'newer-schema' });
    });
  }
}
