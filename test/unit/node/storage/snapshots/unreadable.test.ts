/** A snapshot that its reader may not open is not called damaged. */
import { chmodSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { runProcess } from '../../../../support/process.js';
import { temporaryDirectory } from '../../../../support/temporary-directory.js';

test('a snapshot without permission to read it is unreadable, not damaged', async (t) => {
  const cwd = temporaryDirectory('snapshot');
  writeFileSync(path.join(cwd, 'a.snapshot'), 'x', { mode: 0o200 });
  // Root reads every file.
  const program = `const { inspectSnapshot } = await import('${import.meta.resolve('../../../../../node/storage/snapshots/inspect.js')}');
    if (process.getuid() === 0) process.setuid(65534);
    inspectSnapshot('a.snapshot');`;
  chmodSync(cwd, 0o755);
  const { stderr } = await runProcess(process.execPath, ['--input-type=module', '-e', program], { cwd });
  t.regex(stderr, /a\.snapshot cannot be read: .*permi/i);
});
