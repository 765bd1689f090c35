/** What an operator sees of a site's edits by hand, and what an undo brings back. A real agent and a real controller. */
import * as fs from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { callQuorate, productDefaults } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { startQuorate } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

const timeoutMs = 120_000;
const cluster = await startCluster({ controllers: 1 });
const cwd = temporaryDirectory('shop');
const at = (name: string): string => path.join(cwd, name);
const quorate = async (line: string) => {
  const words = [...line.split(' '), '--nats', cluster.natsUrl, '--cluster', cluster.name];
  const { code, stdout, stderr } = await callQuorate(words, { cwd, env: productDefaults, timeoutMs });
  return { code, said: (stdout + stderr).replaceAll(/\s+/g, ' ') };
};
const until = (what: string, look: () => unknown) => eventually(look, { what, timeoutMs });
const listing = () => fs.readdirSync(at('conf.d')).join();

function describe(files: Readonly<Record<string, string>>, dns = 'one', configs = ['web', 'dns']): void {
  const entities = [
    ...['web.v1', 'dns.v1'].map((name) => ({ kind: 'configType', name, spec: { schema: {} } })),
    { kind: 'config', name: 'web', spec: { type: 'web.v1', data: { files } } },
    { kind: 'config', name: 'dns', spec: { type: 'dns.v1', data: { text: dns } } },
    { kind: 'router', name: 'shop', spec: { configs } },
  ];
  fs.writeFileSync(at('fleet.json'), JSON.stringify(entities));
}

/** Returns the command that undoes the change, once its probation has ended. */
async function change(...given: Parameters<typeof describe>): Promise<string> {
  describe(...given);
  const { code, said } = await quorate('apply -f fleet.json');
  if (code !== 0) throw new Error(said);
  await until('the end of the probation', () => !listing().includes('~'));
  return `${/model undo \S+@\d+/.exec(said)} --yes`;
}

const common = { reload: 'true', health: 'true', healthDelay: '0s', healthInterval: '100ms', probation: '0s' };
const apply = {
  'web.v1': { folder: 'conf.d', field: 'files', ...common },
  'dns.v1': { file: 'dns.conf', field: 'text', ...common },
};
const router = { id: 'shop', dataDir: 'data', apply };
fs.mkdirSync(at('conf.d'));
fs.writeFileSync(at('agent.json'), JSON.stringify({ cluster: cluster.name, nats: cluster.natsUrl, router }));
describe({ main: 'one' });
await until('the first set-up', async () => (await quorate('apply -f fleet.json')).code === 0);
let agent = await startQuorate(['router', '--config', 'agent.json'], { cwd });
await until('the files', async () => (await quorate('diff -f fleet.json --routers')).code === 0);
test.after.always(async () => {
  await agent.stop();
  await cluster.end();
});

test.serial(
  'an undo after the probation brings back a file that was taken over, and a change deletes it',
  async (t) => {
    t.timeout(5 * timeoutMs);
    fs.writeFileSync(at('conf.d/own'), 'by hand', { mode: 0o600 });
    t.like(await quorate(await change({ main: 'one', own: 'from git' })), { code: 0 });
    t.deepEqual(
      [fs.readFileSync(at('conf.d/own'), 'utf8'), fs.statSync(at('conf.d/own')).mode & 0o777],
      ['by hand', 0o600],
    );
    await change({ main: 'one', own: 'from git' });
    await change({ main: 'one' });
    t.is(listing(), 'main');
  },
);

test.serial('each plan that replaces an edit names it, and the events name its beginning and its copy', async (t) => {
  const undo = await change({ main: 'two', access: 'allow' });
  fs.writeFileSync(at('conf.d/access'), 'deny');
  await until('the drift', async () => (await quorate('status')).said.includes('conf.d/access'));
  const warning = /replaces what was changed by hand on shop: \S+conf\.d\/access/;
  describe({ main: 'two', access: 'allow' }, 'other program');
  t.notRegex((await quorate('apply -f fleet.json --dry-run')).said, warning);
  describe({ main: 'three', access: 'allow' });
  for (const line of [
    'diff -f fleet.json',
    'apply -f fleet.json --dry-run --json',
    `${undo} --dry-run`,
    'model update config web --set data.files.main=three',
  ])
    t.regex((await quorate(line)).said, warning, line);
  const events = async () => JSON.stringify(await cluster.api.request('history.list', {}));
  const [, copy = ''] = await eventually(async () => /is kept as ([^"]+)/.exec(await events()), {
    what: 'the event',
    timeoutMs,
  });
  t.is(fs.readFileSync(copy, 'utf8'), 'deny');
  t.regex(await events(), /somebody has changed or deleted \S+conf\.d\/access/);
});

test.serial('a site is flagged only if none of its programs has a config', async (t) => {
  const flagged = async () => (await quorate('routers --offline')).said.includes('not serving');
  await change({ main: 'four' }, 'one', ['web']);
  t.deepEqual([await flagged(), (await quorate('status')).code], [false, 0]);
  await change({ main: 'four' }, 'one', []);
  await until('the flag', flagged);
});

test.serial('a renamed rule, and a file that moves to another rule, still get their originals back', async (t) => {
  t.timeout(5 * timeoutMs);
  const restart = async (rules: object): Promise<void> => {
    await agent.stop();
    const config = { cluster: cluster.name, nats: cluster.natsUrl, router: { ...router, apply: rules } };
    fs.writeFileSync(at('agent.json'), JSON.stringify(config));
    agent = await startQuorate(['router', '--config', 'agent.json'], { cwd });
    await agent.waitForLog('the model has', timeoutMs);
    await until('its report', async () => (await quorate('routers')).said.includes('1 online'));
    await agent.waitForLog('router.program.state', timeoutMs);
  };
  const moving = (field: string) => ({ 'moved.conf': { field }, 'made.conf': { field } });
  const dns = (files: object) => ({ ...common, files: { 'dns.conf': { field: 'text' }, ...files } });
  for (const name of ['moved.conf', 'conf.d/main']) fs.writeFileSync(at(name), 'by hand');
  await restart({ ...apply, 'dns.v1': dns(moving('text')) });
  await change({ main: 'five' });
  await restart({
    renamed: { ...apply['web.v1'], types: ['web.v1'], field: 'web.v1.files' },
    'dns.v1': dns(moving('text')),
  });
  await restart({
    renamed: { ...apply['web.v1'], types: ['web.v1'], field: 'web.v1.files', files: moving('web.v1.files.main') },
    'dns.v1': dns({}),
  });
  await change({ main: 'five' }, 'one', []);
  const texts = ['moved.conf', 'conf.d/main'].map((name) => fs.readFileSync(at(name), 'utf8'));
  t.deepEqual([texts, fs.existsSync(at('made.conf'))], [['by hand', 'by hand'], false]);
});
