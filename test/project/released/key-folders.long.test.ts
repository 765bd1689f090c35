/** Reads the key folders that the releases have left. */
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { keysOf } from '../../../console/auth/folder/deployment.js';
import { entriesOf } from '../../../console/auth/folder/key-entries.js';
import { AuthStore } from '../../../console/auth/folder/store.js';
import { isRevoked, isValidKey } from '../../../messaging/rules/registers/key-register.js';
import { checkoutRoot } from '../../support/checkout.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { releaseRefused } from '../hosts/packages.js';
import { commits, compileRelease, latestRelease } from './sources.js';

function foldersOf(release: string): readonly AuthStore[] {
  const cwd = temporaryDirectory('stored');
  execFileSync('tar', ['-xzf', path.join(checkoutRoot, 'test/project/released', release, 'stored.tar.gz')], { cwd });
  return ['auth', 'operator', 'planned']
    .map((name) => new AuthStore(path.join(cwd, 'stored', name)))
    .filter(({ directory }) => existsSync(directory));
}

const textOf = ({ directory }: AuthStore): string => readFileSync(path.join(directory, 'auth.json'), 'utf8');

// Release 0.1.0 has left no key folder.
for (const release of Object.keys(commits).slice(1))
  test(`a read completes the register of a folder of ${release}, writes nothing, and can be repeated`, (t) => {
    for (const store of foldersOf(release)) {
      const text = textOf(store);
      const stored = JSON.parse(text);
      const held = store.read();
      t.is(textOf(store), text);
      store.save(held);
      t.deepEqual(JSON.parse(JSON.stringify(store.read())), JSON.parse(textOf(store)));
      // The previous release reads these lists.
      t.like(held, { version: stored.version, revoked: stored.revoked });
      t.deepEqual(held.identities.flatMap(keysOf), stored.identities.flatMap(keysOf));
      const { register, trust } = held;
      t.is(register === undefined, trust === undefined);
      if (register === undefined) continue;
      const entryOf = (key: string) => register.filter(({ publicKey }) => publicKey === key);
      for (const key of held.identities.flatMap(keysOf)) t.true(entryOf(key).some(isValidKey));
      for (const { publicKey } of held.revoked) t.true(entryOf(publicKey).some(isRevoked));
      t.true(register.some(({ role }) => role === 'system'));
    }
  });

(releaseRefused(commits[latestRelease]) === null ? test : test.skip)(
  'the latest release finds the same keys in a folder that this one has saved',
  async (t) => {
    t.timeout(300_000);
    const compiled = path.join(await compileRelease(latestRelease, 'messaging,console'), 'dist/console/auth/folder');
    const latest = {
      ...(await import(path.join(compiled, 'store.js'))),
      ...(await import(path.join(compiled, 'key-entries.js'))),
    };
    for (const store of Object.keys(commits).flatMap(foldersOf)) {
      const readByLatest = () => latest.entriesOf(new latest.AuthStore(store.directory).read());
      const keysIn = (entries: ReturnType<typeof entriesOf>) =>
        entries.flatMap((entry) => (entry.role === 'system' ? [] : `${entry.publicKey} ${isRevoked(entry)}`)).sort();
      const before = keysIn(readByLatest());
      store.save(store.read());
      t.deepEqual(keysIn(readByLatest()), before);
      if (store.read().trust !== undefined) t.deepEqual(keysIn(entriesOf(store.read())), before);
    }
  },
);
