/** New backup folders are private, except below a folder that its owner shares with a group. */
import { chmodSync, statSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { folderJobs } from '../../../../../node/storage/snapshots/folder-jobs.js';
import { temporaryDirectory } from '../../../../support/temporary-directory.js';

const octal = (mode: number): string => mode.toString(8).padStart(3, '0');

for (const [parent, umask, expected] of [
  [0o755, 0o022, 0o700],
  [0o1777, 0o000, 0o700],
  [0o2700, 0o022, 0o700],
  [0o2710, 0o022, 0o750],
  [0o2750, 0o022, 0o750],
  [0o2775, 0o002, 0o770],
  [0o2750, 0o077, 0o700],
] as const)
  test.serial(`below mode ${octal(parent)} with umask ${octal(umask)}, backup folders get ${octal(expected)}`, (t) => {
    const share = temporaryDirectory('share');
    chmodSync(share, parent);
    const before = process.umask(umask);
    t.teardown(() => void process.umask(before));
    folderJobs.look(path.join(share, 'quorate/ctrl1'), true);
    for (const folder of ['quorate', 'quorate/ctrl1'])
      t.is(octal(statSync(path.join(share, folder)).mode & 0o777), octal(expected), folder);
    t.is(statSync(share).mode & 0o7777, parent, 'an existing folder keeps its mode');
  });
