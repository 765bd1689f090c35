/** `quorate routers inspect` for an agent that cannot be asked. */
import ava from 'ava';
import { realHealth } from '../../system/agent/support/signalled-sites.js';
import { isRefused, startWithOlder } from './older-sites.js';

const test = isRefused ? ava.serial.skip : ava.serial;

test('an agent of 0.12.0 shows its last report, and says why', async (t) => {
  const { quorate, restart, settled } = await startWithOlder(t);
  await restart('shop-1', realHealth);
  await settled(1);
  for (const id of ['shop-1', 'shop-2']) {
    const { code, stdout } = await quorate('routers', 'inspect', id);
    t.is(code, 0);
    t.regex(stdout.replaceAll(/\s+/g, ' '), /^Its agent has the version 0\.12\.0, .* last report.* Runs app/);
  }
});
