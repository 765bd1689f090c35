/** Which file fits which host. */

import test from 'ava';
import { platformFinding, upgradeRefusal } from '../../../console/deploy/archive.js';
import { copyFindings } from '../../../console/deploy/program-change.js';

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
  const debian = { machine: 'x86_64', library: 'glibc 2.34', lacks: [], isFolderTaken: false };
  for (const [other, expected] of [
    [{}, undefined],
    [{ library: '' }, 'warn'],
    [{ machine: 'aarch64' }, 'fail'],
    [{ machine: 'armv7l' }, 'fail'],
    [{ library: 'glibc 2.31' }, 'fail'],
    [{ library: 'musl' }, 'fail'],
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
