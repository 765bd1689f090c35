/** The contents of contexts, the support bundle and the manual page, none of which may hold a secret. */

import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { gunzipSync } from 'node:zlib';
import test from 'ava';
import { writePlan } from '../../../console/auth/folder/plan-file.js';
import { commands, root } from '../../../console/cli/commands/index.js';
import { withContext } from '../../../console/cli/config/target.js';
import { renderMan } from '../../../console/cli/description/man.js';
import { firstPlan } from '../../../console/deploy/plan/plan.js';
import { parseYaml } from '../../../console/formats/yaml/typed-yaml.js';
import { withoutSecrets } from '../../../console/inspect/support-bundle.js';
import { chooseContext, readContexts } from '../../../console/session/contexts.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { callQuorate, quorateWith } from '../../support/cli.js';
import { startNatsServer } from '../../support/nats.js';
import { makeStore } from '../../support/secured.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';

const nowhere = 'nats://127.0.0.1:1';

function home() {
  const directory = temporaryDirectory('contexts');
  const file = path.join(directory, 'quorate', 'contexts.yaml');
  const run = quorateWith([], { env: { XDG_CONFIG_HOME: directory }, cwd: directory });
  return { directory, file, run };
}

test.serial(
  'a context can be added, used, listed and removed, and only the owner can read the contexts file',
  async (t) => {
    const { file, run } = home();
    const added = await run(
      'context',
      'add',
      'prod',
      '--nats',
      `${nowhere},nats://127.0.0.1:2`,
      '--cluster',
      'prod',
      '--creds-file',
      'a.creds',
    );
    t.is(added.code, 0, added.stderr);
    t.is(statSync(file).mode & 0o777, 0o600);
    t.is((await run('context', 'add', 'prod', '--cluster', 'x')).code, 2);
    t.is((await run('context', 'add', 'test', '--cluster', 'test', '--nats', nowhere)).code, 0);
    const contexts = readContexts(file);
    t.is(contexts.current, 'prod', 'the first is in use at once');
    t.true(path.isAbsolute(String(contexts.byName['prod']?.credsFile)));
    t.is((await run('context', 'use', 'test')).code, 0);
    const { stdout } = await run('context', 'list', '--json');
    t.is((JSON.parse(stdout) as { current: string }).current, 'test');
    t.is((await run('context', 'remove', 'test')).code, 0);
    t.is(readContexts(file).current, null);
    const unknown = await run('status', '--context', 'prd');
    t.is(unknown.code, 2);
    t.regex(unknown.stderr, /Did you mean "prod"/);
  },
);

test.serial(
  'a flag overrides --context, which overrides the config file, which overrides the current context',
  async (t) => {
    const { directory, run } = home();
    await run('context', 'add', 'one', '--nats', 'nats://127.0.0.1:3', '--cluster', 'one');
    await run('context', 'add', 'two', '--nats', 'nats://127.0.0.1:5', '--cluster', 'two');
    const asked = async (...args: readonly string[]) =>
      (await run('status', '--timeout', '200ms', ...args)).stderr.match(/127\.0\.0\.1:\d/)?.[0];
    t.is(await asked(), '127.0.0.1:3');
    t.is(await asked('--context', 'two'), '127.0.0.1:5');
    t.is(await asked('--context', 'two', '--nats', 'nats://127.0.0.1:7'), '127.0.0.1:7');
    writeFileSync(path.join(directory, 'quorate.yaml'), 'nats: nats://127.0.0.1:9\n');
    t.is(await asked(), '127.0.0.1:9');
    t.regex((await run('context', 'use', 'two')).stderr, /quorate\.yaml takes precedence .* --context two/);
    t.is(await asked('--context', 'one'), '127.0.0.1:3');
  },
);

test.serial('a change is not sent while a config file and the context in use name different clusters', async (t) => {
  const { directory, run } = home();
  await run('context', 'add', 'prod', '--nats', 'nats://127.0.0.1:3', '--cluster', 'prod');
  const create = async (...args: readonly string[]) =>
    (await run('model', 'create', 'service', '--name', 'web', '--timeout', '200ms', ...args)).stderr;
  const config = path.join(directory, 'quorate.yaml');
  writeFileSync(config, 'cluster: staging\nnats: nats://127.0.0.1:5\n');
  t.regex(await create(), /\.\/quorate\.yaml and the context in use, prod, name different clusters/);
  t.regex(await create(), /--context prod for cluster prod at .*:3, or --cluster staging for cluster staging at .*:5/);
  t.regex(await create('--context', 'prod'), /127\.0\.0\.1:3/);
  t.regex(await create('--cluster', 'staging'), /127\.0\.0\.1:5/);
  t.regex(await create('--config', 'quorate.yaml'), /127\.0\.0\.1:5/, 'the file was named');
  writeFileSync(config, 'cluster: prod\nnats: nats://127.0.0.1:3\n');
  t.regex(await create(), /cannot be reached|127\.0\.0\.1:3/, 'both say the same');
  writeFileSync(config, 'console: { theme: light }\n');
  t.regex(await create(), /127\.0\.0\.1:3/, 'a file that says nothing of the connection leaves the context in use');
  const targetWith = async (args: readonly string[], env = {}) =>
    (await callQuorate(['status', '--nats', nats.url, ...args], { env: { XDG_CONFIG_HOME: directory, ...env } }))
      .stdout;
  const nats = await startNatsServer();
  t.regex(await targetWith([]), /cluster prod/);
  t.regex(await targetWith(['--config', config]), /cluster default/, 'a named file sets the context aside');
  t.regex(await targetWith([], { QUORATE_CONFIG: config }), /cluster default/);
  t.regex(await targetWith(['--config', config, '--context', 'prod']), /cluster prod/);
});

test('the connection of a config file and that of a context are never mixed', (t) => {
  const file = {
    path: 'quorate.yaml',
    title: './quorate.yaml',
    context: null,
    get: (key: string) => `${key} of the file`,
    where: (key: string) => key,
  };
  const both = withContext(file, 'prod', { nats: [nowhere] }, 'contexts.yaml');
  t.deepEqual(both.get('nats'), [nowhere]);
  t.is(both.get('credsFile'), undefined, 'credentials for another cluster');
  t.is(both.get('console.theme'), 'console.theme of the file');
  t.is(chooseContext(undefined, 'nowhere.yaml'), null);
});

test('a contexts file with invalid YAML or another structure is refused', (t) => {
  const { directory, file } = home();
  mkdirSync(path.join(directory, 'quorate'));
  for (const content of ['contexts: { a: b }', 'contexts: [']) {
    writeFileSync(file, content);
    t.throws(() => readContexts(file), { instanceOf: QuorateError, message: /cannot be read/ }, content);
  }
});

test('text that looks like a credential is redacted', (t) => {
  const seed = 'SUAIBDPBAUTWCWBKIO6XHQNINK5FWJW4OHLXC3HQ2KFE4PEJUA44CNHTC4';
  const text = `nats://ann:s3cret@host token=s3cret {"password":"s3cret"} ${seed} eyJ0eXAi.eyJqdGki.c2lnbg`;
  const clean = withoutSecrets(text);
  t.notRegex(clean, /s3cret|SUAI|eyJ/);
  t.regex(clean, /\/\/\*\*\*@host/);
  for (const secret of [
    'quorate-enrol-1.eyJjbHVzdGVyIjoicHJvZCJ9',
    '-----BEGIN EC PRIVATE KEY-----\nMHcCAQEE\n-----END EC PRIVATE KEY-----',
    'authorization: Bearer s3cret',
    `password = 's3 cret'`,
    'password="s3cret',
    String.raw`{"password":"s3\"cret"}`,
  ])
    t.notRegex(withoutSecrets(`before ${secret} after`), /cret|eyJ|MHc/, secret);
});

test('JSON stays valid when its secrets are taken out, also where a log quotes JSON', (t) => {
  const logged = { message: 'refused {"token":"s3cret"}, password=s3cret', password: 's3cret', token: null, count: 3 };
  t.deepEqual(JSON.parse(withoutSecrets(JSON.stringify(logged))), {
    message: 'refused {"token":"***"}, password=***',
    password: '***',
    token: null,
    count: 3,
  });
});

test.serial(
  'a support bundle is written without a reachable cluster, lists the missing parts, and contains no secret',
  async (t) => {
    const { directory, run } = home();
    const log = path.join(directory, 'ctrl1.log');
    writeFileSync(log, 'connected to nats://ann:s3cret@host\n');
    const finished = await callQuorate(
      [
        'support-bundle',
        '--nats',
        nowhere,
        '--user',
        'ann',
        '--timeout',
        '200ms',
        '--log',
        log,
        '-o',
        'b.tar.gz',
        '--json',
      ],
      { env: { XDG_CONFIG_HOME: directory, QUORATE_PASSWORD: 's3cret' }, cwd: directory },
    );
    t.is(finished.code, 0, finished.stderr);
    const made = JSON.parse(finished.stdout) as { missing: { name: string }[]; path: string };
    t.deepEqual(
      made.missing.map(({ name }) => name),
      ['nats'],
    );
    t.is(statSync(made.path).mode & 0o777, 0o600);
    const listing = spawnSync('tar', ['-tvzf', made.path], { encoding: 'utf8' });
    t.like(listing, { status: 0, stderr: '' });
    t.regex(listing.stdout, /^(-rw------- .* quorate-support\/\S+\n)+$/);
    const text = execFileSync('tar', ['-xOzf', made.path], { encoding: 'utf8' });
    t.notRegex(text, /s3cret/);
    t.regex(text, /connected to/);
    const configuration = execFileSync('tar', ['-xOzf', made.path, 'quorate-support/configuration.json']).toString();
    t.like(JSON.parse(configuration), { password: '***', token: null });
    t.is(
      (await run('support-bundle', '--nats', nowhere, '--timeout', '200ms', '-o', 'b.tar.gz')).code,
      2,
      'never written over',
    );
  },
);

test('the manual page names every command and its options', (t) => {
  const page = renderMan(root, commands);
  for (const command of commands) {
    if (command.execute === undefined) continue;
    t.true(page.includes(`.SS quorate ${command.path.join(' ').replaceAll('-', '\\-')}`), command.path.join(' '));
  }
  t.false(page.split('\n').some((line) => line.startsWith("'")));
});

const withGroff = spawnSync('groff', ['--version']).status === 0 ? test : test.skip;

withGroff('groff renders the manual page without warnings or hyphenation', (t) => {
  const input = renderMan(root, commands);
  const { stdout, stderr } = spawnSync('groff', ['-man', '-Tutf8', '-rLL=60n', '-ww', '-P-cbou'], {
    input,
    encoding: 'utf8',
  });
  t.is(stderr, '');
  t.regex(stdout, /QUORATE_READ_ONLY/);
  t.notRegex(stdout, /\u2010$/m);
});

test.serial('no secret stays in a log that is cut inside it, is saved as UTF-16, or is compressed', async (t) => {
  const { directory, run } = home();
  const [log, output] = [path.join(directory, 'long.log'), path.join(directory, 'bundle.tar.gz')];
  writeFileSync(log, `quorate-enrol-2.${'s3cret'.repeat(20)}\n${'a line\n'.repeat(1_198_360)}`);
  writeFileSync(`${log}.16`, '\ufeffquorate-enrol-2.s3cret', 'utf16le');
  writeFileSync(`${log}.gz`, 's3cret');
  const logs = [log, `${log}.16`, `${log}.gz`].flatMap((each) => ['--log', each]);
  t.regex((await run('support-bundle', '--nats', nowhere, ...logs, '-o', output)).stderr, /is compressed/);
  const packed = gunzipSync(readFileSync(output)).toString().replaceAll('\0', '');
  t.deepEqual([packed.includes('s3cret'), packed.includes('a line')], [false, true]);
});

test.serial('an unknown key makes only its own context unusable, and outlasts every rewrite', async (t) => {
  const { directory, file, run } = home();
  mkdirSync(path.join(directory, 'quorate'));
  const newer = { cluster: 'a', proxy: { port: 8080, tls: true }, password: 'secret' };
  writeFileSync(file, JSON.stringify({ version: 2, current: 'a', contexts: { a: newer } }));
  t.regex((await run('status')).stderr, /context a in .*proxy/s);
  t.regex((await run('context', 'use', 'a')).stderr, /cannot use the context a: it has/);
  t.notRegex((await run('context', 'list', '--json')).stdout, /secret/);
  for (const command of [`add b --cluster b --nats ${nowhere}`, 'mark a --label A', 'use b'])
    t.like(await run('context', ...command.split(' ')), { code: 0 });
  t.regex((await run('status')).stderr, /nats-unreachable/);
  await run('context', 'remove', 'b');
  t.deepEqual(parseYaml(readFileSync(file, 'utf8')), {
    version: 2,
    current: null,
    contexts: { a: { ...newer, label: 'A' } },
  });
  await run('context', 'add', 'a', '--replace', '--cluster', 'a', '--nats', nowhere);
  t.is(readContexts(file).byName['a']?.problem, undefined);
});

test('a plan keeps the keys of a newer version', async (t) => {
  const store = await makeStore('a', []);
  const plan = firstPlan(['127.0.0.1', '127.0.0.2', '127.0.0.3']);
  writePlan(store, { ...plan, restoreOn: 'ctrl1' });
  const file = path.join(store.directory, 'plan.json');
  const stored = { ...JSON.parse(readFileSync(file, 'utf8')), region: { name: 'eu' } };
  stored.hosts[1].rack = 7;
  writeFileSync(file, JSON.stringify(stored));
  writePlan(store, { ...plan, hosts: plan.hosts.slice(1) });
  const { restoreOn: _known, ...kept } = stored;
  t.deepEqual(JSON.parse(readFileSync(file, 'utf8')), { ...kept, hosts: stored.hosts.slice(1) });
});
