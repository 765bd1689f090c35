/** `quorate routers inspect`, with a real agent. */
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import ava from 'ava';
import { inspectionTimes } from '../../../messaging/wire/schemas/inspection.js';
import { subjectsOf } from '../../../messaging/wire/subjects.js';
import { hasKeygen } from '../../support/signers.js';
import { startSite } from './support/inspected-site.js';
import { outputText, ruleOf } from './support/ruled-sites.js';

const test = hasKeygen ? ava.serial : ava.skip;

test('an inspection shows the state, the commands and the files of each program, and no secret', async (t) => {
  const site = await startSite(t, { app: { health: 'test ! -e down || { echo no answer on port 1; exit 7; }' } });
  writeFileSync(site.at('shop', 'down'), '');
  writeFileSync(site.etc('app.conf'), 'port 2\npassword = second-word9\n');
  writeFileSync(site.etc('vpn.conf'), 'psk edited-by-hand\n');
  writeFileSync(site.etc('web.d/maintenance.conf'), 'return 503\n');
  rmSync(site.etc('web.d/a.conf'));
  symlinkSync(site.etc('token'), site.etc('web.d/a.conf'));
  await site.until('the report', async () => {
    const { applied } = (await site.viewOf('shop')) ?? {};
    return applied?.health?.healthy === false && applied.drift?.length === 3;
  });
  const [text, json] = [await site.inspect(), await site.inspect('--json')];
  for (const expected of [
    /^app .*drifted .*unhealthy\n/m,
    /Health +failing since \d.*no answer on port 1/,
    /Last health +\d.*exit code 7 after .*: no answer on port 1/,
    /Last render +\d.*exit code 0 after .*: rendering\n/,
    /Last check +\d.*exit code 0 after .*: psk \[hidden\]/,
    /-port 1\n.*\n? *\+port 2\n/,
    /vpn\.conf: changed; other users may not read it/,
    /a\.conf: it is a link to \S+token now/,
    /Foreign file +\S+maintenance\.conf, 11 B/,
    /Rules +web \(local \w{6}\), app/,
    /The end of its log\n.*the model has 0 entities phase=live index=.*and reloaded/s,
  ])
    t.regex(text, expected);
  for (const output of [text, json]) t.notRegex(output, /hunter2|word9|edited-by-hand|return 503/i);
  t.regex(site.agentOf('shop')?.logs() ?? '', /inspects the site/);

  // The output of the check quotes the former token, which no file has any more.
  writeFileSync(site.etc('token'), 'another-one-42\n');
  t.regex(await site.inspect(), /Last check .*: psk \[hidden\]/);
});

test('the output of a command shows no text of a private file that was deleted since', async (t) => {
  const folder = mkdtempSync('/tmp/quorate-secret-');
  t.teardown(() => rmSync(folder, { recursive: true }));
  writeFileSync(`${folder}/once`, 'Vt3batterystaple5\n', { mode: 0o600 });
  const site = await startSite(t, { app: { reload: `cat ${folder}/once` } });
  rmSync(`${folder}/once`);
  const text = await site.inspect();
  t.regex(text, /Last reload .*: \[hidden\]/);
  t.notRegex(text, /batterystaple/);
});

test('an agent answers while a command hangs, and at most once in its pause', async (t) => {
  const site = await startSite(t, {
    app: { reload: '! grep -q hang "$QUORATE_FILE" || { touch hangs; sleep 600; }', timeout: '10m' },
  });
  await site.cluster.api.request('model.update', {
    kind: 'config',
    id: 'app',
    patch: { spec: { data: { text: 'hang' } } },
  });
  await site.until('the command', () => site.read('shop', 'hangs') === '');
  t.regex(await site.inspect(), /Last reload +\d.*still running after/);

  const ask = () =>
    site.cluster.api.request('routers.inspect', { router: 'shop' }, { attemptMs: 20_000, timeoutMs: 20_000 });
  const ageOf = async () =>
    (await ask()).inspection?.programs[1]?.commands.find(({ command }) => command === 'reload')?.beganAgoMs ??
    Number.NaN;
  const [one, other] = [await ageOf(), await ageOf()];
  t.true(other - one >= inspectionTimes.pauseMs - 50, `${one}, ${other}`);
  site.agentOf('shop')?.kill('SIGKILL');
});

test('a router that cannot be asked shows its last report, and says so', async (t) => {
  const site = await startSite(t, { app: ruleOf('app') });
  await site.until('the report', async () => (await site.viewOf('shop'))?.applied?.programs?.length === 3);
  await site.agentOf('shop')?.stop();
  await site.until('the goodbye', async () => (await site.viewOf('shop'))?.online === false);
  const text = await site.inspect();
  t.regex(text, /^The router is offline\. This is its last report, of .* ago\./);
  t.regex(text, /^app .*healthy\n +Runs +app/m);

  await site.cluster.startRouter('plain');
  await site.until('the router', async () => (await site.viewOf('plain'))?.online);
  t.regex((await site.quorate('routers', 'inspect', 'plain')).stdout, /is not an agent/);
  t.regex(outputText(await site.quorate('routers', 'inspect', 'nobody')), /there is no router nobody/);
});

test('no other router can answer for a site that is silent', async (t) => {
  const site = await startSite(t);
  await site.until('the report', async () => (await site.viewOf('shop'))?.applied?.programs?.length === 3);
  const { connection, name } = site.cluster;
  const subjects = subjectsOf(name);
  const inspection = { programs: [], log: [{ agoMs: 0, level: 'info', text: 'from elsewhere' }] };
  let answers = 0;
  connection.subscribe(subjects.routerDirect('shop'), {
    callback(_error, message) {
      const { v, what, request } = message.json<{ v: number; what: string; request: number }>();
      if (what !== 'inspect') return;
      for (const router of ['shop', 'other'])
        connection.publish(
          subjects.routerRequest('other', 'alert'),
          JSON.stringify({ v, router, request, inspection }),
        );
      answers += 1;
    },
  });
  await connection.flush();
  site.agentOf('shop')?.pause();
  const text = await site.inspect().finally(() => site.agentOf('shop')?.resume());
  t.is(answers, 1);
  t.regex(text, /^The agent has not answered within 10 ?s\. This is its last report/);
  t.notRegex(text, /from elsewhere/);
  t.regex(await site.inspect(), /^shop has answered/);
});

test('an inspection travels only on subjects that other routers and operators may not read', async (t) => {
  const site = await startSite(t);
  await site.until('the report', async () => (await site.viewOf('shop'))?.applied?.programs?.length === 3);
  const { connection, name } = site.cluster;
  const subjects = subjectsOf(name);
  const used: string[] = [];
  connection.subscribe('>', {
    callback(_error, message) {
      if (/"inspect"|and reloaded/.test(message.string())) used.push(message.subject);
    },
  });
  await connection.flush();
  await site.inspect();
  await site.cluster.api.request('status.get', {}, { node: 'leader' });
  await connection.flush();
  // permissions.long.test.ts shows who may use each of these.
  t.deepEqual(used.slice(0, 2), [subjects.routerDirect('shop'), subjects.routerRequest('shop', 'alert')]);
  t.regex(used.slice(2).join(' '), /^quorate\.[^. ]+\.inbox\.operator\.\S+$/);
});

test('an edit and the log show no secret, wherever it came from', async (t) => {
  const site = await startSite(t);
  // The log names each entity, and this one has the text of a private file as its name.
  await site.cluster.api.request('model.create', { kind: 'configType', name: 'Xq7hunter2Zk9', spec: { schema: {} } });
  await site.until('the line', () => site.agentOf('shop')?.logs().includes('Xq7hunter2Zk9'));
  writeFileSync(site.etc('key'), 'Pm4correcthorse8\n', { mode: 0o600 });
  writeFileSync(site.etc('app.conf'), `include ${site.etc('key')}\n# was Pm4correcthorse8\npassword = 4711\n`);
  await site.until('the report', async () => (await site.viewOf('shop'))?.applied?.drift?.length === 1);
  const { inspection } = await site.cluster.api.request('routers.inspect', { router: 'shop' });
  const edit = inspection?.programs.flatMap(({ edits }) => edits.flatMap(({ lines }) => lines)).join('\n') ?? '';
  const log = inspection?.log.map(({ text }) => text).join('\n') ?? '';
  t.regex(edit, /^\+# was \[hidden\]\n\+password = (?!4711)/m);
  t.regex(log, /configType \[hidden\] created/);
});

test('a password in the output of a command reaches neither a reason nor an inspection', async (t) => {
  const health =
    'test ! -e down || { echo "cannot reach postgres://app:$(echo UrlPass)991@db/shop with Authorization: Bearer $(echo UrlPass)991"; exit 1; }';
  const site = await startSite(t, { app: { health } });
  writeFileSync(site.at('shop', 'down'), '');
  await site.until('the report', async () => (await site.viewOf('shop'))?.applied?.health?.healthy === false);
  for (const text of [await site.inspect(), (await site.quorate('routers')).stdout]) {
    t.regex(text, /cannot reach postgres:..\[hidden\]@db/);
    t.notRegex(text, /UrlPass991/);
  }
});

test('while a health check hangs, no program of the site is called healthy', async (t) => {
  const site = await startSite(t, { app: { health: 'test ! -e hang || sleep 600', timeout: '10m' } });
  await site.until('the report', async () => /\thealthy/.test((await site.quorate('routers')).stdout));
  writeFileSync(site.at('shop', 'hang'), '');
  await site.until('the report', async () => (await site.viewOf('shop'))?.applied?.heldUp?.length === 3);
  t.regex((await site.quorate('routers')).stdout, /\toverdue: the check of web, app, vpn/);
  const text = await site.inspect();
  t.regex(text, /^app .*overdue\n.*\n +Health +unknown/m);
  t.notRegex(text, /● healthy|passing/);
  site.agentOf('shop')?.kill('SIGKILL');
});

test('a retry counts all edits, and no undo is advised for a change that the site has run', async (t) => {
  const site = await startSite(t, { web: { check: '! test -e broken', checkPaths: 'copies' } });
  const files = Object.fromEntries([1, 2, 3, 4, 5, 6].map((each) => [`${each}.conf`, 'listen 80\n']));
  await site.cluster.api.request('model.update', { kind: 'config', id: 'web', patch: { spec: { data: { files } } } });
  await site.until(
    'the files',
    () =>
      site
        .agentOf('shop')
        ?.logs()
        .match(/and reloaded/g)?.length === 4,
  );
  for (const name of Object.keys(files)) writeFileSync(site.etc(`web.d/${name}`), 'by hand\n');
  writeFileSync(site.at('shop', 'broken'), '');
  await site.until('the report', async () => (await site.viewOf('shop'))?.applied?.driftCount === 6);
  const retried = outputText(await site.quorate('routers', 'retry', 'shop'));
  t.regex(retried, /4\.conf and 2 more files;.*rejected the change again.*routers inspect shop/s);
  t.like((await site.viewOf('shop'))?.applied?.rejected, [{ id: 'web', ranBefore: true }]);
  const status = outputText(await site.quorate('status'));
  t.regex(status, /rejects config web.*routers inspect shop/s);
  t.regex(status, /and 2 more files/);
  t.notRegex(status, /undo/);
});

test('a retry that repairs an edit also waits for the reload of an unhealthy program', async (t) => {
  const reload = 'test ! -e down || { until test -e go; do sleep 0.05; done; rm down; }';
  const site = await startSite(t, { app: { reload, health: 'test ! -e down' } });
  const reportOfShop = async () => (await site.viewOf('shop'))?.applied;
  const attempt = async () => {
    rmSync(site.at('shop', 'go'), { force: true });
    writeFileSync(site.at('shop', 'down'), '');
    writeFileSync(site.etc('web.d/a.conf'), 'by hand\n');
    await site.until('the report', async () => {
      const applied = await reportOfShop();
      return applied?.drift && applied.health?.healthy === false;
    });
    const waited = outputText(await site.quorate('routers', 'retry', 'shop', '--wait-timeout', '3s'));
    const isRepaired = (await reportOfShop())?.drift === undefined;
    writeFileSync(site.at('shop', 'go'), '');
    await site.until('the recovery', async () => {
      const applied = await reportOfShop();
      return applied?.health?.healthy && applied.drift === undefined;
    });
    return isRepaired && waited;
  };
  // The programs take turns, so the reload may also come first.
  const waited = await site.until('a repair before the reload', attempt);
  t.regex(String(waited), /no reload was reported within 3 ?s/);
});

test('a program that rejects the disabling of its router is not called down', async (t) => {
  const site = await startSite(t, { app: { reload: 'test ! -e stuck' } });
  writeFileSync(site.at('shop', 'stuck'), '');
  await site.cluster.api.request('model.update', { kind: 'router', id: 'shop', patch: { spec: { disabled: true } } });
  await site.until('the report', async () => {
    const { applied } = (await site.viewOf('shop')) ?? {};
    return applied?.rejectedCount && applied.idle?.some(({ health }) => health?.healthy === false);
  });
  t.regex(await site.inspect(), /^app .*rejected .*unknown\n/m);
});
