/** A snapshot whose download was abandoned is deleted from the controller's disk. */
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import test from 'ava';
import { downloadIdleMsMax, SnapshotDownloads } from '../../../../../../node/server/cluster/backups/downloads.js';
import type { SnapshotFile } from '../../../../../../node/storage/index.js';
import { fakeContext } from '../../../../../support/context.js';
import { temporaryDirectory } from '../../../../../support/temporary-directory.js';

test('a download is deleted after a minute without a read, and each read gives it another minute', async (t) => {
  let nowMs = 0;
  let written = '';
  const timers = new Map<() => void, number>();
  const pass = (ms: number): void => {
    nowMs += ms;
    for (const [call, atMs] of timers) if (atMs <= nowMs && timers.delete(call)) call();
  };
  const downloads = new SnapshotDownloads(
    fakeContext({
      dataDirectory: temporaryDirectory('downloads'),
      clock: {
        after(delayMs, call) {
          timers.set(call, nowMs + delayMs);
          return () => timers.delete(call);
        },
      },
      storage: {
        async createSnapshot(path = '') {
          mkdirSync(dirname(path));
          writeFileSync(path, 'abc');
          written = path;
          return { path, sizeBytes: 3, sha256: '', manifest: { meta: {} } } as SnapshotFile;
        },
      },
    }),
    { read: async () => Buffer.from('a'), verify: () => Promise.reject() },
  );
  const { id } = await downloads.open('a-request', 'olga');
  pass(downloadIdleMsMax - 1);
  await downloads.read({ id, offset: 0 });
  pass(downloadIdleMsMax - 1);
  t.true(existsSync(written));
  pass(1);
  t.false(existsSync(written));
  await t.throwsAsync(downloads.read({ id, offset: 1 }), { code: 'not-found' });
});
