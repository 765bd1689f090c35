/** Which file fits which host. */

import test from 'ava';
import { copyFindings } from '../../../../../console/deploy/host/program-change.js';
import {
  platformFinding,
  platformIn,
  platformScript,
  upgradeRefusal,
} from '../../../../../console/deploy/remote/archive.js';
import { runProcess } from '../../../../support/process.js';
import { ownMounts } from '../../../../support/small-disk.js';
import { temporaryDirectory } from '../../../../support/temporary-directory.js';

const ofNpm = { version: '1' };
const archiveOf = (architecture: string) => ({ ...ofNpm, archive: { architecture, protocol: { min: 1, max: 1 } } });

test('a host is upgraded with its own kind of file, and only in a folder of its own', (t) => {
  const withNpm = { folder: '/usr/lib/node_modules/quorate', hasNpm: true };
  const unpacked = (...strays: string[]) => ({
    folder: '/opt/quorate',
    hasNpm: false,
    archive: { architecture: 'x64', strays },
  });
  for (const [facts, target, expected] of [
    [withNpm, ofNpm, /^$/],
    [unpacked(), archiveOf('x64'), /^$/],
    [withNpm, archiveOf('x64'), /installed with npm/],
    [unpacked(), ofNpm, /this is the npm package/],
    [unpacked(), archiveOf('arm64'), /this is for arm64/],
    [unpacked('quorate-auth'), archiveOf('x64'), /also holds quorate-auth/],
  ] as const)
    t.regex(upgradeRefusal('a', facts, target)?.sentence ?? '', expected);
});

test('an archive is put only on a host that can run it', (t) => {
  const debian = { machine: 'x86_64', library: 'glibc 2.34', lacksLibatomic: false, lacks: [], isFolderTaken: false };
  for (const [other, expected] of [
    [{}, undefined],
    [{ library: '' }, 'warn'],
    [{ machine: 'aarch64' }, 'fail'],
    [{ machine: 'armv7l' }, 'fail'],
    [{ library: 'glibc 2.31' }, 'fail'],
    [{ library: 'musl' }, 'fail'],
    [{ lacksLibatomic: true }, 'fail'],
    [{ lacks: ['tar'] }, 'fail'],
    [{ isFolderTaken: true }, 'fail'],
  ] as const)
    t.is(platformFinding('a', { ...debian, ...other }, archiveOf('x64'))?.outcome, expected, JSON.stringify(other));
});

test('an installation from another copy names both versions, and is refused only during an upgrade', (t) => {
  const [used, older, npm] = [
    { folder: '/opt/a', version: '2' },
    { folder: '/opt/b', version: '1' },
    { folder: undefined },
  ];
  t.regex(copyFindings(used, older, false)[0]?.sentence ?? '', /runs 2 from \/opt\/a.* to 1 from \/opt\/b/);
  for (const [from, to, isPending, expected] of [
    [npm, npm, true, undefined],
    [used, used, true, undefined],
    [used, { folder: '/opt/.quorate-staged/1/quorate' }, true, undefined],
    [npm, used, false, 'warn'],
    [used, older, true, 'fail'],
  ] as const)
    t.is(copyFindings(from, to, isPending)[0]?.outcome, expected);
});

const mounts = ownMounts();
const testWithMounts = mounts === undefined ? test.skip : test;

const withOwnMounts = (script: string, ...args: string[]) =>
  runProcess('unshare', [...(mounts ?? []), 'sh', '-c', script, 'sh', ...args]);

testWithMounts('the folder of the archive is free only if it is absent, or an empty plain folder', async (t) => {
  for (const [prepare, isTaken] of [
    ['true', false],
    ['mkdir quorate', false],
    ['mkdir quorate && touch quorate/.notes', true],
    ['mkdir empty && ln -s empty quorate', true],
    ['mkdir quorate && mount -t tmpfs none quorate', true],
  ] as const) {
    const { code, stdout } = await withOwnMounts(
      `mount -t tmpfs none /opt && cd /opt && ${prepare} || exit; ${platformScript}`,
    );
    t.deepEqual([code, platformIn(stdout).isFolderTaken], [0, isTaken], prepare);
  }
});

testWithMounts('an installation refuses a path of Node that a unit would expand', async (t) => {
  // The checkout may be below /run, so the module is loaded before that folder is replaced.
  const print = `
    const checks = await import(process.argv[1]);
    child_process.execSync('mount -t tmpfs none /run && mkdir -p /run/systemd/system');
    console.log(JSON.stringify(checks.systemFindings()));`;
  const checks = new URL('../../../../../console/deploy/host/host-checks.js', import.meta.url).href;
  // A Node with shared libraries looks for them next to its own path.
  const script = `touch "$2" && mount --bind "$1" "$2" &&
    LD_LIBRARY_PATH="$(dirname "$1")/../lib" "$2" --input-type module -e "$3" "$4"`;
  const folder = temporaryDirectory('node');
  for (const [name, isRefused] of [
    ['node', false],
    ['$node', true],
    ['`node`', true],
  ] as const) {
    const { code, stdout, stderr } = await withOwnMounts(script, process.execPath, `${folder}/${name}`, print, checks);
    t.deepEqual([code, stdout.includes('a unit cannot name')], [0, isRefused], `${name}: ${stderr}`);
  }
});
