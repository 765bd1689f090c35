/** The lock of the key folder: a lock whose process has exited is taken over, and a lock that is in use never is. */
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { AuthStore } from '../../../console/auth/folder/store.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';

const exitedPid = String(spawnSync('true').pid);
const runningPid = String(process.ppid);

function folderWithStaleLock() {
  const store = new AuthStore(temporaryDirectory('lock'));
  store.create({ cluster: 'demo', hosts: ['127.0.0.1'], port: 4222, reloadCommand: null, natsFolder: null, now: 0 });
  const lock = path.join(store.directory, 'auth.lock');
  writeFileSync(lock, exitedPid);
  // The first attempt to take the lock is made before `change` returns.
  return { store, lock, change: () => store.change(0, (deployment) => deployment) };
}

test('a lock that another process took while its previous owner was being checked is kept', async (t) => {
  const { lock, change } = folderWithStaleLock();
  const { kill } = process;
  process.kill = (pid, signal) => {
    writeFileSync(lock, runningPid);
    return kill.call(process, pid, signal);
  };
  const changing = change();
  process.kill = kill;
  t.is(readFileSync(lock, 'utf8'), runningPid);
  rmSync(lock);
  await changing;
});

test('only one process at a time removes a stale lock', async (t) => {
  const { lock, change } = folderWithStaleLock();
  writeFileSync(`${lock}.takeover`, runningPid);
  const changing = change();
  t.is(readFileSync(lock, 'utf8'), exitedPid);
  rmSync(`${lock}.takeover`);
  await changing;
});

test('a stale lock is taken over, even after a process died while removing it', async (t) => {
  const { store, lock, change } = folderWithStaleLock();
  writeFileSync(`${lock}.takeover`, exitedPid);
  await change();
  t.deepEqual(
    readdirSync(store.directory).filter((name) => name.startsWith('auth.lock')),
    [],
  );
});
