/** The repair of a real agent that has a window, and whose rules are delivered. */

import { writeFileSync } from 'node:fs';
import ava from 'ava';
import { hasKeygen, newSigner } from '../../support/signers.js';
import { closedWindow, outputText, ruleOf, startRuledSites } from './support/ruled-sites.js';

const test = hasKeygen ? ava.serial : ava.skip;
const [app, dns] = [ruleOf('app', { probation: '0s' }), ruleOf('dns', { probation: '0s' })];
const configs = { app: 'one', dns: 'one' };

async function startShop(t: Parameters<typeof startRuledSites>[0], rules: { app: typeof app; dns: typeof dns }) {
  const sites = await startRuledSites(t, ['shop']);
  const window = closedWindow();
  await sites.apply({ rules: { app, dns }, configs, window });
  await sites.start('shop');
  const reports = (isSo: (applied: NonNullable<Awaited<ReturnType<typeof sites.viewOf>>>['applied']) => unknown) =>
    sites.until('the report', async () => isSo((await sites.viewOf('shop'))?.applied));
  await reports((applied) => applied?.programs?.length === 3 && applied.health?.healthy);
  await sites.apply({ rules, configs, window }, '--now');
  return { ...sites, window, reports };
}

test('a retry says which waiting change it applies with an edit, and leaves the others waiting', async (t) => {
  const shop = await startShop(t, { app, dns });
  const rules = { app, dns: { ...dns, healthInterval: '400ms' } };
  await shop.apply({ rules, configs: { app: 'night', dns: 'night' }, window: shop.window });
  writeFileSync(shop.at('shop', 'app.conf'), 'by hand');
  await shop.reports((applied) => applied?.drift && applied.window?.waiting?.length === 3);
  const text = outputText(await shop.quorate('routers', 'retry', 'shop'));
  t.regex(text, /shop will apply the changes of app at once, although they wait for its window/);
  t.deepEqual([shop.read('shop', 'app.loaded'), shop.read('shop', 'dns.loaded')], ['night', 'one']);
  t.is((await shop.viewOf('shop'))?.applied?.window?.waiting?.length, 2);
});

test('a retry applies the rules that wait only if they change the rule of the unhealthy program', async (t) => {
  const failing = { ...app, health: 'test ! -e moved' };
  const shop = await startShop(t, { app: failing, dns });
  await shop.until(
    'the end of the probation',
    () => !shop.read('shop', 'data/quorate-configs.json')?.includes('"latest":{'),
  );
  writeFileSync(shop.at('shop', 'moved'), '');
  await shop.reports((applied) => applied?.health?.healthy === false);
  const deliver = async (rules: { app: typeof app; dns: typeof dns }, changes: string) => {
    await shop.apply({ rules, configs: { app: 'one', dns: 'night' }, window: shop.window });
    await shop.reports((applied) =>
      applied?.window?.waiting?.some((each) => each.changes?.toSorted().join() === changes),
    );
  };
  const newDns = { ...dns, healthInterval: '400ms' };

  await deliver({ app: failing, dns: newDns }, 'dns');
  const unrelated = outputText(await shop.quorate('routers', 'retry', 'shop'));
  t.regex(unrelated, /the reload has not helped/);
  t.notRegex(unrelated, /will apply/);
  t.is((await shop.viewOf('shop'))?.applied?.window?.waiting?.length, 2);
  t.is(shop.read('shop', 'dns.loaded'), 'one');

  await deliver({ app: { ...app, health: 'true' }, dns: newDns }, 'app,dns');
  const result = await shop.quorate('routers', 'retry', 'shop');
  t.regex(outputText(result), /will apply the changes of dns, the rules for app and dns at once/);
  t.is(result.code, 0, outputText(result));
  t.true((await shop.viewOf('shop'))?.applied?.health?.healthy);
  t.is(shop.read('shop', 'dns.loaded'), 'night');
});

test('after a change of its signers, no undo is advised, and the programs without a rule are named', async (t) => {
  const shop = await startShop(t, { app: { ...app, healthInterval: '400ms' }, dns });
  await shop.start('shop', { signers: newSigner().line() });
  await shop.reports((applied) => applied?.rejectedCount);
  const status = outputText(await shop.quorate('status'));
  t.regex(status, /rejects config rules/);
  t.notRegex(status, /undo/);
  t.regex((await shop.quorate('routers', 'inspect', 'shop')).stdout, /^app .*no rule/m);
});
