/** What the kernel reports of a disk. */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import test from 'ava';
import { freeBytesIn } from '../../../../messaging/files/free-space.js';
import { SqliteRaftStore } from '../../../../node/storage/log/raft-store.js';
import { entriesFrom } from '../../../core/storage/raft-store-contract.js';
import { temporaryDirectory } from '../../../support/temporary-directory.js';

test('free blocks have the size of a fragment, if Node reports one', (t) => {
  t.is(freeBytesIn({ bavail: 10, bsize: 1_048_576, frsize: 4_096 }), 40_960);
  t.is(freeBytesIn({ bavail: 10, bsize: 4_096 }), 40_960);
});

test('a failure that each descriptor reports once reaches a write that overlaps a probe', async (t) => {
  const store = new SqliteRaftStore(join(temporaryDirectory('log'), 'raft.db'));
  const told = new Set<number>();
  const fdatasync = (descriptor: number, done: fs.NoParamCallback): void => {
    setImmediate(done, told.has(descriptor) ? null : new Error('EIO'));
    told.add(descriptor);
  };
  Object.assign(fs, { fdatasync });
  syncBuiltinESMExports();
  const syncs = [store.background.probe(), store.background.persist({ entries: entriesFrom(1, 1, 1) })];
  t.like(await Promise.allSettled(syncs), [{ status: 'rejected' }, { status: 'rejected' }]);
});
