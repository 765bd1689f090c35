/** Packing must not change what the program does. */
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import test from 'ava';
import { checkoutRoot } from '../support/checkout.js';
import { quorateMain, runProcess } from '../support/process.js';

/** The same without the build's last step. */
const compiled = `
  const { main } = await import(${JSON.stringify(pathToFileURL(path.join(checkoutRoot, 'dist/console/cli/index.js')))});
  await main(process.argv.slice(1));
`;

test('the packed program answers as the compiled one does', async (t) => {
  const nowhere = ['--nats', 'nats://127.0.0.1:1', '--timeout', '2s'];
  for (const args of [
    ['console'],
    ['stauts'],
    ['members', 'join', '--help'],
    ['status', '--json', ...nowhere],
    ['man'],
  ]) {
    const [one, other] = await Promise.all(
      [[quorateMain], ['--input-type=module', '--eval', compiled, '--']].map((program) =>
        runProcess(process.execPath, [...program, ...args]),
      ),
    );
    t.deepEqual(
      [one?.code, one?.stdout, one?.stderr],
      [other?.code, other?.stdout, other?.stderr],
      `quorate ${args.join(' ')}`,
    );
  }
});
