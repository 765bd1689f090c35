/**
 * Tests that an older copy is detected regardless of how it was written over a member's directory, and that a member's
 * own files are never mistaken for a copy.
 */
import { readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { unknownLogEnd } from '../../../../../node/raft/index.js';
import { writeMarkNames } from '../../../../../node/storage/directory/write-mark.js';
import { inspectDirectory, openStorage, type Storage } from '../../../../../node/storage/index.js';
import { begin, write } from '../../../../core/storage/storage-contract.js';
import { temporaryDirectory } from '../../../../support/temporary-directory.js';

type Files = ReadonlyMap<string, Buffer>;

function open(directory: string): Storage {
  let seconds = 0;
  return openStorage({
    clusterName: 'c',
    nodeId: 'n1',
    softwareVersion: 'test',
    now: () => ++seconds * 1_000,
    directory,
  });
}

function filesOf(directory: string): Files {
  const files = readdirSync(directory, { withFileTypes: true }).filter((entry) => entry.isFile());
  return new Map(files.map(({ name }) => [name, readFileSync(join(directory, name))]));
}

/** Writes the files into the directory in place, so that existing files keep their inodes. */
function overwrite(directory: string, files: Files): void {
  for (const [name, bytes] of files) writeFileSync(join(directory, name), bytes);
}

async function member(): Promise<{ readonly directory: string; readonly storage: Storage }> {
  const directory = temporaryDirectory('member');
  const storage = open(directory);
  await begin(storage, ['n1', 'n2', 'n3']);
  write(storage, 5);
  return { directory, storage };
}

function requiredLogEndAtNextStart(directory: string) {
  const storage = open(directory);
  const requiredLogEnd = storage.raft.requiredLogEnd();
  storage.close();
  return requiredLogEnd;
}

const ways: Readonly<Record<string, (directory: string, older: Files) => void>> = {
  'all files are overwritten': overwrite,
  'only the databases are overwritten': (directory, older) =>
    overwrite(directory, new Map([...older].filter(([name]) => name.endsWith('.db')))),
  'files that the copy lacks are deleted too': (directory, older) => {
    overwrite(directory, older);
    for (const name of filesOf(directory).keys()) if (!older.has(name)) rmSync(join(directory, name));
  },
};

for (const [way, putBack] of Object.entries(ways))
  test(`an older copy of a data directory is detected when ${way}`, async (t) => {
    const { directory, storage } = await member();
    storage.close();
    const older = filesOf(directory);
    const later = open(directory);
    write(later, 5);
    later.close();
    t.false(inspectDirectory(directory).raft.isCopy);
    putBack(directory, older);
    t.true(inspectDirectory(directory).raft.isCopy, 'an offline recovery must know it too');
    t.deepEqual(requiredLogEndAtNextStart(directory), unknownLogEnd);
    t.is(writeMarkNames(directory).length, 1);
  });

test('a copy made while the member was running is detected, even without a restart in between', async (t) => {
  const { directory, storage } = await member();
  const older = filesOf(directory);
  write(storage, 5);
  storage.close();
  overwrite(directory, older);
  t.deepEqual(requiredLogEndAtNextStart(directory), unknownLogEnd);
});

test('a restart is not mistaken for a copy, even if a crash lost the rename of the write mark', async (t) => {
  const { directory, storage } = await member();
  const [before = ''] = writeMarkNames(directory);
  write(storage, 5);
  storage.close();
  const [after = ''] = writeMarkNames(directory);
  t.not(after, before);
  renameSync(join(directory, after), join(directory, before));
  t.deepEqual([requiredLogEndAtNextStart(directory), requiredLogEndAtNextStart(directory)], [null, null]);
});
