/** Tests that operating system errors get a code, a cause and a remedy, even if SQLite hides the original error. */
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import test from 'ava';
import { toQuorateError } from '../../../../messaging/wire/errors.js';
import { openDatabase, toStorageError } from '../../../../node/storage/database.js';
import { raftSchema } from '../../../../node/storage/schema.js';
import { Database } from '../../../../node/storage/sqlite.js';
import { ownMounts, startInOwnMounts } from '../../../support/small-disk.js';
import { temporaryDirectory } from '../../../support/temporary-directory.js';

test('a trial write finds the system error behind a generic SQLite error', (t) => {
  const path = join(temporaryDirectory('causes'), 'raft.db');
  for (const [sqliteCode, systemCode, code, remedy] of [
    ['SQLITE_READONLY', 'EROFS', 'read-only-disk', /fsck/],
    ['SQLITE_CANTOPEN', 'ENOSPC', 'storage-full', /df -i/],
    ['SQLITE_CANTOPEN', 'EMFILE', 'too-many-files', /ulimit -n/],
    ['SQLITE_IOERR_WRITE', 'EIO', 'disk-failed', /dmesg/],
  ] as const) {
    const found = Object.assign(new Error(systemCode), { code: systemCode, path: '/data' });
    const error = toQuorateError(toStorageError(new Database.SqliteError('failed', sqliteCode), path, () => found));
    t.is(error.code, code);
    t.regex(error.message, new RegExp(`^/data: .+ \\(${systemCode}\\)$`));
    t.regex(error.remedy, remedy);
  }
});

const withMounts = ownMounts() === undefined ? test.skip : test;

withMounts('an intact directory on a disk without inodes, or on a read-only one, is not called damaged', async (t) => {
  const child = await startInOwnMounts(fileURLToPath(new URL('./read-only-child.js', import.meta.url)));
  await child?.waitForExit();
  const thrice = (code: string): readonly string[] => [code, code, code];
  t.is(child?.logs().trim(), JSON.stringify([thrice('storage-full'), ['[]', '["read-only"]', 'read-only-disk']]));
});

test('databases enable fullfsync, so that syncs reach the disk on macOS', (t) => {
  const database = openDatabase(join(temporaryDirectory('full'), 'raft.db'), raftSchema, { synchronous: 'FULL' });
  t.is(database.pragma('fullfsync', { simple: true }), 1);
  database.close();
});
