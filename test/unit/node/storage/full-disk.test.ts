/** Fills a small file system that the test mounts in its own namespace, if the system allows that. */
import { spawnSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { constants } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import test from 'ava';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import { toStorageError } from '../../../../node/storage/database.js';
import { isNoRoom } from '../../../../node/storage/directory/files.js';
import { Database } from '../../../../node/storage/sqlite.js';
import { ownMounts } from '../../../support/small-disk.js';
import { temporaryDirectory } from '../../../support/temporary-directory.js';

const child = fileURLToPath(new URL('./full-child.js', import.meta.url));
const namespace = ownMounts();
const inNamespace = (command: string) =>
  spawnSync('unshare', [...(namespace ?? []), 'sh', '-c', command], { encoding: 'utf8', timeout: 50_000 });
const withMounts = namespace === undefined ? test.skip : test;

withMounts(
  'a full disk refuses writes with storage-full, loses nothing, serves reads, and goes on when there is room',
  (t) => {
    const disk = join(temporaryDirectory('full'), 'disk');
    mkdirSync(disk);
    const mount = `mount -t tmpfs -o size=7m none '${disk}'`;

    const { status, stdout, stderr } = inNamespace(`${mount} && exec '${process.execPath}' '${child}' '${disk}'`);
    t.is(status, 0, stderr);
    const said = JSON.parse(stdout) as {
      log: { written: number; code: string };
      model: { written: number; code: string };
      lastIndex: number;
      readable: boolean;
      entities: number;
      snapshot: string;
      after: number;
      found: { lastIndex: number; damaged: number[]; entities: number };
    };
    t.is(said.log.code, 'storage-full');
    t.is(said.model.code, 'storage-full');
    t.true(said.log.written > 10);
    t.is(said.lastIndex, said.log.written + 1, 'what was refused is not there');
    t.is(said.entities, said.model.written);
    t.true(said.readable);
    t.is(said.snapshot, 'storage-full');
    t.is(said.after, said.lastIndex + 1, 'the next write succeeds in the same process');
    t.deepEqual(said.found, { lastIndex: said.after, damaged: [], entities: said.entities + 1 });
  },
);

test('an exhausted quota is reported as a full disk, and an I/O error as a failed disk', (t) => {
  // Neither Node nor SQLite has an error code for an exhausted quota.
  const usedUp = Object.assign(new Error('UNKNOWN: unknown error, write'), {
    code: 'UNKNOWN',
    errno: -constants.errno.EDQUOT,
  });
  t.true(isNoRoom(usedUp));
  t.false(isNoRoom(Object.assign(new Error('EIO: i/o error, write'), { code: 'EIO', errno: -constants.errno.EIO })));
  const path = join(temporaryDirectory('quota'), 'raft.db');
  const codeOf = (hasRoom: boolean): unknown => {
    const error = toStorageError(new Database.SqliteError('disk I/O error', 'SQLITE_IOERR_WRITE'), path, () =>
      hasRoom ? undefined : usedUp,
    );
    return error instanceof QuorateError && error.code;
  };
  t.is(codeOf(false), 'storage-full');
  t.is(codeOf(true), 'disk-failed');
});
