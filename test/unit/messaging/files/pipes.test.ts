/** Files that are pipes or devices. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import test from 'ava';
import { readGiven } from '../../../../messaging/files/given-file.js';
import { checkoutRoot } from '../../../support/checkout.js';
import { temporaryDirectory } from '../../../support/temporary-directory.js';

function namedPipe(): string {
  const path = join(temporaryDirectory('pipe'), 'fleet.yaml');
  execFileSync('mkfifo', [path]);
  return path;
}

test('a pipe is read until its writer closes it, also if that comes later', async (t) => {
  const path = namedPipe();
  const reading = readGiven(path);
  const writer = await open(path, 'w');
  await writer.write('kind: ');
  await writer.write('service');
  await writer.close();
  t.is(await reading, 'kind: service');
});

test('an endless pipe or device is refused at the limit', async (t) => {
  const path = namedPipe();
  const writer = spawn('sh', ['-c', 'yes >"$0"', path]);
  t.teardown(() => writer.kill());
  for (const file of [path, '/dev/zero'])
    await t.throwsAsync(readGiven(file, { bytesMax: 2 ** 20 }), { message: /larger than the limit of 1 MiB/ });
});

for (const command of [['apply', '-f'], ['import']])
  test(`${command[0]} ends on a signal while it waits for a pipe`, async (t) => {
    const path = namedPipe();
    const child = spawn(process.execPath, [join(checkoutRoot, 'dist/packed/quorate.js'), ...command, path]);
    // This resolves once the command has opened the pipe.
    const writer = await open(path, 'w');
    t.teardown(() => writer.close());
    child.kill('SIGTERM');
    t.deepEqual(await once(child, 'exit'), [143, null]);
  });
