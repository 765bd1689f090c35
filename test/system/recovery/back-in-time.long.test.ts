/** Members whose disk or clock went back in time. Real processes. */
import { cpSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import Database from 'better-sqlite3';
import { writeMarkNames } from '../../../node/storage/directory/write-mark.js';
import { callQuorate } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';

const patienceMs = 60_000;
const ids = ['n1', 'n2', 'n3'];
const cluster = await startCluster({ timing: 'shipped' });
test.after.always(() => cluster.end());

const create = (name: string) => cluster.api.request('model.create', { kind: 'service', name });
const alarmed = (code: string): readonly string[] =>
  [...cluster.statuses()].flatMap(([id, { alarms }]) => (alarms.some((alarm) => alarm.code === code) ? [id] : []));
const acknowledge = () =>
  callQuorate(['verify', '--acknowledge', '--nats', cluster.natsUrl, '--cluster', cluster.name], {
    timeoutMs: patienceMs,
  });

async function emptyAndRefill(id: string): Promise<void> {
  await cluster.stop(id);
  rmSync(cluster.node(id).dataDirectory, { recursive: true });
  await cluster.restart(id, {});
  await cluster.waitUntil(
    (all) => all.get(id)?.state === 'member' && alarmed('past-lost').length === 0,
    `${id} to be filled up`,
    patienceMs,
  );
}

/** Replaces a directory as the rollback of a whole disk does, which leaves no trace in the files. */
function rollBack(directory: string, older: string): void {
  rmSync(directory, { recursive: true });
  renameSync(older, directory);
  for (const name of writeMarkNames(directory)) rmSync(join(directory, name));
  const raft = new Database(join(directory, 'raft.db'));
  raft.exec(`DELETE FROM state WHERE key IN ('origin', 'writeMark')`);
  raft.close();
}

test.serial(
  'a member whose clock was once years ahead rejoins from an empty directory with a higher incarnation',
  async (t) => {
    t.timeout(3 * patienceMs);
    const ahead = join(temporaryDirectory('clock'), 'ahead.cjs');
    writeFileSync(ahead, 'const { now } = Date; Date.now = () => now() + 1e11;');
    await cluster.restart('n3', { env: { NODE_OPTIONS: `--require ${ahead}` } });
    await create('ahead');
    await cluster.settles();
    const { incarnation } = await cluster.api.request('status.get', {}, { node: 'n3' });
    await emptyAndRefill('n3');
    await cluster.agrees();
    t.true((await cluster.api.request('status.get', {}, { node: 'n3' })).incarnation > incarnation);
    t.deepEqual(alarmed('voted-after-loss'), []);
  },
);

const raftOf = async (node: string) => (await cluster.api.request('status.get', {}, { node })).raft;

/**
 * n1 and n2 commit a write. Then n2 is rolled back, and commits other writes with n3. Returns whether both sides used
 * the same term. After a further election, n1 would reject the entries of n2 and n3, and only `quorate recover` could
 * bring the cluster back.
 */
async function diverge(): Promise<boolean> {
  const { dataDirectory } = cluster.node('n2');
  cpSync(dataDirectory, `${dataDirectory}-older`, { recursive: true });
  await Promise.all(['n1', 'n2'].map((id) => cluster.restart(id)));
  await create('lost');
  const lost = await raftOf(await cluster.leader());
  await Promise.all(['n1', 'n2'].map((id) => cluster.stop(id)));
  rollBack(dataDirectory, `${dataDirectory}-older`);
  await Promise.all(['n2', 'n3'].map((id) => cluster.restart(id)));
  for (const name of ['instead', 'and', 'more']) await create(name);
  const instead = await raftOf(await cluster.leader());
  return lost?.term === instead?.term && (lost?.lastIndex ?? 0) <= (instead?.commit ?? 0);
}

test.serial('a vote from a disk that was rolled back raises an alarm that only an operator ends', async (t) => {
  t.timeout(5 * patienceMs);
  await cluster.agrees();
  const directories = ids.map((id) => cluster.node(id).dataDirectory);
  const stopAll = () => Promise.all(ids.map((id) => cluster.stop(id)));
  await stopAll();
  for (;;) {
    for (const each of directories) cpSync(each, `${each}-first`, { recursive: true });
    if (await diverge()) break;
    await stopAll();
    for (const each of directories) rollBack(each, `${each}-first`);
  }
  await cluster.restart('n1');
  await cluster.waitUntil(() => alarmed('voted-after-loss').includes('n2'), 'the alarm', patienceMs);
  await cluster.waitUntil(() => alarmed('past-lost').length === 0, 'n2 to vote again', patienceMs);

  await cluster.stop('n1');
  t.regex((await acknowledge()).stderr, /could not be compared|could be compared/);
  await cluster.restart('n2');
  await emptyAndRefill('n1');
  await cluster.agrees();
  t.deepEqual(alarmed('voted-after-loss'), ['n2']);
  const { code, stderr } = await acknowledge();
  t.is(code, 0, stderr);
  await cluster.waitUntil(() => alarmed('voted-after-loss').length === 0, 'the end of the alarm');
});
