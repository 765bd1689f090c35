/** Commands ask what a path is before they write to it. All paths are stand-ins, never those of the real /dev. */

import assert from 'node:assert/strict';
import { execFile, execFileSync } from 'node:child_process';
import {
  constants,
  lchownSync,
  lstatSync,
  mkdirSync,
  readFileSync,
  realpathSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import test from 'ava';
import * as fc from 'fast-check';
import { withSnapshotTarget } from '../../../console/operations/snapshot-target.js';
import { storeContext } from '../../../console/session/contexts.js';
import { destinationOf, problemOf } from '../../../messaging/files/destination.js';
import { keptFiles } from '../../../messaging/files/keep-aside.js';
import { writeSecretFile } from '../../../messaging/nats/credentials/creds.js';
import { checkoutRoot } from '../../support/checkout.js';
import { startCluster } from '../../support/cluster.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { drawn } from '../../support/texts.js';

test('links, pipes and devices are used only if root or the caller owns them, and a block device never', (t) => {
  const { S_IFREG, S_IFLNK, S_IFIFO, S_IFCHR, S_IFBLK, S_IFDIR, S_IFSOCK } = constants;
  const ownersFor = (mode: number, caller = 7) => [0, 7, 8].filter((uid) => problemOf({ mode, uid }, caller) === null);
  t.deepEqual(ownersFor(S_IFREG), [0, 7, 8]);
  for (const mode of [S_IFLNK, S_IFIFO, S_IFCHR]) t.deepEqual([ownersFor(mode), ownersFor(mode, 0)], [[0, 7], [0]]);
  for (const mode of [S_IFBLK, S_IFDIR, S_IFSOCK]) t.deepEqual(ownersFor(mode), []);
});

test('a linked file of contexts stays a link, and a loop of links is refused', (t) => {
  const link = path.join(temporaryDirectory('links'), 'contexts.yaml');
  symlinkSync('contexts.yaml.real', link);
  storeContext(link, 'one', { cluster: 'lab' });
  t.true(lstatSync(link).isSymbolicLink());
  t.regex(readFileSync(`${link}.real`, 'utf8'), /lab/);
  symlinkSync(`${link}.loop`, `${link}.loop`);
  t.throws(() => destinationOf(`${link}.loop`), { message: /loop/ });
});

const isRoot = process.getuid?.() === 0;
const asRoot = isRoot ? test : test.skip;
const otherUser = 4321;

asRoot('no chain with a link of another user is followed, and none that ends in a stream is replaced', async (t) => {
  const streams = ['pipe', '/dev/fd/1', '/dev/fd/999'];
  const ends = fc.constantFrom('file', 'missing', 'file/below', '.', './', 'link0', ...streams);
  const chains = fc.array(fc.boolean(), { maxLength: 3 }).filter((each) => each.includes(true));
  const property = fc.asyncProperty(chains, ends, async (areForeign, end) => {
    const cwd = realpathSync(temporaryDirectory('chain'));
    execFileSync('sh', ['-c', 'mkfifo pipe; echo earlier >file'], { cwd });
    for (const [at, isForeign] of areForeign.entries()) {
      symlinkSync(at === areForeign.length - 1 ? end : `link${at + 1}`, `${cwd}/link${at}`);
      if (isForeign) lchownSync(`${cwd}/link${at}`, otherUser, otherUser);
    }
    if (streams.includes(end)) assert.throws(() => destinationOf(`${cwd}/link0`), /another user/);
    else assert.equal(destinationOf(`${cwd}/link0`).path, `${cwd}/link0`);
  });
  await t.notThrowsAsync(fc.assert(property, drawn(80)));
});

asRoot('contexts and secrets take the place of a link of another user, with a warning', (t) => {
  for (const write of [(file: string) => storeContext(file, 'one', {}), (file: string) => writeSecretFile(file, '')]) {
    const link = path.join(temporaryDirectory('foreign'), 'link');
    writeFileSync(`${link}.real`, 'contexts: {}');
    symlinkSync('link.real', link);
    for (const each of [link, `${link}.real`]) lchownSync(each, otherUser, otherUser);
    const warnings: string[] = [];
    keptFiles.once('kept', (sentence) => warnings.push(sentence));
    write(link);
    t.deepEqual([lstatSync(link).uid, readFileSync(`${link}.real`, 'utf8'), warnings.length], [0, 'contexts: {}', 1]);
  }
});

const replacesForeignLink = (command: string): string => `if ${isRoot}; then
  : >theirs; ln -s theirs foreign; chown -h ${otherUser} foreign
  q ${command} foreign 2>&1 | grep 'warning: .*another user' >&2; test ! -L foreign -a ! -s theirs
fi`;

const keepsLinkedSnapshot = `before=$(ls -i linked)
  q snapshot save link --force 2>&1 | grep 'linked is kept' >&2; test ! -L link -a "$before" = "$(ls -i linked)"
  mkdir share; mv linked share; ln -s linked share/latest; ln -s share/latest chain; before=$(ls -i share/linked)
  test -z "$(q snapshot save chain --force --quiet 2>&1 >said)"
  test -L chain -a ! -L share/latest -a "$before" = "$(ls -i share/linked)"
  ln -s share/linked far; q snapshot save far --force >&2; test -L far -a "$before" != "$(ls -i share/linked)"
  gzip <share/linked >old.gz; ln -s old.gz packed; q snapshot save packed --force >&2; test ! -L packed; gzip -t old.gz
  : >empty; ln -s empty near; q snapshot save near --force >&2; test -L near -a -s empty`;

for (const [command, check, ...more] of [
  ['export --file', 'q import --dry-run', replacesForeignLink('export --file')],
  ['snapshot save', 'q snapshot verify', replacesForeignLink('snapshot save --force'), keepsLinkedSnapshot],
  ['support-bundle --output', 'gzip -t <'],
])
  (process.platform === 'linux' ? test.serial : test.skip)(
    `${command} writes through a descriptor, a pipe and a link`,
    async (t) => {
      t.timeout(300_000);
      const cluster = await startCluster({ controllers: 1 });
      t.teardown(() => cluster.end());
      const cwd = temporaryDirectory('paths');
      const script = `set -e; q() { "$NODE" "$PROGRAM" "$@"; }
      ln -s /proc/self/fd/1 stdout; ln -s linked link; mkfifo pipe
      q ${command} - | cat >dash
      echo earlier >log; q ${command} stdout >>log; sed 1q log; tail -n +2 log >appended
      timeout 120 cat pipe >piped & q ${command} pipe >&2; wait
      q ${command} link >&2
      for each in dash appended piped linked; do ${check} ./$each >&2; done
      test -L stdout -a -L link -a -p pipe -a ! -e ./-
      ${more.join('\n')}`;
      const program = path.join(checkoutRoot, 'dist/packed/quorate.js');
      const env = {
        PATH: process.env['PATH'],
        HOME: cwd,
        NODE: process.execPath,
        PROGRAM: program,
        QUORATE_NATS: cluster.natsUrl,
        QUORATE_CLUSTER: cluster.name,
      };
      t.is((await promisify(execFile)('sh', ['-c', script], { cwd, env })).stdout, 'earlier\n');
    },
  );

(process.platform === 'linux' ? test : test.skip)(
  "only the caller's descriptors are open, never Node's own",
  async (t) => {
    const module = new URL('../../../messaging/files/destination.js', import.meta.url);
    const code = `const { destinationOf } = await import('${module}');
    for (let each = 3; each < 40; each += 1) try { destinationOf('/proc/self/fd/' + each); console.log(each) } catch {}`;
    const script = '"$0" --input-type module --eval "$1" 7>&1 9>file | cat';
    const options = { cwd: temporaryDirectory('descriptors') };
    t.is((await promisify(execFile)('sh', ['-c', script, process.execPath, code], options)).stdout, '7\n9\n');
  },
);

test('a snapshot is reported where it was saved, also behind a linked folder', async (t) => {
  const folder = realpathSync(temporaryDirectory('linked'));
  mkdirSync(`${folder}/a/b`, { recursive: true });
  symlinkSync('a/b', `${folder}/link`);
  await withSnapshotTarget({ file: `${folder}/link/../saved`, force: false }, async (target) => {
    t.is(target.path, `${folder}/a/saved`);
  });
});
