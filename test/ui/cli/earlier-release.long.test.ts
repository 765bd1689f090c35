/** Commands on a cluster of an earlier release, which is this build limited to protocol version 14. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { softwareVersion } from '../../../messaging/version.js';
import { subjectsOf } from '../../../messaging/wire/subjects.js';
import { callWorkflow, outputOf, quorateOn } from '../../support/cli.js';
import { type ClusterOptions, startCluster } from '../../support/cluster.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';
import { command, consoleOn, waitMs } from '../console/operator.js';

const folder = temporaryDirectory('earlier');
const file = join(folder, 'new.yaml');
writeFileSync(file, '{kind: service, name: new}');
const table = join(folder, 'new.csv');
writeFileSync(table, 'kind,name\nservice,new\n');

async function startEarlier(t: ExecutionContext, options: ClusterOptions) {
  t.timeout(180_000);
  const cluster = await startCluster({ ...options, launch: { env: { QUORATE_PROTOCOL_MAX: '14' } } });
  t.teardown(() => cluster.end());
  return { cluster, quorate: quorateOn(cluster) };
}

for (const [what, options] of [
  ['leader', { controllers: 1 }],
  ['standalone controller', { standalone: true }],
] as const)
  test.serial(`an earlier ${what} is refused, but shows its status and saves a snapshot`, async (t) => {
    const { cluster, quorate } = await startEarlier(t, options);
    for (const line of [
      'model create service --name new',
      'model undo last --yes',
      'model list service',
      'export',
      `apply -f ${file} --dry-run`,
      `diff -f ${file}`,
      `import ${table} --yes`,
      'rollout policy clear',
      'routers',
      'upgrade n1 --yes',
    ]) {
      const { code, stderr } = await quorate(`${line} --json`);
      t.not(code, 0, line);
      const { error } = JSON.parse(stderr);
      t.is(error.code, 'unsupported-version', line);
      t.true(error.message.startsWith(`n1 runs version ${softwareVersion} (protocol 14)`), line);
      t.regex(error.remedy, /one at a time to 0\.13\.0.*stop all controllers/, line);
    }
    const saved = join(temporaryDirectory('saved'), 'saved.snapshot');
    for (const line of ['status', 'members', 'operations', `snapshot save ${saved}`, 'snapshot list'])
      t.like(await quorate(line), { code: 0 }, line);

    await cluster.restart('n1', {});
    if (what === 'leader') await cluster.leader();
    await eventually(async () => (await quorate('model list service')).code === 0, { what: 'n1 to answer' });
    await outputOf(quorate('model create service --name new'));
  });

test.serial('the console names an earlier leader where it would show the model', async (t) => {
  const { cluster } = await startEarlier(t, { controllers: 1 });
  const terminal = await consoleOn(cluster);
  t.teardown(() => terminal.kill());
  await command(terminal, 'services');
  t.regex(await terminal.waitForText('(protocol 14)', waitMs), /needs 0\.13\.0/);
});

test.serial('a write to a supported leader is still one request', async (t) => {
  const cluster = await startCluster({ controllers: 1 });
  t.teardown(() => cluster.end());
  const verbs: string[] = [];
  const prefix = subjectsOf(cluster.name).api('leader', 'olga', '');
  cluster.connection.subscribe(`${prefix}>`, {
    callback: (_, { subject }) => void verbs.push(subject.slice(prefix.length)),
  });
  await cluster.connection.flush();
  await outputOf(quorateOn(cluster)('model create service --name web --message why --as olga'));
  await cluster.connection.flush();
  t.deepEqual([...new Set(verbs)], ['model.create']);
});

test.serial('an earlier cluster without a leader is recovered', async (t) => {
  const { cluster, quorate } = await startEarlier(t, {});
  await cluster.agrees();
  await Promise.all(['n2', 'n3'].map((node) => cluster.kill(node)));
  await cluster.waitUntil((all) => all.get('n1')?.raft?.leader === null, 'n1 to have no leader');
  t.like(await quorateOn(cluster, { call: callWorkflow })('recover n1 --yes --i-understand n1'), { code: 0 });
  t.regex((await quorate('model list service')).stderr, /unsupported-version/);
});

test.serial('before the baseline is raised, a dry run and a question get the refusal of the leader', async (t) => {
  const { cluster, quorate } = await startEarlier(t, { timing: 'shipped' });
  await Promise.all(['n1', 'n2', 'n3'].map((node) => cluster.stop(node)));
  await Promise.all(['n1', 'n2'].map((node) => cluster.restart(node, {})));
  const refusal = /n3 last ran a release before 0\.13\.0.*quorate members remove n3/s;
  await eventually(async () => refusal.test((await quorate('model create service --name new')).stderr), {
    what: 'the leader to name n3',
  });
  const dryRuns = [`apply -f ${file} --dry-run`, `import ${table} --dry-run`];
  for (const line of [...dryRuns, `import ${table}`]) {
    const { code, stderr } = await quorate(line);
    t.is(code, 1, line);
    t.regex(stderr, refusal, line);
  }
  const exported = join(folder, 'unchanged.yaml');
  for (const line of [`export --file ${exported}`, `apply -f ${exported} --allow-empty`, `import ${exported}`])
    t.like(await quorate(line), { code: 0 }, `${line} writes nothing`);

  await cluster.remove('n3');
  for (const line of dryRuns) t.like(await quorate(line), { code: 0 }, line);
});
