/** The two ways forward for a cluster of a release before the latest, and the way that is not supported. */
import path from 'node:path';
import ava, { type ExecutionContext } from 'ava';
import { softwareVersion } from '../../../messaging/version.js';
import type { QuorateError } from '../../../messaging/wire/errors.js';
import { hasBaseline } from '../../../messaging/wire/feature-gates.js';
import { quorateOn } from '../../support/cli.js';
import {
  type ClusterOptions,
  type Launch,
  startCluster,
  startOperation,
  type TestCluster,
} from '../../support/cluster.js';
import { startQuorate } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';
import { releaseRefused } from '../hosts/packages.js';
import { olderBuildOf } from './older-build.js';
import { commits, latestRelease, type Release } from './sources.js';

const test = releaseRefused(commits['0.5.0']) === null ? ava.serial : ava.skip;
const ids = ['n1', 'n2', 'n3'];
const today: Launch = {};
const launchOf = (release: Release): Launch => ({
  main: path.join(olderBuildOf(commits[release]), 'packed', 'quorate.js'),
});

const create = ({ api }: TestCluster, id: string) => api.request('model.create', { kind: 'service', id, name: id });
const namesOn = async (cluster: TestCluster, node: string) => (await cluster.modelOf(node)).map(({ name }) => name);

/** A cluster of that release that has raised its gates, and stored the service `before`. */
async function startEarlier(t: ExecutionContext, release: Release, options: ClusterOptions = {}): Promise<TestCluster> {
  t.timeout(600_000);
  const cluster = await startCluster({ timing: 'shipped', launch: launchOf(release), ...options });
  t.teardown(() => cluster.end());
  await cluster.waitUntil((all) => all.values().every(({ gates }) => gates.length >= 20), 'its gates');
  await create(cluster, 'before');
  return cluster;
}

async function stopAllAndStart(cluster: TestCluster, started: readonly string[]): Promise<void> {
  await Promise.all(ids.map((id) => cluster.stop(id)));
  await Promise.all(started.map((id) => cluster.restart(id, today)));
}

const routerIsServed = ({ api }: TestCluster) =>
  eventually(
    async () => (await api.request('routers.list', {})).routers.some(({ online, inSync }) => online && inSync),
    {
      what: 'the router to be served',
    },
  );

async function awaitRestartOfN3({ api }: TestCluster): Promise<string> {
  const { id } = await startOperation(api, { workflow: 'upgrade', node: 'n3', from: null });
  const isWaiting = async () =>
    (await api.request('operation.get', { id })).steps.some(
      ({ step, state }) => step === 'restart' && state === 'running',
    );
  await eventually(isWaiting, { what: 'the operation to wait for n3' });
  return id;
}

const untilEnded = ({ api }: TestCluster, id: string) =>
  eventually(
    async () => {
      const { finishedAt, state } = await api.request('operation.get', { id });
      return finishedAt !== null && state;
    },
    { what: 'the operation to end' },
  );

test('with all members stopped, a cluster of 0.5.0 is upgraded directly, and its router follows', async (t) => {
  const cluster = await startEarlier(t, '0.5.0', { routers: 1 });
  await stopAllAndStart(cluster, ids);
  await create(cluster, 'later');
  await cluster.agrees();
  for (const id of ids) t.deepEqual(await namesOn(cluster, id), ['before', 'later']);
  await cluster.router('r1').process?.waitForLog('service later created');
});

test('an operation that was running ends before the changes begin', async (t) => {
  const cluster = await startEarlier(t, '0.5.0');
  const id = await awaitRestartOfN3(cluster);
  await stopAllAndStart(cluster, ['n1', 'n2']);
  await t.throwsAsync(create(cluster, 'later'), { code: 'gate-closed', message: new RegExp(id) });
  await cluster.restart('n3', today);
  t.is(await untilEnded(cluster, id), 'done');
  await create(cluster, 'later');
});

test('if a member never returns, routers are served, and the printed remedies let changes begin', async (t) => {
  const cluster = await startEarlier(t, '0.5.0', { routers: 1 });
  const id = await awaitRestartOfN3(cluster);
  await stopAllAndStart(cluster, ['n1', 'n2']);
  const remedy = async () =>
    (await t.throwsAsync<QuorateError>(create(cluster, 'later'), { code: 'gate-closed' })).remedy;
  t.true((await remedy()).includes(`quorate operations cancel ${id}`));
  await routerIsServed(cluster);
  await cluster.api.request('operation.cancel', { id });
  await untilEnded(cluster, id);
  t.regex(await remedy(), /quorate members remove n3/);
  await cluster.remove('n3');
  await create(cluster, 'later');
  await cluster.router('r1').process?.waitForLog('service later created');
});

test('a standalone controller of 0.5.0 accepts the first change after its upgrade', async (t) => {
  const cluster = await startEarlier(t, '0.5.0', { standalone: true });
  await cluster.restart('n1', today);
  await create(cluster, 'later');
  t.deepEqual(await namesOn(cluster, 'n1'), ['before', 'later']);
});

test('a new cluster from a snapshot of 0.5.0 accepts its first change', async (t) => {
  const cluster = await startEarlier(t, '0.5.0', { controllers: 1 });
  const { path: file } = await cluster.api.request('snapshot.create', { name: 'kept' }, { node: 'n1' });
  await cluster.stop('n1');
  const where = ['--cluster', cluster.name, '--nats', cluster.natsUrl, '--data-dir', temporaryDirectory('new')];
  const successor = await startQuorate(['node', '--id', 'n1', ...where, '--restore-from', file]);
  t.teardown(() => successor.kill());
  await create(cluster, 'later');
  t.deepEqual(await namesOn(cluster, 'n1'), ['before', 'later']);
});

test('the upgrade from the latest release is refused while a member that died before it is still listed', async (t) => {
  const cluster = await startEarlier(t, '0.12.0', { controllers: 1 });
  await cluster.startBlank('n2');
  await cluster.join('n2', 'learner');
  await cluster.kill('n2');
  await cluster.restart('n1', launchOf(latestRelease));
  await create(cluster, 'meanwhile');
  const quorate = quorateOn(cluster);
  const refusal = /n2 last ran a release before 0\.13\.0.*quorate members remove n2/s;
  t.regex((await quorate('status')).stdout, /n2 last ran a release before 0\.13\.0/);
  for (const line of ['upgrade --dry-run', 'upgrade n1 --yes --detach']) t.regex((await quorate(line)).stderr, refusal);
  await cluster.remove('n2');
  await cluster.waitUntil((all) => hasBaseline(all.get('n1')?.gates ?? []), 'the baseline');
  t.notRegex((await quorate('upgrade --dry-run')).stderr, refusal);
  await cluster.restart('n1', today);
  await create(cluster, 'later');
});

test('a member that skips the latest release is isolated, and the remedy of its alarm upgrades the cluster', async (t) => {
  const cluster = await startEarlier(t, '0.12.0');
  const [first = ''] = await cluster.followers();
  await cluster.restart(first, today);
  const alarmOf = () =>
    cluster
      .statuses()
      .get(first)
      ?.alarms.find(({ code }) => code === 'unsupported-version');
  const { remedy } = await eventually(alarmOf, { what: 'the alarm' });
  t.true(remedy.includes(`stop no other member: install ${latestRelease} on ${first}`), remedy);
  const { position } = await create(cluster, 'meanwhile');
  const { raft } = await cluster.api.request('status.get', {}, { node: first });
  t.true(raft?.leader === null && raft.applied < position.index);

  for (const launch of [launchOf(latestRelease), today]) {
    for (const id of new Set([first, ...ids])) {
      await cluster.restart(id, launch);
      await cluster.settles();
    }
    await cluster.waitUntil((all) => all.values().every(({ gates }) => hasBaseline(gates)), 'the baseline');
  }
  await create(cluster, 'later');
  await cluster.agrees();
  t.deepEqual(await namesOn(cluster, first), ['before', 'later', 'meanwhile']);
  t.is(cluster.statuses().get(first)?.version, softwareVersion);
});
