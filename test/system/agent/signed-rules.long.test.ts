/** Who can give rules to a site, and how they are rolled out. With real agents and real keys of OpenSSH. */
import { writeFileSync } from 'node:fs';
import ava from 'ava';
import { readRulesRecord, withRunning, writeRulesRecord } from '../../../console/agent/delivered/rules-record.js';
import { signedRulesIn } from '../../../console/agent/rules/rules-config.js';
import { noBlocks } from '../../../messaging/contents/read.js';
import { rulesType } from '../../../messaging/wire/kinds/config.js';
import { runQuorate } from '../../support/process.js';
import { hasKeygen, newSigner } from '../../support/signers.js';
import { onSite, outputText, rendering, ruleOf, startRuledSites, textOfRules } from './support/ruled-sites.js';

const test = hasKeygen ? ava.serial : ava.skip;
const configs = { app: 'one' };
const [app, dns] = [ruleOf('app'), ruleOf('dns')];
const intruding = textOfRules({ app: { ...app, ...rendering('intruder'), check: 'touch intruded' } });
const shops = ['shop-1', 'shop-2', 'shop-3', 'shop-4'];

test('no writer without a signer’s key gets a command run, also past the checks of the commands', async (t) => {
  const sites = await startRuledSites(t, ['shop']);
  await sites.start('shop');
  t.is((await sites.apply({ rules: { app }, configs })).code, 0);
  const { sign } = sites.signer;
  for (const [rules, signature, reason] of [
    [intruding, '', /the rules have no signature/],
    [intruding, 'signed, really', /not one of OpenSSH/],
    [intruding, sign(textOfRules({ app })), /the signature does not fit the rules/],
    [intruding, sign(intruding, 'git'), /the signature does not fit the rules.*namespace/],
    [intruding, newSigner().sign(intruding), /signed with SHA256:\S+, which the site's signers do not allow/],
    // The parser never sees unsigned bytes.
    ['router: [', newSigner().sign('router: ['), /the site's signers do not allow/],
  ] as const) {
    const patch = { spec: { data: { rules, signature } } };
    const { entity } = await sites.cluster.api.request('model.update', { kind: 'config', id: 'rules', patch });
    const rejection = await sites.until('the rejection', async () =>
      (await sites.viewOf('shop'))?.applied?.rejected.find(({ version }) => version === entity.version),
    );
    t.regex(rejection.reason, reason);
  }
  await sites.start('shop');
  t.deepEqual([sites.read('shop', 'intruded'), sites.takeLoads('shop')], [undefined, ['app one']]);
  t.is(await sites.rulesOf('shop'), 'app delivered');
});

test('no rule may name the agent’s config, signers or data, also through a link', async (t) => {
  const sites = await startRuledSites(t, ['shop']);
  await sites.start('shop');
  for (const own of [
    { file: onSite('signers') },
    { file: sites.at('shop', 'quorate.yaml') },
    { file: onSite('data/quorate-rules.json') },
    { file: undefined, folder: onSite('') },
  ])
    t.regex(
      outputText(await sites.apply({ rules: { app: { ...app, ...own } }, configs })),
      /belongs to the agent itself/,
    );
  t.is(sites.read('shop', 'signers'), sites.signer.line());

  const router = { id: 'shop', dataDir: 'data', ruleSigners: 'signers', apply: { app: { ...app, file: 'signers' } } };
  writeFileSync(
    sites.at('shop', 'local.yaml'),
    JSON.stringify({ cluster: 'any', nats: sites.cluster.natsUrl, router }),
  );
  const local = await runQuorate(['router', '--config', 'local.yaml'], { cwd: sites.at('shop', '') });
  t.is(local.code, 2);
  t.regex(outputText(local), /router\.apply\.app\.file: .*signers.* belongs to the agent itself/);
});

test('a start verifies the rules as of their acceptance, without a controller, and against the present signers', async (t) => {
  const sites = await startRuledSites(t, ['shop']);
  const authority = newSigner();
  const signers = authority.line('cert-authority');
  sites.signer.certify(authority, '-1h:+1h');
  await sites.start('shop', { signers });
  t.is((await sites.apply({ rules: { app }, configs })).code, 0);

  // An expired certificate is refused, unless the site has accepted the rules while it was valid.
  const data = sites.at('shop', 'data');
  sites.signer.certify(authority, '-3h:-1h');
  const expired = await sites.apply({ rules: { app: { ...app, timeout: '20s' } }, configs });
  t.regex(outputText(expired), /whose validity has ended/);
  await sites.agentOf('shop')?.stop();
  const { entity } = await sites.cluster.api.request('model.get', { kind: 'config', id: 'rules' });
  const signed = signedRulesIn(entity.spec['data'], noBlocks);
  await writeRulesRecord(data, withRunning(readRulesRecord(data), signed, Date.now() - 2 * 3_600_000));
  await sites.start('shop', { signers });
  await sites.until('the rules', async () => (await sites.viewOf('shop'))?.applied?.rejectedCount === 0);

  await sites.agentOf('shop')?.stop();
  const controller = await sites.cluster.leader();
  await sites.cluster.kill(controller);
  writeFileSync(sites.at('shop', 'app.conf'), 'edited');
  await sites.launch('shop');
  await sites.until('the program', () => sites.read('shop', 'app.conf') === 'one');
  await sites.cluster.restart(controller);

  await sites.start('shop', { signers: newSigner().line(), local: { app: { ...app, ...rendering('local') } } });
  await sites.until('the local rule', () => sites.read('shop', 'app.loaded') === 'one local');
  t.is(await sites.rulesOf('shop'), 'app local');
  await sites.until('the rejection', async () =>
    /signers do not allow/.test((await sites.viewOf('shop'))?.applied?.rejected[0]?.reason ?? ''),
  );
});

test('a site without signers rejects rules, and a rollout to it is refused before any site changes', async (t) => {
  const sites = await startRuledSites(t, shops.slice(0, 2));
  await sites.start('shop-1', { local: { app } });
  await sites.start('shop-2', { local: { app }, signers: null });
  t.is((await sites.apply({ configs })).code, 0);
  t.deepEqual((await sites.viewOf('shop-2'))?.applied?.configTypes, ['app']);
  const commit = { rules: { app: { ...app, ...rendering('new') } }, configs };
  const refused = await sites.apply(commit);
  t.regex(outputText(refused), /shop-2 will not run delivered rules.*--rule-signers/);
  t.deepEqual([refused.code, sites.read('shop-1', 'app.conf')], [1, 'one']);

  t.is((await sites.apply({ ...commit, routers: { rules: 'shop=shop-1' } })).code, 0);
  t.regex(
    outputText(await sites.quorate('routers')),
    /The rule app differs: delivered \w{6} on shop-1; local \w{6} on shop-2/,
  );
  const forced = await sites.quorate('model', 'update', 'router', 'shop-2', '--set', 'configs=app,rules');
  t.regex(outputText(forced), /shop-2.*runs no delivered rules, because it has no `router.ruleSigners`/);
  t.deepEqual([forced.code, sites.read('shop-2', 'app.conf')], [1, 'one']);
});

test('apply and diff refuse rules that every site would reject, and need no site for that', async (t) => {
  const sites = await startRuledSites(t, ['shop']);
  const good = textOfRules({ app });
  for (const [commit, message] of [
    [
      { rules: { app: { ...app, relaod: 'true' } } },
      /rules:\d+: router\.apply\.app\.relaod is not a known key\. Did you mean "?reload/,
    ],
    [{ rules: { app: { ...app, file: 'app.conf' } } }, /router\.apply\.app\.file is not an absolute path/],
    [
      { rules: `${good}  ruleSigners: /tmp/mine\n` },
      /router\.ruleSigners" in delivered rules, which have only `router\.apply`/,
    ],
    [{ rules: { [rulesType]: app } }, /already belongs to the agent itself/],
    [
      { rules: `${good}# edited\n`, signature: sites.signer.sign(good) },
      /the signature does not fit the rules.*Sign them again/,
    ],
    [{ rules: good.replaceAll('\n', '\r\n'), signature: sites.signer.sign(good) }, /other line endings.*gitattributes/],
    [
      { rules: good, signature: sites.signer.sign(good.replaceAll('\n', '\r\n')) },
      /endings of Windows.*without a pipe/,
    ],
  ] as const)
    for (const [result, code] of [
      [await sites.apply(commit, '--dry-run'), 1],
      [await sites.apply(commit), 1],
      [await sites.diff(commit), 2],
    ] as const) {
      t.regex(outputText(result), message);
      t.is(result.code, code);
    }
  t.deepEqual((await sites.cluster.api.request('model.list', { kind: 'config' })).entities, []);

  // Windows saves the rules with a mark and its line endings, and they are large enough to be stored by reference.
  const saved = `\uFEFF${good}${'# remark\n'.repeat(1_500)}`.replaceAll('\n', '\r\n');
  const commit = { rules: saved, signature: sites.signer.sign(saved).replaceAll('\n', '\r\n'), configs };
  await sites.start('shop');
  t.is((await sites.apply(commit)).code, 0);
  t.is((await sites.diff(commit)).code, 0);
  t.is(sites.read('shop', 'app.loaded'), 'one');
  const preview = await runQuorate(['router', '--dry-run'], { cwd: sites.at('shop', '') });
  t.regex(outputText(preview), /app: \S+app\.conf is unchanged/);
});

test('a stage gives its routers the new rules before the data of their own configs', async (t) => {
  const sites = await startRuledSites(t, shops.slice(0, 2));
  await Promise.all(shops.slice(0, 2).map((id) => sites.start(id)));
  for (const word of ['one', 'two']) {
    const rules = { app: { ...app, health: `grep -q ${word} app.loaded` } };
    const result = await sites.apply({ rules, configs: { app: word }, routers: { app: 'shop=shop-1' } });
    t.is(result.code, 0, outputText(result));
  }
  t.regex(sites.agentOf('shop-1')?.logs() ?? '', /config app created.*config rules updated.*config app updated/s);
  t.deepEqual([...new Set(sites.takeLoads('shop-1'))], ['app one', 'app two']);
});

test('each changed rule gets a canary, and the leader counts on the rules of a change too', async (t) => {
  const all = [...shops, 'shop-5'];
  const sites = await startRuledSites(t, all);
  await Promise.all(all.map((id) => sites.start(id)));
  const routers = { app: 'shop!=shop-3,shop!=shop-4,shop!=shop-5', dns: 'shop!=shop-1,shop!=shop-2' };
  const both = { configs: { app: 'one', dns: 'two' }, routers };
  t.is(
    (await sites.apply({ rules: { app, dns: { ...dns, health: undefined } }, ...both }, '--stages', 'none')).code,
    0,
  );
  t.is((await sites.quorate('rollout', 'policy', 'set', '--stages', '1,100%', '--bake', '1s')).code, 0);

  // The rule gains the check that its new data needs.
  const checked = await sites.apply({ rules: { app, dns }, configs: { app: 'one', dns: 'three' }, routers });
  t.is(checked.code, 0, outputText(checked));
  for (const id of all) sites.takeLoads(id);
  const rules = { app: { ...app, ...rendering('new') }, dns: { ...dns, ...rendering('harm') } };
  const harmful = await sites.apply({ rules, configs: { app: 'one', dns: 'three' }, routers });
  t.is(harmful.code, 1);
  t.is(all.filter((id) => sites.takeLoads(id).includes('dns three harm')).length, 1, outputText(harmful));
});

for (const policy of [false, true])
  test(`rules are rolled out like any config, ${policy ? 'under a policy' : 'by the default stages'}`, async (t) => {
    const sites = await startRuledSites(t, shops);
    await Promise.all(shops.map((id) => sites.start(id)));
    if (policy) t.is((await sites.quorate('rollout', 'policy', 'set', '--stages', '1,100%', '--bake', '1s')).code, 0);
    const loads = () => shops.flatMap((id) => sites.takeLoads(id).map((line) => `${id} ${line}`));
    const run = async (commit: Parameters<typeof sites.apply>[0], code: number, says = /./) => {
      const result = await sites.apply(commit);
      t.is(result.code, code, outputText(result));
      t.regex(outputText(result), says);
    };

    await run({ rules: { app }, configs }, 0, /stage 1 of [23]: shop-1 /);
    t.deepEqual(
      loads(),
      shops.map((id) => `${id} app one`),
    );

    // Rules that change no running program go in their planned stages.
    for (const rules of [{ app, idle: ruleOf('idle') }, `# A remark\n${textOfRules({ app })}`]) {
      const result = await sites.apply({ rules, configs });
      t.notRegex(outputText(result), /check that a rule reads it/);
      t.deepEqual([result.code, /adding shop/.test(outputText(result)), loads()], [0, false, []], outputText(result));
    }

    // One commit brings a rule, its type and its config. Only two shops have that config, and one of them is the canary.
    const routers = { dns: 'shop!=shop-1,shop!=shop-2' };
    await run({ rules: { app, dns }, configs: { ...configs, dns: 'harm' }, routers }, 1, /undone/);
    await sites.until('the undo', async () => (await sites.rulesOf('shop-3')) === 'app delivered');
    t.deepEqual([...new Set(loads())], ['shop-3 dns harm', 'shop-3 dns none']);
    t.is(sites.read('shop-3', 'dns.conf'), undefined);
    const both = { configs: { ...configs, dns: 'two' }, routers };
    await run({ rules: { app, dns }, ...both }, 0);
    t.deepEqual(loads(), ['shop-3 dns two', 'shop-4 dns two']);

    await run(
      { rules: { app, dns: { ...dns, ...rendering('harm') } }, ...both },
      1,
      /shop-3.*undone; 3 routers never had/,
    );
    t.deepEqual([...new Set(loads())], ['shop-3 dns two harm', 'shop-3 dns two']);
    await run(
      { rules: { app, dns: { ...dns, health: undefined } }, ...both },
      1,
      /the rule for dns .* has no `health`/,
    );

    // Where the program is ill on every site, only a rule that cures it gets past the canaries.
    const moved = { ...dns, health: 'test ! -e moved', probation: '0s' };
    const quick = { ...app, probation: '0s' };
    await run({ rules: { app: quick, dns: moved }, ...both }, 0);
    await Promise.all(['shop-3', 'shop-4'].map((id) => sites.start(id)));
    for (const id of shops) writeFileSync(sites.at(id, 'moved'), '');
    for (const id of ['shop-3', 'shop-4'])
      await sites.until('the illness', async () => (await sites.viewOf(id))?.applied?.health?.healthy === false);
    const useless = await sites.apply(
      { rules: { app: quick, dns: { ...moved, timeout: '9s' } }, ...both },
      '--wait-timeout',
      '6s',
    );
    t.is(useless.code, 1, outputText(useless));
    t.regex(outputText(useless), /undone; 2 routers never had/);
    // A healthy program does not vouch for the rule of another.
    const beside = { app: { ...quick, timeout: '8s' }, dns: { ...moved, timeout: '8s' } };
    const unproven = await sites.apply({ rules: beside, ...both }, '--wait-timeout', '6s');
    t.regex(outputText(unproven), /undone; \d routers? never had/);
    await run({ rules: { app, dns }, ...both }, 0);
    t.notRegex((await sites.quorate('routers')).stdout, /unhealthy|differs/);
  });
