import { stripVTControlCharacters } from 'node:util';
import test from 'ava';
import { Output } from '../../../../console/terminal/output.js';

test('the progress line fits the terminal, so that it is redrawn in place', async (t) => {
  const { promise, resolve } = Promise.withResolvers<string>();
  const { stdin, stdout } = process;
  const stderr = { isTTY: true, columns: 40, write: resolve };
  const out = new Output({ stdin, stdout, stderr, env: {} }, { json: false, quiet: false, noColor: true });
  t.is(stripVTControlCharacters(await out.during('x'.repeat(100), promise)).trim().length, 39);
});
