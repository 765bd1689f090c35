import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { lockDirectory } from '../../../../../node/storage/directory/lock.js';
import { temporaryDirectory } from '../../../../support/temporary-directory.js';

test('a data directory that is a file, or is below a file, is refused as invalid configuration', (t) => {
  const file = join(temporaryDirectory('lock'), 'file');
  writeFileSync(file, '');
  for (const directory of [file, join(file, 'data')])
    t.throws(() => lockDirectory(directory), {
      code: 'invalid-config',
      message: /is a file, or one of its parents is/,
    });
});
