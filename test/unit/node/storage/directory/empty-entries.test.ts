/** A log that a release misjudged on Node 22 opens whole, and real damage is still found. */
import { join } from 'node:path';
import test from 'ava';
import Database from 'better-sqlite3';
import type { Entry } from '../../../../../node/raft/types.js';
import { inspectDirectory } from '../../../../../node/storage/directory/inspect.js';
import { openStorage } from '../../../../../node/storage/index.js';
import { begin } from '../../../../core/storage/storage-contract.js';
import { temporaryDirectory } from '../../../../support/temporary-directory.js';

const about = { clusterName: 'c', nodeId: 'n1', softwareVersion: '1.2.3', now: () => 1_000 };
const entries: readonly Entry[] = [
  { type: 'empty', index: 2, term: 2 },
  { type: 'normal', index: 3, term: 2, data: new Uint8Array([1]) },
  { type: 'empty', index: 4, term: 3 },
  { type: 'empty', index: 5, term: 4 },
];
const zeroed = 'UPDATE entries SET crc = 0 WHERE type = 2;';
const blaming = (index: number, why = 'it does not match its checksum') =>
  `Entry ${index} of the log is damaged: ${why}.`;

interface Traces {
  readonly mark?: string;
  readonly sql?: string;
}

async function directoryWith({ mark, sql = '' }: Traces): Promise<string> {
  const directory = temporaryDirectory('member');
  const storage = openStorage({ ...about, directory });
  await begin(storage);
  storage.raft.persist({ entries, hardState: { term: 4, vote: '', commit: 5 } });
  if (mark !== undefined) storage.raft.markDamaged(mark);
  storage.close();
  new Database(join(directory, 'raft.db')).exec(sql).close();
  return directory;
}

function isMarked(directory: string): boolean {
  const database = new Database(join(directory, 'raft.db'));
  const row = database.prepare("SELECT 1 FROM state WHERE key = 'damaged'").get();
  database.close();
  return row !== undefined;
}

const intact: Record<string, Traces> = {
  'the right checksums': {},
  'the checksum 0 for its empty entries': { sql: zeroed },
  'a mark that blames an empty entry': { mark: blaming(2) },
  'such a mark of the first releases': { mark: blaming(4, 'its checksum does not fit') },
  'both the mark and the checksum 0': { mark: blaming(5), sql: zeroed },
};

for (const [name, traces] of Object.entries(intact))
  test.serial(`a log with ${name} opens whole`, async (t) => {
    const directory = await directoryWith(traces);
    for (const thorough of [false, true]) t.deepEqual(inspectDirectory(directory, { thorough }).raft.damage, []);
    const storage = openStorage({ ...about, directory });
    t.deepEqual(storage.raft.entries(2, 6, 1_000), entries);
    storage.close();
    t.false(isMarked(directory));
  });

const damaged: Record<string, Traces> = {
  'a mark that blames an entry with data': { mark: blaming(3) },
  'a mark that blames an entry beyond the log': { mark: blaming(9) },
  'a mark with another cause': { mark: blaming(2, 'it is missing') },
  'damage to another entry': { sql: "UPDATE entries SET data = x'02' WHERE idx = 3" },
  'a missing entry': { sql: 'DELETE FROM entries WHERE idx = 4' },
  'another wrong checksum of an empty entry': { sql: 'UPDATE entries SET crc = 1 WHERE idx = 2' },
  'an entry that lost its data and checksum': { sql: "UPDATE entries SET crc = 0, data = x'' WHERE idx = 3" },
  'data in an empty entry': { sql: `${zeroed} UPDATE entries SET data = x'02' WHERE idx = 2` },
  'a term above that of the next entry': { sql: `${zeroed} UPDATE entries SET term = 3 WHERE idx = 2` },
  'a term below that of its own leader': { sql: `${zeroed} UPDATE entries SET term = 1 WHERE idx = 2` },
  'a term below that of the entry before': { sql: `${zeroed} UPDATE entries SET term = 1 WHERE idx = 4` },
  'a term above the current one': { sql: `${zeroed} UPDATE entries SET term = 5 WHERE idx = 5` },
};

for (const [name, traces] of Object.entries(damaged))
  test.serial(`a log with ${name} stays out of service`, async (t) => {
    const directory = await directoryWith({ mark: blaming(2), ...traces });
    t.regex(inspectDirectory(directory).raft.damage.join(' '), /taken out of service/);
    openStorage({ ...about, directory }).close();
    t.true(isMarked(directory));
  });

test.serial('a start names the damaged entry, although the mark blames an intact one', async (t) => {
  const directory = await directoryWith({ mark: blaming(2), sql: "UPDATE entries SET data = x'02' WHERE idx = 3" });
  t.regex(inspectDirectory(directory).raft.damage.join(' '), /do not match their checksum: 3\./);
});
