/** The reports of 0.12.0 do not say that an agent's only rule has no `health`. */
import ava from 'ava';
import { checkUncheckedRules } from '../../system/agent/support/unchecked-rules.js';
import { isRefused, startWithOlder } from './older-sites.js';

const test = isRefused ? ava.serial.skip : ava.serial;

test('rules without health are recognised with the agents of 0.12.0', async (t) => {
  await checkUncheckedRules(t, await startWithOlder(t));
});

test('the first config of such agents of 0.12.0 stops at its canary', async (t) => {
  const { apply, loading } = await startWithOlder(t);
  t.is((await apply('none', {}, '--stages', 'none')).code, 0);
  const { code, stdout, stderr } = await apply('harm', {}, '--bake', '1s');
  t.is(code, 1);
  t.regex((stdout + stderr).replaceAll(/\s+/g, ' '), /rule for app\.v1 \(on shop-1\) has no `health`/);
  t.deepEqual(loading('harm'), ['shop-1']);
  t.log(stdout + stderr);
});
