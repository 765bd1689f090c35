/** The commands of the latest release keep working against a new cluster that has used the feature of every gate. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import ava from 'ava';
import { startCluster } from '../../support/cluster.js';
import { runProcess } from '../../support/process.js';
import { once } from '../../support/shared-setup.js';
import { releaseRefused } from '../hosts/packages.js';
import { gateUses, sceneOf } from './gate-uses.js';
import { olderBuildOf } from './older-build.js';
import { commits, latestRelease as release } from './sources.js';

const test = ava.serial;
const timeoutMs = 600_000;

const prepared = once(async () => {
  const scene = await sceneOf(await startCluster({ controllers: 1 }));
  const used: string[] = [];
  for (const [gate, use] of Object.entries(gateUses)) if (await use(scene)) used.push(gate);
  await scene.run(`snapshot save ${scene.folder}/new.snapshot`);
  return { ...scene, used };
});

const readingCommands = [
  'status',
  'members',
  'routers',
  'operations',
  'events --since 1h --no-follow',
  'incidents',
  'rollout status',
  'rollout policy',
  'model list',
  'model get config site',
  'model history',
  'model history config site',
  'model diff config site',
  'export',
  'snapshot list',
  'verify',
];

test('the feature of every gate is used', async (t) => {
  t.timeout(timeoutMs);
  const { api, used } = await prepared();
  const { gates } = await api.request('status.get', {}, { node: 'leader' });
  t.deepEqual(
    gates.filter((gate) => !used.includes(gate)),
    [],
  );
});

const testRelease = releaseRefused(commits[release]) === null ? test : ava.skip;

async function olderCommand() {
  const { cluster, folder } = await prepared();
  const main = path.join(olderBuildOf(commits[release]), 'packed', 'quorate.js');
  const env = { QUORATE_NATS: cluster.natsUrl, QUORATE_CLUSTER: cluster.name };
  return async (line: string): Promise<string> => {
    const ended = await runProcess(process.execPath, [main, ...line.split(' ')], { env, cwd: folder, timeoutMs });
    if (ended.code !== 0) throw new Error(`${line} ended with ${ended.code}:\n${ended.stdout}${ended.stderr}`);
    return ended.stdout;
  };
}

testRelease(`${release} reads, saves and applies`, async (t) => {
  t.timeout(timeoutMs);
  const { folder, run, api } = await prepared();
  const older = await olderCommand();
  for (const line of readingCommands) for (const form of ['', ' --json']) t.not(await older(line + form), '');
  await older(`snapshot save ${release}.snapshot`);
  await older('snapshot verify new.snapshot');
  t.regex(await run(`model history --from ${folder}/${release}.snapshot`), /Öffnet/);
  writeFileSync(
    path.join(folder, 'small.yaml'),
    `{kind: config, name: site, spec: {type: site.v1, data: {by: v${release}}}}`,
  );
  await older('apply -f small.yaml');
  t.like(await api.request('model.get', { kind: 'config', name: 'site' }), {
    entity: { spec: { data: { by: `v${release}` } } },
  });
});

// A restore empties the history, so this comes last.
testRelease(`${release} restores a new backup`, async (t) => {
  t.timeout(timeoutMs);
  const { api, cluster } = await prepared();
  await api.request('model.create', { kind: 'service', id: 'later', name: 'later' });
  await (await olderCommand())(`restore new.snapshot --yes --i-understand ${cluster.name}`);
  await t.throwsAsync(api.request('model.get', { kind: 'service', id: 'later' }), { code: 'not-found' });
});
