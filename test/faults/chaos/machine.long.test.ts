/** Two short rounds of `npm run faults lanes -- --only machine`: the faults that need mounts of their own. */
import { fileURLToPath } from 'node:url';
import test from 'ava';
import { ownMounts, startInOwnMounts } from '../../support/small-disk.js';

const withMounts = ownMounts() === undefined ? test.skip : test;

withMounts('a backup mount that hangs and a mount over a data directory are reported, and writes go on', async (t) => {
  t.timeout(660_000);
  const script = fileURLToPath(new URL('./machine.js', import.meta.url));
  const rounds = await startInOwnMounts(script, ['0', 'hangs|mount over']);
  const ended = await rounds?.waitForExit(600_000);
  t.log(rounds?.logs());
  t.is(ended?.code, 0);
});
