/** What delivered rules do to the programs of one real agent. */
import { rmSync, writeFileSync } from 'node:fs';
import ava, { type ExecutionContext } from 'ava';
import * as fc from 'fast-check';
import { hashOfRule } from '../../../console/agent/rules/rule.js';
import { parseRules } from '../../../console/agent/rules/rules-config.js';
import { formatPosition } from '../../../messaging/wire/position.js';
import { hasKeygen } from '../../support/signers.js';
import { drawn } from '../../support/texts.js';
import {
  type Commit,
  closedWindow,
  onSite,
  outputText,
  rendering,
  ruleOf,
  startRuledSites,
  textOfRules,
} from './support/ruled-sites.js';

const test = hasKeygen ? ava.serial : ava.skip;
const configs = { app: 'one', dns: 'two' };
const [app, dns] = [ruleOf('app'), ruleOf('dns')];

/** A shop that runs both programs by delivered rules. */
async function startShop(t: ExecutionContext, first: Commit = { rules: { app, dns }, configs }) {
  const sites = await startRuledSites(t, ['shop']);
  const passes = async (commit: Commit, ...flags: readonly string[]) => {
    const result = await sites.apply(commit, ...flags);
    t.is(result.code, 0, outputText(result));
  };
  await sites.start('shop');
  await passes(first);
  sites.takeLoads('shop');
  return {
    ...sites,
    passes,
    async fails(commit: Commit, reason: RegExp) {
      const result = await sites.apply(commit);
      t.is(result.code, 1, outputText(result));
      t.regex(outputText(result), reason);
    },
    loads: () => sites.takeLoads('shop'),
    file: (name: string) => sites.read('shop', name),
  };
}

test('a changed rule is rendered and checked, and reloads only for other files or another reload', async (t) => {
  const shop = await startShop(t);
  const { pid } = shop.agentOf('shop') ?? {};
  for (const [change, loads] of [
    [{ timeout: '20s' }, []],
    [{ health: 'test -s app.loaded' }, []],
    [{ reload: `${app.reload}; true` }, ['app one']],
    [rendering('again'), ['app one again']],
    [{ ...rendering('both'), reload: `${app.reload}; :` }, ['app one both']],
  ] as const) {
    rmSync(shop.at('shop', 'checks'));
    await shop.passes({ rules: { app: { ...app, ...change }, dns }, configs });
    t.deepEqual(shop.loads(), loads);
    t.regex(shop.file('checks') ?? '', /^(app\n)+$/);
  }
  t.is(shop.agentOf('shop')?.pid, pid);
  t.is(
    shop
      .agentOf('shop')
      ?.logs()
      .match(/the model has/g)?.length,
    1,
  );
});

test('a rule that cannot render or check its data is rejected before any program is touched', async (t) => {
  const shop = await startShop(t);
  const other = { ...app, ...rendering('new') };
  await shop.fails(
    { rules: { app: other, dns: { ...dns, ...rendering('typo') } }, configs },
    /the rule dns: check failed/,
  );
  await shop.fails({ rules: { app: other, dns: { ...dns, check: 'false' } }, configs }, /the rule dns: check failed/);
  await shop.fails(
    { rules: { app: other, dns: { ...dns, owner: 'nobody-here' } }, configs },
    /has no user "nobody-here"/,
  );
  t.deepEqual([shop.loads(), shop.file('app.conf')], [[], 'one']);
});

for (const [title, change, reason] of [
  ['a wrong health', { health: 'echo no such page; false' }, /the rule dns: no such page/],
  ['a harmful template', rendering('harm'), /the rule dns: .*health check failed/],
  ['a reload that fails', { reload: 'echo harm >dns.loaded; false' }, /the rule dns: reload failed/],
  ['a reload that does harm', { reload: 'echo harm >dns.loaded' }, /the rule dns: exit code 1/],
  ['a template whose health fails with any files', { ...rendering('new'), health: 'false' }, /the rule dns/],
] as const)
  test(`after ${title}, the agent returns to the earlier rules and their files`, async (t) => {
    const shop = await startShop(t);
    const before = (await shop.viewOf('shop'))?.applied?.rules;
    writeFileSync(shop.at('shop', 'log.conf'), 'by hand');
    await shop.passes({ rules: { app, dns }, configs: { ...configs, log: 'three' } }, '--no-wait');
    const rules = {
      log: ruleOf('log', { onRemove: 'keep' }),
      app: { ...app, ...rendering('new') },
      dns: { ...dns, ...change },
    };
    await shop.fails({ rules, configs: { ...configs, log: 'three' } }, reason);
    t.deepEqual(
      ['app', 'dns', 'log'].flatMap((name) => [shop.file(`${name}.conf`), shop.file(`${name}.loaded`)]),
      ['one', 'one', 'two', 'two', 'by hand', 'by hand'],
    );
    const { applied } = await shop.until('the healthy programs', async () => {
      const view = await shop.viewOf('shop');
      return view?.applied?.health?.healthy && view;
    });
    t.deepEqual(applied?.rules?.map(({ hash }) => hash).sort(), before?.map(({ hash }) => hash).sort());
    t.like(applied?.rejected, [{ id: 'rules', reverted: true }]);
    t.is(applied?.rejectedCount, 1);
  });

for (const [broken, slip] of [
  ['app', 'echo harm >app.loaded; false'],
  ['app', 'echo harm >app.loaded'],
  ['log', 'echo harm >log.loaded; false'],
] as const)
  for (const text of ['old', 'new'])
    test(`with ${text} data, a program is restored before any other is touched again: ${slip}`, async (t) => {
      const commit = (data: string, reloadOf: (name: string) => string) => ({
        rules: Object.fromEntries(
          ['app', 'dns', 'log'].map((name) => [name, ruleOf(name, { reload: reloadOf(name) })]),
        ),
        configs: { app: data, dns: data, log: data },
      });
      const shop = await startShop(
        t,
        commit('old', (name) => ruleOf(name).reload),
      );
      const changed = (name: string) =>
        name === broken ? `echo broken >>loads; ${slip}` : `${ruleOf(name).reload}; true`;
      await shop.fails(commit(text, changed), new RegExp(`the rule ${broken}`));
      const loads = shop.loads();
      t.is(
        loads.slice(loads.indexOf('broken')).find((line) => line !== 'broken'),
        `${broken} old`,
        loads.join(),
      );
    });

test('a program that falls ill during the probation takes the rules back, also if its own rule is unchanged', async (t) => {
  const shop = await startShop(t, {
    rules: { app, dns: { ...dns, health: '! grep -q spoils app.conf || test ! -e later' } },
    configs,
  });
  const rules = {
    app: { ...app, ...rendering('spoils') },
    dns: { ...dns, health: '! grep -q spoils app.conf || test ! -e later' },
  };
  await shop.passes({ rules, configs });
  writeFileSync(shop.at('shop', 'later'), '');
  await shop.until('the return', async () => (await shop.viewOf('shop'))?.applied?.rejected[0]?.reverted);
  t.deepEqual(shop.loads(), ['app one spoils', 'app one']);
});

test('first rules that fail during their probation give way to the local ones', async (t) => {
  const sites = await startRuledSites(t, ['shop']);
  await sites.start('shop', { local: { app } });
  t.is((await sites.apply({ configs: { app: 'one' } })).code, 0);
  t.is((await sites.apply({ rules: { app: { ...app, health: 'test ! -e later' } }, configs: { app: 'one' } })).code, 0);
  writeFileSync(sites.at('shop', 'later'), '');
  await sites.until('the local rule', async () => (await sites.rulesOf('shop')) === 'app local');
  await sites.until('the health', async () => (await sites.viewOf('shop'))?.applied?.health?.healthy);
  t.is(sites.read('shop', 'app.loaded'), 'one');
});

test('a return needs no check, which the failed rules may have broken', async (t) => {
  const checked = { ...app, check: 'test ! -e broken' };
  const shop = await startShop(t, { rules: { app: checked, dns }, configs });
  const rules = { app: { ...app, ...rendering('new') }, dns: { ...dns, reload: 'touch broken; false' } };
  await shop.fails({ rules, configs }, /the rule dns: reload failed/);
  t.deepEqual(
    shop.loads().filter((line) => line.startsWith('app')),
    ['app one new', 'app one'],
  );
});

test('neither an illness after the probation nor harmful data within it takes the rules back', async (t) => {
  const shop = await startShop(t, { rules: { app: { ...app, probation: '0s' } }, configs: { app: 'one' } });
  const rules = { app: { ...app, ...rendering('new'), probation: '0s' } };
  await shop.passes({ rules, configs: { app: 'one' } });
  await shop.until(
    'the end of the probation',
    () => shop.file('data/quorate-configs.json')?.match(/"latest":null/g)?.length === 2,
  );
  writeFileSync(shop.at('shop', 'app.loaded'), 'harm');
  await shop.until('the illness', async () => (await shop.viewOf('shop'))?.applied?.health?.healthy === false);
  writeFileSync(shop.at('shop', 'app.loaded'), 'one new');
  await shop.until('the recovery', async () => (await shop.viewOf('shop'))?.applied?.health?.healthy);
  t.is((await shop.viewOf('shop'))?.applied?.rejectedCount, 0);

  const later = { app: { ...app, ...rendering('later') } };
  await shop.passes({ rules: later, configs: { app: 'one' } });
  await shop.fails({ rules: later, configs: { app: 'harm' } }, /health check failed/);
  await shop.passes({ rules: later, configs: { app: 'fine' } });
  t.deepEqual(shop.loads(), ['app one new', 'app one later', 'app harm later', 'app one later', 'app fine later']);
});

test('a correction is accepted although the earlier health was failing, and a longer timeout gives data another attempt', async (t) => {
  const shop = await startShop(t);
  const moved = { ...dns, health: 'test ! -e moved' };
  await shop.passes({ rules: { app: { ...app, probation: '0s' }, dns: moved }, configs });
  await shop.start('shop');
  writeFileSync(shop.at('shop', 'moved'), '');
  await shop.until('the illness', async () => (await shop.viewOf('shop'))?.applied?.health?.healthy === false);
  await shop.fails(
    { rules: { app, dns: { ...moved, timeout: '9s' } }, configs },
    /health check for quorate-rules.v1 fails/,
  );
  await shop.passes({ rules: { app, dns }, configs });
  t.like((await shop.viewOf('shop'))?.applied, { health: { healthy: true }, rejectedCount: 0 });

  const slow = { ...app, check: '! grep -q slow "$QUORATE_FILE" || sleep 1', timeout: '500ms' };
  await shop.passes({ rules: { app: slow, dns }, configs });
  await shop.fails({ rules: { app: slow, dns }, configs: { ...configs, app: 'slow' } }, /check failed/);
  await shop.passes({ rules: { app: { ...slow, timeout: '60s' }, dns }, configs: { ...configs, app: 'slow' } });
  t.is(shop.file('app.loaded'), 'slow');
});

test('one commit changes a rule together with its data, although each fails without the other', async (t) => {
  const expecting = (word: string) => ({ app: { ...app, health: `grep -q ${word} app.loaded` } });
  const shop = await startShop(t, { rules: expecting('one'), configs: { app: 'one' } });
  for (const word of ['two', 'three', 'four']) {
    await shop.passes({ rules: expecting(word), configs: { app: word } });
    t.is(shop.loads().at(-1), `app ${word}`);
  }
  const { changes } = await shop.cluster.api.request('model.history', { limit: 1 });
  const undo = await shop.quorate('model', 'undo', ...changes.map(({ position }) => formatPosition(position)), '--yes');
  t.is(undo.code, 0, outputText(undo));
  t.is(shop.file('app.loaded'), 'three');
});

test('data that arrives just before its rules is not tried under the earlier ones', async (t) => {
  const expecting = (word: string) => ({
    app: {
      ...app,
      health: `test ! -e slow || { touch asked; sleep 2; }; grep -q ${word} app.loaded`,
      healthInterval: '1h',
      probation: '0s',
    },
  });
  const shop = await startShop(t, { rules: expecting('one'), configs: { app: 'one' } });
  const update = (id: string, data: unknown) =>
    shop.cluster.api.request('model.update', { kind: 'config', id, patch: { spec: { data } } });
  const rules = textOfRules(expecting('two'));
  const signed = { rules, signature: shop.signer.sign(rules) };
  writeFileSync(shop.at('shop', 'slow'), '');
  await update('app', { text: 'two' });
  await shop.until('the check before the trial', () => shop.file('asked') === '');
  await update('rules', signed);
  rmSync(shop.at('shop', 'slow'));
  await shop.until(
    'the data',
    async () =>
      shop.file('app.loaded') === 'two' &&
      /loaded the rules.*loaded the rules/s.test(shop.agentOf('shop')?.logs() ?? ''),
  );
  t.notRegex(shop.agentOf('shop')?.logs() ?? '', /rejected/);
});

test('a rule that leaves with its config does its onRemove, and otherwise its program and its files stay', async (t) => {
  const log = ruleOf('log', { onRemove: 'keep' });
  const shop = await startShop(t, {
    rules: { app, dns, log, mail: ruleOf('mail') },
    configs: { ...configs, log: 'three', mail: 'four' },
  });
  await shop.passes({ rules: { app }, configs: { app: 'one', mail: 'four' } });
  t.deepEqual(shop.loads(), ['dns none']);
  t.deepEqual(
    ['dns', 'log', 'mail'].map((name) => shop.file(`${name}.conf`)),
    [undefined, 'three', 'four'],
  );
  await shop.until('the report', async () => (await shop.rulesOf('shop')) === 'app delivered');

  // The removal of a config may arrive after the rules of the same change.
  await shop.passes({ rules: { app }, configs: { app: 'one' } });
  await shop.until('the removal', () => shop.file('mail.loaded') === 'none\n');
  t.is(shop.file('mail.conf'), undefined);
});

test('a slip in a name or a type takes no files away, and a program moves to another type without a gap', async (t) => {
  const shop = await startShop(t);
  for (const [name, slip] of [
    ['apq', app],
    ['app', { ...app, types: ['apq'], field: 'apq.text' }],
  ] as const) {
    await shop.fails(
      { rules: { [name]: slip, dns }, configs },
      /take over the files of .*no config of apq.*no delivered rule has app any more/,
    );
    await shop.passes({ rules: { app, dns }, configs });
  }
  t.deepEqual([shop.loads(), shop.file('app.conf')], [[], 'one']);
  const moved = await shop.apply({ rules: { app: { ...app, file: onSite('apq.conf') }, dns }, configs }, '--dry-run');
  t.regex(outputText(moved), /the rule app no longer names \S+app\.conf, which is deleted.*\(on shop\)/);

  await shop.passes({ rules: { 'app.v2': app, dns }, configs: { 'app.v2': 'second', dns: 'two' } });
  t.deepEqual(shop.loads(), ['app second']);
});

test('a rule changes its name and its file one after the other, and never both at once', async (t) => {
  const shop = await startShop(t);
  const renamed = (file: string) => ({
    rules: { web: { ...app, types: ['app'], field: 'app.text', file: onSite(file) }, dns },
    configs,
  });
  await shop.fails(renamed('apq.conf'), /the rule app is renamed to web, and no longer names \S+app\.conf/);
  await shop.passes(renamed('app.conf'));
  await shop.passes(renamed('apq.conf'));
  t.deepEqual(['app.conf', 'apq.conf'].map(shop.file), [undefined, 'one']);
});

test('a slip in one of several types takes no files away', async (t) => {
  const both = (type: string) =>
    ruleOf('app', {
      types: ['app', type],
      file: undefined,
      field: undefined,
      files: {
        [onSite('app.conf')]: { field: 'app.text' },
        [onSite('dns.conf')]: { render: 'grep -o two || echo gone' },
      },
    });
  const shop = await startShop(t, { rules: { app: both('dns') }, configs });
  await shop.fails({ rules: { app: both('dnz') }, configs }, /take over the files of .*no config of dnz/);
  t.deepEqual([shop.loads(), shop.file('dns.conf')], [[], 'two\n']);
});

test('a move to another type with equal data tries its changed reload, and returns with the earlier one', async (t) => {
  const shop = await startShop(t);
  const moved = (reload: string) => ({
    rules: { 'app.v2': { ...app, reload }, dns },
    configs: { ...configs, 'app.v2': 'one' },
  });
  await shop.fails(moved('echo harm >app.loaded; false'), /the rule app.v2: reload failed/);
  t.deepEqual([shop.loads(), shop.file('app.loaded')], [['app one'], 'one']);
  await shop.passes(moved(`${app.reload}; true`));
  t.deepEqual(shop.loads(), ['app one']);
});

for (const [title, rules, data] of [
  ['a changed reload', { app, dns: { ...dns, reload: 'touch hangs; sleep 1800', timeout: '30m' } }, configs],
  [
    'a new program',
    { app, dns, log: ruleOf('log', { reload: 'touch hangs; sleep 1800', timeout: '30m' }) },
    { ...configs, log: 'three' },
  ],
] as const)
  test(`${title} that hangs under a long timeout does not keep other rules from the site`, async (t) => {
    const shop = await startShop(t);
    await shop.passes({ rules, configs: data }, '--no-wait');
    await shop.until('the command', () => shop.file('hangs') === '');
    await shop.passes({ rules: { app: { ...app, ...rendering('new') }, dns }, configs }, '--wait-timeout', '4m');
    t.deepEqual(['app.loaded', 'dns.loaded', 'log.conf'].map(shop.file), ['one new', 'two', undefined]);
  });

test('a slow command of a rule that stays is not cut short by other rules', async (t) => {
  const slow = { ...dns, reload: `touch began; ! grep -q slow dns.conf || sleep 20; ${dns.reload}`, timeout: '5m' };
  const shop = await startShop(t, { rules: { app, dns: slow }, configs });
  rmSync(shop.at('shop', 'began'));
  await shop.passes({ rules: { app, dns: slow }, configs: { ...configs, dns: 'slow' } }, '--no-wait');
  await shop.until('the command', () => shop.file('began') === '');
  await shop.passes({
    rules: { app: { ...app, ...rendering('new') }, dns: slow },
    configs: { ...configs, dns: 'slow' },
  });
  t.deepEqual(shop.loads(), ['dns slow', 'app one new']);
});

test('a delivered rule replaces the local one of its name, also at a start, and the local one returns', async (t) => {
  const sites = await startRuledSites(t, ['shop']);
  const local = { app: { ...app, ...rendering('local') }, dns };
  await sites.start('shop', { local });
  t.is((await sites.apply({ configs })).code, 0);
  t.is(await sites.rulesOf('shop'), 'app local, dns local');
  t.is((await sites.apply({ rules: { app }, configs })).code, 0);
  t.is(await sites.rulesOf('shop'), 'app delivered, dns local');
  t.regex((await sites.quorate('routers')).stdout, /RULES.*\n.*\t1 delivered, 1 local\t/);
  sites.takeLoads('shop');
  await sites.start('shop', { local });
  t.deepEqual([await sites.rulesOf('shop'), sites.takeLoads('shop')], ['app delivered, dns local', []]);

  const clash = await sites.apply({ rules: { app, names: { ...dns, types: ['dns'], field: 'dns.text' } }, configs });
  t.regex(outputText(clash), /beside the site's local rules, router\.apply\.names\.file is also the file of dns/);
  t.is((await sites.apply({ configs })).code, 0);
  t.deepEqual([await sites.rulesOf('shop'), sites.takeLoads('shop')], ['app local, dns local', ['app one local']]);
  t.notRegex((await sites.quorate('routers')).stdout, /not serving/);
});

test('a disabled site stops its programs by the delivered rules, and starts them again', async (t) => {
  const shop = await startShop(t);
  const disable = (is: boolean) => shop.quorate('model', 'update', 'router', 'shop', '--set', `disabled=${is}`);
  await disable(true);
  await shop.until('the stop', () => shop.file('app.loaded') === 'none\n' && shop.file('dns.loaded') === 'none\n');
  await disable(false);
  await shop.until('the start', () => shop.file('app.loaded') === 'one' && shop.file('dns.loaded') === 'two');
  t.pass();
});

test('rules wait for the window, and with --now they bring their programs forward', async (t) => {
  const window = closedWindow();
  const shop = await startShop(t, { rules: { app, dns }, configs, window });
  await shop.passes({
    rules: { app: { ...app, ...rendering('night') }, dns },
    configs: { ...configs, dns: 'night' },
    window,
  });
  t.is((await shop.viewOf('shop'))?.applied?.window?.waiting?.length, 2);
  await shop.passes(
    { rules: { app: { ...app, ...rendering('now') }, dns }, configs: { ...configs, dns: 'night' }, window },
    '--now',
  );
  t.deepEqual(shop.loads(), ['app one now']);
});

test('a new site whose program needs the file of another is not healthy, and starts when that file arrives', async (t) => {
  const sites = await startRuledSites(t, ['shop']);
  const rules = { app: { ...app, check: 'cat certificate.conf' }, certificate: ruleOf('certificate'), dns };
  await sites.apply({ rules, configs });
  await sites.start('shop');
  const { applied } = await sites.until('the last attempt', async () => {
    const view = await sites.viewOf('shop');
    return view?.applied?.rejected[0]?.final && view;
  });
  t.deepEqual([applied?.health, sites.takeLoads('shop')], [undefined, ['dns two']]);
  t.regex((await sites.quorate('routers')).stdout, /\truns no config: app\n/);
  await sites.apply({ rules, configs: { ...configs, certificate: 'valid' } });
  await sites.until('the start', async () => (await sites.viewOf('shop'))?.applied?.health?.healthy);
  t.deepEqual(sites.takeLoads('shop'), ['certificate valid', 'app one']);
});

test('a return after a restart takes the files of a new rule back, and brings no removed config back', async (t) => {
  const fragile = { ...app, health: 'test ! -e log.conf || test ! -e later' };
  const shop = await startShop(t, { rules: { app: fragile, dns }, configs });
  for (const restarts of [false, true]) {
    rmSync(shop.at('shop', 'later'), { force: true });
    await shop.passes({ rules: { app: fragile, dns }, configs });
    await shop.passes({ rules: { app: fragile, log: ruleOf('log') }, configs: { app: 'one', log: 'three' } });
    await shop.until('the removal', () => shop.file('dns.loaded') === 'none\n');
    if (restarts) await shop.start('shop');
    shop.loads();
    writeFileSync(shop.at('shop', 'later'), '');
    await shop.until('the return', async () => (await shop.viewOf('shop'))?.applied?.rejected[0]?.reverted);
    t.deepEqual([shop.loads(), shop.file('log.conf')], [['log none'], undefined]);
  }
});

test('an agent that is killed by its new rules comes back with the earlier ones', async (t) => {
  const shop = await startShop(t);
  const killing = { ...dns, ...rendering('fatal'), reload: `${dns.reload}; ! grep -q fatal dns.conf || kill -9 $PPID` };
  await shop.passes({ rules: { app, dns: killing }, configs }, '--no-wait');
  const rejection = await shop.until('the rejection', async () => {
    if (!shop.agentOf('shop')?.isRunning()) await shop.launch('shop');
    return (await shop.viewOf('shop'))?.applied?.rejected.find(({ id }) => id === 'rules');
  });
  await shop.until('the earlier file', () => shop.file('dns.loaded') === 'two');
  t.regex(rejection.reason, /the router stopped 3 times/);
});

const variants = {
  plain: { text: '', change: {} },
  longer: { text: '', change: { timeout: '30s' } },
  template: { text: ' new', change: rendering('new') },
  moved: { text: '', change: { file: undefined, field: undefined, files: {} } },
  wrongHealth: { text: '', change: { health: 'false' }, isBad: true },
  harmful: { text: ' harm', change: rendering('harm'), isBad: true },
  typo: { text: ' typo', change: rendering('typo'), isBad: true },
} as const;
type Variant = keyof typeof variants;

test('after any change of rules, a site has the files of the rules that it reports, and unchanged rules are not touched', async (t) => {
  const names = ['app', 'dns'] as const;
  const rulesOf = (chosen: readonly Variant[]) =>
    Object.fromEntries(
      names.map((name, at) => {
        const variant = chosen[at] ?? 'plain';
        const files = variant === 'moved' && {
          files: { [onSite(`${name}.conf`)]: { field: 'text' }, [onSite(`${name}.extra`)]: { field: 'text' } },
        };
        return [name, ruleOf(name, { ...variants[variant].change, ...files })];
      }),
    );
  const shop = await startShop(t);
  let running: readonly Variant[] = ['plain', 'plain'];
  const seen = new Set<string>();
  let round = 0;
  const variant = fc.constantFrom(...(Object.keys(variants) as Variant[]));
  const property = fc.asyncProperty(fc.tuple(variant, variant), fc.nat(4), async (chosen, restart) => {
    if (restart === 0) await shop.start('shop');
    const isBad = chosen.some((each) => 'isBad' in variants[each]);
    const result = await shop.apply({ rules: `# ${++round}\n${textOfRules(rulesOf(chosen))}`, configs });
    const story = `${running} to ${chosen}: ${outputText(result)}`;
    t.is(result.code, isBad ? 1 : 0, story);
    const untouched = names.filter((_name, at) => chosen[at] === running[at]);
    if (isBad) await shop.passes({ rules: `# ${round}\n${textOfRules(rulesOf(running))}`, configs });
    else running = chosen;
    const hashes = Object.values(parseRules(Buffer.from(textOfRules(rulesOf(running))))).map(hashOfRule);
    t.deepEqual((await shop.viewOf('shop'))?.applied?.rules?.map(({ hash }) => hash).sort(), hashes.sort(), story);
    for (const [at, name] of names.entries()) {
      const own = running[at] ?? 'plain';
      const text = configs[name] + variants[own].text;
      t.deepEqual(
        [`${name}.conf`, `${name}.loaded`, `${name}.extra`].map(shop.file),
        [text, text, own === 'moved' ? text : undefined],
        story,
      );
    }
    t.deepEqual(
      shop.loads().filter((line) => untouched.some((name) => line.startsWith(name))),
      [],
      story,
    );
    for (const each of chosen) seen.add(each);
  });
  await fc.assert(property, { ...drawn(20), endOnFailure: true });
  t.true(seen.size >= Object.keys(variants).length - 1, [...seen].join());
});
