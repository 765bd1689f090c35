/** On a file system that ignores case, as on macOS, no name overwrites the file of another. */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import path from 'node:path';
import test from 'ava';
import { bundleFileOf } from '../../../../console/auth/folder/plan-file.js';
import { AuthStore } from '../../../../console/auth/folder/store.js';
import { folderJobs } from '../../../../node/storage/snapshots/folder-jobs.js';
import { temporaryDirectory } from '../../../support/temporary-directory.js';

const { existsSync } = fs;

/** Makes `existsSync` answer as it does on such a file system. Linux offers none without root. */
async function ignoringCase(work: () => void): Promise<void> {
  const isListed = (file: string): boolean =>
    existsSync(path.dirname(file)) &&
    fs.readdirSync(path.dirname(file)).some((name) => name.toLowerCase() === path.basename(file).toLowerCase());
  fs.existsSync = (file) => isListed(String(file));
  syncBuiltinESMExports();
  try {
    work();
  } finally {
    fs.existsSync = existsSync;
    syncBuiltinESMExports();
  }
}

const places: Readonly<Record<string, (store: AuthStore, name: string) => string>> = {
  seed: (store, name) => store.seedFile({ role: 'operator', name }),
  'creds file': (store, name) => store.credsFile({ role: 'operator', name }),
  JWT: (store, name) => store.jwtFile({ role: 'operator', name }),
  "leaf node's folder": (store, name) => store.systemLinkFile(name),
  bundle: bundleFileOf,
};

for (const [what, fileOf] of Object.entries(places))
  test.serial(`each spelling of a name gets its own ${what}, and keeps it`, (t) =>
    ignoringCase(() => {
      const store = new AuthStore(temporaryDirectory('case'));
      const names = ['admin', 'Admin', 'ADMIN'];
      const files = names.map((name) => {
        const file = fileOf(store, name);
        store.write(file, name);
        return file;
      });
      t.is(new Set(files.map((file) => file.toLowerCase())).size, names.length);
      t.regex(files[0] ?? '', /admin(\.[a-z]+|\/.*)$/, 'the first name has no suffix');
      fs.rmSync(files[0] ?? '');
      t.deepEqual(
        names.map((name) => fileOf(store, name)),
        files,
      );
    }),
  );

test.serial('a scheduled backup does not replace one of another spelling', (t) =>
  ignoringCase(() => {
    const folder = temporaryDirectory('case');
    const source = path.join(folder, 'source');
    fs.writeFileSync(source, '');
    folderJobs.put(folder, source, 'prod-n1.snapshot');
    t.throws(() => folderJobs.put(folder, source, 'prod-N1.snapshot'), { code: 'already-exists' });
  }),
);
