/** `quorate routers inspect` during a rolling upgrade from 0.12.0. */
import ava from 'ava';
import { realHealth } from '../../system/agent/support/signalled-sites.js';
import { isRefused, startWithOlder } from './older-sites.js';

const test = isRefused ? ava.serial.skip : ava.serial;

test('an agent of 0.12.0 shows its last report, and says why', async (t) => {
  const { quorate, restart, settled } = await startWithOlder(t, 'agents');
  await restart('shop-1', realHealth);
  await settled(1);
  for (const id of ['shop-1', 'shop-2']) {
    const { code, stdout } = await quorate('routers', 'inspect', id);
    t.is(code, 0);
    t.regex(stdout.replaceAll(/\s+/g, ' '), /^Its agent has the version 0\.12\.0, .* last report.* Runs app/);
  }
});

test('a leader of 0.12.0 cannot ask, and still lists the history of a router', async (t) => {
  const { quorate } = await startWithOlder(t, 'leader');
  const { code, stderr } = await quorate('routers', 'inspect', 'shop-1');
  t.not(code, 0);
  t.regex(stderr, /upgrade/i);
  t.log(stderr);
  t.regex((await quorate('model', 'history', 'router', 'shop-1')).stdout, /created router shop-1/);
});
