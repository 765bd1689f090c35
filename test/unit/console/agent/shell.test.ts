/** What a failed command of the agent has said. */
import test from 'ava';
import * as fc from 'fast-check';
import { endsWithin, runShell } from '../../../../console/agent/shell.js';
import { testSeed } from '../../../support/seed.js';

test('both streams are reported, unless the output is the rendered file', async (t) => {
  const run = (input?: string) =>
    runShell('echo finding; echo warning >&2; exit 1', { env: process.env, timeoutMs: 60_000, input });
  t.like(await run(), { said: 'warning\nfinding' });
  t.like(await run('{}'), { said: 'warning' });
});

test('neither stream crowds out the other, and no room is wasted', async (t) => {
  const shares = fc.property(fc.nat(400), fc.nat(400), (errors, output) => {
    const said = endsWithin(['e'.repeat(errors), 'o'.repeat(output)], 170)
      .join('')
      .replaceAll('…', '');
    return (
      said.length === Math.min(170, errors + output) &&
      said.includes('e'.repeat(Math.min(errors, 85)) + 'o'.repeat(Math.min(output, 85)))
    );
  });
  await t.notThrowsAsync(fc.assert(shares, { seed: testSeed() }));
});
