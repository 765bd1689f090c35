/** With two clusters of one name, a command and its suggestions act on the chosen one, however it was chosen. */
import fs, { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { dirname, join } from 'node:path';
import test from 'ava';
import { settingsOf } from '../../../console/cli/config/clusters.js';
import { splitWords } from '../../../console/local/split-words.js';
import { suggestedCommands } from '../../../console/presentation/suggested-commands.js';
import { contextsPath, readContexts, storeContext } from '../../../console/session/contexts.js';
import { callQuorate, callWorkflow } from '../../support/cli.js';
import { startCluster, type TestCluster } from '../../support/cluster.js';
import { runQuorate } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';

const home = temporaryDirectory('targets');
const secret = 'a-secret-password';
let prod: TestCluster;
let staging: TestCluster;

function written(name: string, content: unknown): string {
  const file = join(home, name);
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, typeof content === 'string' ? content : JSON.stringify(content));
  return file;
}

/** Runs a line as a shell would, with any variables before the command. */
async function run(line: string, call = callQuorate) {
  const words = splitWords(line, home);
  const at = words.indexOf('quorate');
  const variables = Object.fromEntries(words.slice(0, at).map((word) => word.split('=')));
  const { stdout, stderr, code } = await call(words.slice(at + 1), {
    env: { XDG_CONFIG_HOME: home, ...variables },
  });
  return { code, text: stdout + stderr };
}

const service = written('service.json', { kind: 'service', id: 'sg', name: 'St. Gallen' });

test.before(async () => {
  prod = await startCluster({ name: 'edge', controllers: 1 });
  staging = await startCluster({ name: 'edge', controllers: 1 });
  await staging.startBlank('s2');
  written('nats/context/prod.json', { url: prod.natsUrl });
  written('nats/context/staging.json', { url: staging.natsUrl });
  written('nats/context/login.json', { url: staging.natsUrl, user: 'alice', password: secret });
  written('staging.yaml', { nats: staging.natsUrl, cluster: 'edge' });
  // As earlier releases stored it, the context in use has no server, and follows the nats CLI.
  written('quorate/contexts.yaml', { current: 'old', contexts: { old: { cluster: 'edge' } } });
  written('nats/context.txt', 'login');
  await run('quorate context add recorded --cluster edge');
  await run(`quorate context add staging --cluster edge --nats ${staging.natsUrl}`);
  written('nats/context.txt', 'prod');
});

test.after.always(() => Promise.all([prod?.end(), staging?.end()]).then(() => undefined));

const ways = [
  'quorate --context staging',
  'quorate --context recorded',
  'QUORATE_CONTEXT=staging quorate',
  'quorate --nats {url} --cluster edge',
  'QUORATE_NATS={url} quorate',
  'quorate --config {home}/staging.yaml',
  'QUORATE_CONFIG={home}/staging.yaml quorate',
  'NATS_URL={url} quorate',
  'NATS_CONTEXT=staging quorate',
  'NATS_CONTEXT=login quorate',
];

for (const [index, way] of ways.entries())
  test.serial(`the suggestions of "${way}" act on the chosen cluster`, async (t) => {
    const quorate = way.replace('{url}', staging.natsUrl).replace('{home}', home);
    const follow = async (command: string, verb: string, edit = (line: string) => line) => {
      const { text } = await run(`${quorate} ${command}`);
      t.false(text.includes(secret));
      const suggested = suggestedCommands(text).find(({ words }) => words.includes(verb));
      t.truthy(suggested, text);
      return run(edit(suggested?.words.join(' ') ?? ''), callWorkflow);
    };
    // Only staging has this blank controller, and these entities.
    const dryRun = (line: string): string => `${line.replace(/\b(?:ID|NEW)\b/, 's2')} --dry-run`;
    for (const command of ['status', 'members', `members remove ${await staging.leader()} --dry-run`])
      t.like(await follow(command, 'members', dryRun), { code: 0 }, command);
    await run(`${quorate} apply -f ${service} --applyset one`);
    t.like(await follow(`apply -f ${service} --applyset two`, 'update'), { code: 0 });
    const other = written('other.json', { kind: 'service', name: `web-${index}` });
    t.like(await follow(`apply -f ${other}`, 'undo', (line) => `${line} --yes`), { code: 0 });
    t.deepEqual(await prod.modelOf(await prod.leader()), []);
  });

test.serial('JSON and the data of entities are not aimed', async (t) => {
  t.regex((await run('quorate status --context staging --json')).text, /quorate members join s2"/);
  await run("quorate model create service --name '`quorate status`' --context staging");
  for (const command of ['model list service', 'export', "model get service '`quorate status`'"])
    t.regex((await run(`quorate ${command} --context staging`)).text, /`quorate status`/);
});

test.serial('a write names its servers, unless they are those of its context', async (t) => {
  const create = async (way: string, name: string) => (await run(`${way} model create service --name ${name}`)).text;
  t.regex(await create('quorate --context recorded', 'a'), /\(context recorded\)/);
  t.true((await create('quorate', 'b')).includes(`(context old, at ${prod.natsUrl})`));
  const overridden = await create(`QUORATE_NATS=${prod.natsUrl} quorate --config ${home}/staging.yaml`, 'd');
  t.true(overridden.includes(`staging.yaml, at ${prod.natsUrl})`));
  t.true((await create('NATS_CONTEXT=prod quorate --context recorded', 'c')).includes(`at ${prod.natsUrl})`));
});

test.serial('a context records the name of a nats context, and never falls back to another', async (t) => {
  const { text } = await run('quorate context list --json');
  t.deepEqual(JSON.parse(text).contexts.recorded, { cluster: 'edge', natsContext: 'login' });
  const inConsole = settingsOf({ env: { XDG_CONFIG_HOME: home, NATS_CONTEXT: 'prod' } }, 'recorded', false);
  t.like(inConsole.given, { nats: [staging.natsUrl], password: secret });
  rmSync(join(home, 'nats/context/login.json'));
  t.regex((await run('quorate status --context recorded')).text, /login\.json.*\n.*--replace/);
});

test.serial('contexts that are added at the same time are all kept, and no other name is found', async (t) => {
  const names = ['a', 'b', 'c', 'd', 'e', 'toString'];
  const env = { XDG_CONFIG_HOME: home };
  await Promise.all(names.map((name) => runQuorate(['context', 'add', name, '--nats', staging.natsUrl], { env })));
  const listed = (await run('quorate context list -o name')).text.split('\n');
  t.deepEqual(
    names.filter((name) => !listed.includes(name)),
    [],
  );
  t.is((await run('quorate context use constructor')).code, 2);
  t.regex((await run(`quorate context add f -c ${home}/staging.yaml --cluster edge`)).text, /nothing from --config/);
});

test.serial('a context is refused if another command adds its name just before it gets the lock', async (t) => {
  const env = { XDG_CONFIG_HOME: temporaryDirectory('contexts') };
  const path = contextsPath(env);
  const original = fs.mkdirSync;
  const replaceMkdir = (replacement: typeof original): void => {
    Object.assign(fs, { mkdirSync: replacement });
    syncBuiltinESMExports();
  };
  t.teardown(() => replaceMkdir(original));
  // Real processes rarely meet in this short interval.
  replaceMkdir(((folder, options) => {
    if (folder === `${path}.lock`) {
      replaceMkdir(original);
      storeContext(path, 'same', { cluster: 'first' });
    }
    return original(folder, options);
  }) as typeof original);
  const { code, stderr } = await callQuorate(['context', 'add', 'same', '--cluster', 'second'], { env });
  t.is(code, 2);
  t.regex(stderr, /there is a context same already/);
  t.deepEqual(readContexts(path).byName, { same: { cluster: 'first' } });
});

test.serial('auth warns if its key folder is not that of the selected cluster', async (t) => {
  const keys = join(home, 'keys');
  const port = new URL(staging.natsUrl).port;
  t.like(await run(`quorate auth init --dir ${keys} --cluster other --nats-host 127.0.0.1 --nats-port ${port}`), {
    code: 0,
  });
  const warning = /acts on cluster other, .* not on edge \(context old\)/;
  t.regex((await run(`QUORATE_AUTH_DIR=${keys} quorate auth list`)).text, warning);
  t.notRegex((await run(`QUORATE_AUTH_DIR=${keys} QUORATE_CLUSTER=other quorate auth list`)).text, /acts on/);
  t.notRegex((await run(`quorate auth list --dir ${keys}`)).text, /acts on/);
});

test.serial(
  'no key is issued or revoked in a folder that nobody has named, if another cluster is selected',
  async (t) => {
    const cwd = temporaryDirectory('elsewhere');
    const inFolder = (line: string) => run(line, (args, options) => runQuorate(args, { ...options, cwd }));
    const port = new URL(staging.natsUrl).port;
    await inFolder(`quorate auth init --cluster other --nats-host 127.0.0.1 --nats-port ${port}`);
    const recorded = () => readFileSync(join(cwd, 'quorate-auth/auth.json'), 'utf8');
    const before = recorded();
    for (const words of [
      'add operator bob',
      'enrol router r',
      'rotate operator admin',
      'revoke operator admin',
      'leaf l',
    ]) {
      const { code, text } = await inFolder(`quorate auth ${words}`);
      t.is(code, 2, text);
      t.regex(text, /holds the keys of the cluster other, but edge is selected \(context old\).*--dir quorate-auth/s);
    }
    t.is(recorded(), before);
    t.regex((await inFolder('quorate auth list')).text, /acts on cluster other/);
    for (const [name, line] of Object.entries({
      ann: 'quorate auth add operator ann --dir quorate-auth',
      ben: 'QUORATE_AUTH_DIR=quorate-auth quorate auth add operator ben',
      eve: 'QUORATE_CLUSTER=other quorate auth add operator eve',
    })) {
      const { text } = await inFolder(line);
      t.true(recorded().includes(`"${name}"`), text);
    }
  },
);

test.serial('the instructions of a kept demo set aside a context that a variable selects', async (t) => {
  const directory = ['--data-dir', join(home, 'demo')];
  const env = { XDG_CONFIG_HOME: home, QUORATE_CONTEXT: 'staging' };
  t.teardown(async () => void (await runQuorate(['demo', '--stop', ...directory], { env })));
  const { stdout } = await runQuorate(['demo', '--keep', '--controllers=1', '--routers=0', ...directory], { env });
  t.regex(stdout, /unset QUORATE_CONTEXT; export QUORATE_CONFIG=/);
});
