/** Every release accepts a backup, whatever its messages, and this one accepts the files of every release. */
import { createHash } from 'node:crypto';
import { join } from 'node:path';
import ava from 'ava';
import Database from 'better-sqlite3';
import * as fc from 'fast-check';
import { openStorage, type SnapshotOrigin } from '../../../../../node/storage/index.js';
import { withModelOfSnapshot } from '../../../../../node/storage/snapshots/as-model.js';
import { inspectSnapshot, writeManifest } from '../../../../../node/storage/snapshots/inspect.js';
import { copyModel, writeSnapshot } from '../../../../../node/storage/snapshots/write-snapshot.js';
import { begin, write } from '../../../../core/storage/storage-contract.js';
import { testSeed } from '../../../../support/seed.js';
import { temporaryDirectory } from '../../../../support/temporary-directory.js';

const test = ava.serial;
const about = { clusterName: 'c', nodeId: 'n1', softwareVersion: '1.2.3', now: () => 1_000 };
const directory = temporaryDirectory('member');
const storage = openStorage({ ...about, directory });
await begin(storage);
write(storage, 4);
storage.close();

function edited<Result>(path: string, edit: (database: Database.Database) => Result): Result {
  const database = new Database(path);
  try {
    return edit(database);
  } finally {
    database.close();
  }
}

/** A snapshot whose four changes have these messages. `statement` changes the model further. */
function snapshotWith(messages: readonly (string | null)[], origin: SnapshotOrigin, statement = '') {
  const copyTo = (path: string): void => {
    copyModel(join(directory, 'model.db'), path);
    edited(path, (database) => {
      const update = database.prepare('UPDATE journal SET message = ? WHERE idx = ?');
      for (const [at, message] of messages.entries()) update.run(message, at + 2);
      database.exec(statement);
    });
  };
  const author = { ...about, createdAt: 1_000, createdBy: 'n1', origin };
  return writeSnapshot(copyTo, join(temporaryDirectory('backup'), 'a.snapshot'), author);
}

/** The checksum of a release, written out here so that it cannot change together with the source. */
function releasedChecksum(path: string, release: '0.10.0' | '0.11.0'): string {
  const hash = createHash('sha256').update('quorate-snapshot-1\n');
  const cell = (value: unknown) =>
    typeof value === 'string' ? `s${value.length}:${value}` : value === null ? '0' : `n${value},`;
  const queries = [
    ['meta', 'body FROM meta ORDER BY id'],
    ['entities', 'kind, id, name, body FROM entities ORDER BY 1, 2'],
    ['entity_references', 'target_kind, target_id, kind, id FROM entity_references ORDER BY 1, 2, 3, 4'],
    ['journal', 'idx, request_id, type, previous_index, entity, asked_by, asked_at, refusal FROM journal ORDER BY 1'],
    ['records', 'bucket, key, value FROM records ORDER BY 1, 2'],
    ['', 'idx, part_of FROM journal WHERE part_of IS NOT NULL ORDER BY 1'],
    ['', `idx, message FROM journal WHERE message IS NOT NULL AND ${release === '0.11.0'} ORDER BY 1`],
  ];
  edited(path, (database) => {
    for (const [table, query] of queries) {
      if (table !== '') hash.update(`\n${table}\n`);
      for (const row of database.prepare<[], unknown[]>(`SELECT ${query}`).raw().all())
        hash.update(`${row.map(cell).join('')};`);
    }
  });
  return hash.digest('hex');
}

async function messagesIn(path: string): Promise<readonly (string | null)[]> {
  let messages: readonly (string | null)[] = [];
  await withModelOfSnapshot(path, async (model) => {
    messages = model.changesAfter(0, 10).map(({ message }) => message ?? null);
  });
  return messages;
}

test('a backup has the checksum of both 0.10.0 and 0.11.0, and keeps its messages', async (t) => {
  const drawn = fc.array(fc.option(fc.string({ unit: 'grapheme', minLength: 1 })), { minLength: 4, maxLength: 4 });
  const origins = fc.constantFrom<SnapshotOrigin>('manual', 'scheduled', 'automatic');
  const holds = fc.asyncProperty(drawn, origins, async (messages, origin) => {
    const { path, manifest } = snapshotWith(messages, origin);
    t.is(manifest.contentSha256, releasedChecksum(path, '0.10.0'));
    t.is(manifest.contentSha256, releasedChecksum(path, '0.11.0'));
    t.deepEqual(await messagesIn(path), messages);
  });
  await fc.assert(holds, { seed: testSeed(), numRuns: 10 });
});

const some = ['first', null, 'Öffnet', null];

test('a snapshot for a member has the form of 0.11.0', (t) => {
  const { path, manifest } = snapshotWith(some, 'transfer');
  t.is(manifest.contentSha256, releasedChecksum(path, '0.11.0'));
  t.deepEqual(
    edited(path, (database) => database.prepare('SELECT message FROM journal ORDER BY idx').pluck().all()),
    some,
  );
});

for (const release of ['0.10.0', '0.11.0'] as const)
  test(`a file that ${release} has saved from a disk with messages opens`, async (t) => {
    const { path, manifest } = snapshotWith(some, 'transfer');
    const contentSha256 = releasedChecksum(path, release);
    edited(path, (database) => writeManifest(database, { ...manifest, origin: 'manual', contentSha256 }));
    t.deepEqual(await messagesIn(path), some);
  });

for (const origin of ['manual', 'transfer'] as const)
  test(`the messages that a restore by an earlier release has left in the model are ignored: ${origin}`, async (t) => {
    const left =
      "CREATE TABLE messages (idx INTEGER PRIMARY KEY, message TEXT); INSERT INTO messages VALUES (3, 'old')";
    t.deepEqual(await messagesIn(snapshotWith(some, origin, left).path), some);
  });

test('damage to the messages of a backup is detected', (t) => {
  for (const statement of [
    "UPDATE messages SET message = 'other' WHERE idx = 2",
    'DELETE FROM messages WHERE idx = 4',
    'DROP TABLE messages',
    "UPDATE journal SET message = 'added' WHERE idx = 3",
  ]) {
    const { path } = snapshotWith(some, 'manual');
    edited(path, (database) => database.exec(statement));
    t.throws(() => inspectSnapshot(path), { code: 'snapshot-invalid' }, statement);
  }
});
