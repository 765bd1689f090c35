/**
 * Runs every command with `--json`, and validates its output against docs/schemas/commands.json. Those of `deploy` need hosts,
 * and are in outputs.systemd.test.ts.
 */
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import ava from 'ava';
import { connectRouter } from '../../../messaging/index.js';
import { formatPosition } from '../../../messaging/wire/position.js';
import { callQuorate, callWorkflow } from '../../support/cli.js';
import { startCluster, type TestCluster } from '../../support/cluster.js';
import { hasAlarm } from '../../support/foreign-router.js';
import { checkJsonShape, matchedDefinitions } from '../../support/json-shape.js';
import { startQuorate } from '../../support/process.js';
import { problemsOf, schemaFiles } from '../../support/published-schemas.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';
import { startRegisterWorld } from '../../system/security/register-world.js';

const test = ava.serial;
const folder = temporaryDirectory('outputs');
const env = {
  XDG_CONFIG_HOME: folder,
  XDG_STATE_HOME: folder,
  PATH: process.env['PATH'],
  EDITOR: 'sed -i s/before/after/',
};
const wordsOf = (line: string): string[] => [...line.replaceAll(' @', ` ${folder}/`).split(' '), '--json'];

/** Runs lines, in which `@` stands for the folder, and returns the last output. `checkJsonShape` throws for a mismatch. */
const runnerWith =
  (variables: object = {}) =>
  async (...lines: readonly string[]) => {
    let output = '';
    for (const line of lines) {
      const { code, stdout, stderr } = await callWorkflow(wordsOf(line), { env: { ...env, ...variables } });
      if (stdout === '') throw new Error(`quorate ${line} printed nothing: ${stderr}`);
      if (code !== 0) checkJsonShape(wordsOf(line), stdout);
      output = stdout;
    }
    return JSON.parse(output.startsWith('{\n') ? output : (output.split('\n')[0] ?? ''));
  };
const local = runnerWith();
const runnerOn = ({ natsUrl, name }: TestCluster) => runnerWith({ QUORATE_NATS: natsUrl, QUORATE_CLUSTER: name });
const sure = (name: string): string => `--yes --i-understand ${name}`;

test('the model, rollouts and backups', async (t) => {
  const cluster = await startCluster({ controllers: 1 });
  t.teardown(() => cluster.end());
  for (const id of ['r1', 'r2']) {
    const router = await connectRouter({
      cluster: cluster.name,
      id,
      servers: [cluster.natsUrl],
      dataDirectory: `${folder}/${id}`,
    });
    t.teardown(() => router.close());
    router.onConfig('a.v1', { apply() {} });
    await router.whenLive(60_000);
  }
  const run = runnerOn(cluster);
  const describe = (value: number) =>
    writeFileSync(
      `${folder}/fleet.yaml`,
      `- {kind: configType, name: a.v1, spec: {schema: {}}}
- {kind: config, name: a, spec: {type: a.v1, data: {value: ${value}}}}
- {kind: router, id: r1, name: r1, spec: {configs: [a]}}
- {kind: router, id: r2, name: r2, spec: {configs: [a]}}
`,
    );
  await run('model create service --name web --tag old=before', 'model edit service web');
  await run('model update service web --tag new=1', 'model diff service web');
  const { position } = await run('model history').then(({ changes }) => changes[0]);
  const change = formatPosition(position);
  await run(`model undo ${change} --dry-run`, `model undo ${change} --yes`, 'model diff service web');
  await run('model list', 'model list service', 'model get service web', 'export', 'export --file @model.json');
  await run(
    'snapshot save @backup',
    'model delete service web --yes',
    'import @model.json --dry-run',
    'import @model.json --yes',
  );
  describe(1);
  await run('diff -f @fleet.yaml', 'apply -f @fleet.yaml --dry-run', 'apply -f @fleet.yaml --yes --wait');
  for (const [value, end] of ['abort', 'promote', 'resume'].entries()) {
    describe(value + 2);
    await run(
      'apply -f @fleet.yaml --yes --stages 1,100% --bake 1ms --until-stage 1',
      'rollout status',
      'rollout pause',
      `rollout ${end} --yes`,
    );
  }
  await run('routers inspect r1');
  await run('rollout policy show', 'routers', 'routers configs', 'routers retry', 'status', 'members', 'verify');
  await run(
    'events --since 1h --no-follow',
    'incidents',
    'log-level n1',
    'check nats',
    'support-bundle --output @bundle.tar.gz',
    'version',
  );
  await run('snapshot create', 'snapshot list', 'snapshot inspect @backup', 'snapshot verify @backup');
  await run('restore @backup --dry-run', `restore @backup ${sure(cluster.name)}`);
  await run('restore --from @backup --id n9 --data-dir @restored --cluster other');
  await run('doctor --data-dir @restored --cluster other', `reset --data-dir @restored ${sure('n9')}`);
  const { stderr } = await callQuorate(wordsOf('snapshot inspect @missing'));
  t.is(problemsOf('commands.json', 'error', JSON.parse(stderr)), '');
  matchedDefinitions.add('error');
});

test('members and operations', async (t) => {
  const cluster = await startCluster({ controllers: 3 });
  t.teardown(() => cluster.end());
  const run = runnerOn(cluster);
  const planned = (line: string, name: string) => run(`${line} --dry-run`, `${line} ${sure(name)}`);
  await Promise.all(['n4', 'n5'].map((id) => cluster.startBlank(id)));
  await run('members join n4 --role learner --dry-run', 'members join n4 --role learner --yes');
  for (const verb of ['promote', 'demote']) await run(`members ${verb} n4 --dry-run`, `members ${verb} n4 --yes`);
  await planned('members replace n4 n5', 'n4');
  await planned('members remove n5', 'n5');
  await run('members transfer --dry-run');
  const { id } = await run('members transfer --yes');
  await run('operations', 'operations list', `operations show ${id}`, `operations watch ${id}`);
  const [follower = '', other = ''] = await cluster.followers();
  await run(`upgrade ${follower} --dry-run`);
  const upgrade = await run(`upgrade ${follower} --yes --detach`);
  await run(`operations resume ${upgrade.id} --dry-run`, `operations resume ${upgrade.id} --yes --detach`);
  await run(`operations cancel ${upgrade.id} --yes`);
  for (const each of [await cluster.leader(), other]) await cluster.kill(each);
  await eventually(() => run('recover --dry-run'), { what: 'the loss of the quorum', timeoutMs: 60_000 });
  t.pass();
});

test('a migration', async (t) => {
  const cluster = await startCluster({ controllers: 1, standalone: true });
  t.teardown(() => cluster.end());
  const run = runnerOn(cluster);
  await run('migrate --dry-run', `migrate ${sure('n1')}`);
  t.pass();
});

test('a new cluster for the routers of a lost one', async (t) => {
  const cluster = await startCluster({ controllers: 2, founding: true });
  t.teardown(() => cluster.end());
  const run = runnerOn(cluster);
  await run('model create service --name web');
  const router = await connectRouter({
    cluster: cluster.name,
    id: 'r1',
    servers: [cluster.natsUrl],
    dataDirectory: `${folder}/left`,
  });
  t.teardown(() => router.close());
  await router.whenLive(60_000);
  for (const id of ['n1', 'n2']) await cluster.kill(id);
  for (const id of ['n1', 'n2']) {
    rmSync(cluster.node(id).dataDirectory, { recursive: true });
    await cluster.restart(id);
  }
  await cluster.waitUntil(hasAlarm('earlier-cluster'), 'the controllers to hear the router', 60_000);
  for (const line of [
    `bootstrap ${sure(cluster.name)}`,
    'routers adopt --dry-run',
    `routers adopt ${sure(cluster.name)}`,
  ])
    await eventually(() => run(line), { what: line, timeoutMs: 60_000 });
  t.pass();
});

test('the demo', async (t) => {
  const words = wordsOf('demo --headless --controllers 1 --routers 0 --data-dir @demo');
  const demo = await startQuorate(words, { env });
  const line = await eventually(() => /^\{.*\n/m.exec(demo.logs())?.[0], { what: 'the demo', timeoutMs: 120_000 });
  checkJsonShape(words, line);
  await local('demo --stop --data-dir @demo');
  t.pass();
});

test('keys and routers', async (t) => {
  const { store, urls } = await startRegisterWorld(1);
  const run = runnerWith({ QUORATE_AUTH_DIR: store.directory });
  await run('auth add operator bob', 'auth rotate operator bob --dry-run', 'auth rotate operator bob --yes');
  await run('auth revoke operator bob --dry-run', 'auth revoke operator bob --yes', 'auth push', 'auth list');
  const { token } = await run('auth enrol router edge --scope own');
  await local(`router enrol --token ${token} --data-dir @edge`, 'router rotate --config @edge/quorate.yaml');
  const rule = `  apply: {a.v1: {file: ${folder}/a.json, reload: "true"}}`;
  const settings = `${folder}/edge/quorate.yaml`;
  writeFileSync(settings, readFileSync(settings, 'utf8').replace(/^router:$/m, `$&\n${rule}`));
  await local('router --dry-run --config @edge/quorate.yaml');
  const admin = runnerWith({
    QUORATE_AUTH_DIR: store.directory,
    QUORATE_NATS: urls.join(),
    QUORATE_CLUSTER: 'demo',
    QUORATE_TLS_CA: store.authorityFile,
    QUORATE_CREDS_FILE: store.credsFile({ role: 'operator', name: 'admin' }),
  });
  await admin('routers retire edge --dry-run', 'routers retire edge --yes');
  await run('auth leaf site --host 127.0.0.1 --routers far', 'auth leaf site --drop-old', 'auth certificate');
  t.pass();
});

test('commands without a cluster', async (t) => {
  await local(
    'context add lab --nats nats://127.0.0.1:1 --cluster lab',
    'context mark lab --label Labör',
    'context list',
  );
  await local('context use lab', 'context remove lab');
  await local('auth init --mode static --cluster lab --dir @static', 'auth set --reload-command true --dir @static');
  t.pass();
});

test('no definition is left out', (t) => {
  const all = Object.keys(schemaFiles.find(({ name }) => name === 'commands.json')?.schema.$defs);
  t.deepEqual(
    all.filter((name) => !matchedDefinitions.has(name) && !name.startsWith('deploy.')),
    [],
  );
});
