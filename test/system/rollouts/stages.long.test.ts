/** Staged rollouts through the command line, with real controllers and router clients. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { connectRouter, type RouterClient } from '../../../messaging/index.js';
import { formatPosition } from '../../../messaging/wire/position.js';
import { quorateOn } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { startQuorate } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

const cluster = await startCluster({ controllers: 2 });
const { api } = cluster;
const connection = ['--nats', cluster.natsUrl, '--cluster', cluster.name];
const quorate = quorateOn(cluster, { timeoutMs: 90_000 });

/** A backend on this port makes the health check fail. */
const badPort = 18;
const failingPorts = new Set<unknown>([badPort]);
const ids = ['edge-1', 'edge-2', 'edge-3', 'edge-4'];
/** The ports that each router has applied, in order. */
const applied = new Map<string, unknown[]>(ids.map((id) => [id, []]));
const routers = new Map<string, RouterClient>();
const directories = new Map([...ids, 'old'].map((id) => [id, temporaryDirectory(id)]));

async function startRouter(id: string): Promise<void> {
  await routers.get(id)?.close();
  const dataDirectory = directories.get(id) ?? '';
  const router = await connectRouter({ cluster: cluster.name, servers: [cluster.natsUrl], id, dataDirectory });
  routers.set(id, router);
  const ports = applied.get(id);
  if (ports === undefined) router.onApply(() => {});
  else
    router.onConfig('web.v1', {
      apply: (data) => void ports.push(data?.['port']),
      health: () => {
        if (failingPorts.has(ports.at(-1))) throw new Error('502 Bad Gateway');
      },
    });
  await router.whenLive();
}

function files(port: number, more = ''): string {
  const folder = temporaryDirectory('fleet');
  mkdirSync(folder, { recursive: true });
  const documents = [
    'kind: configType\nname: web.v1\nspec: {schema: {type: object}}',
    `kind: config\nname: web\nspec: {type: web.v1, data: {port: ${port}}}`,
    ...[...ids, 'old'].map((id) => `kind: router\nid: ${id}\nname: ${id}\nspec: {configs: [web]}`),
    ...(more === '' ? [] : [more]),
  ];
  writeFileSync(join(folder, 'fleet.yaml'), documents.join('\n---\n'));
  return folder;
}

const having = (port: number): string[] => ids.filter((id) => applied.get(id)?.includes(port));
const running = (port: unknown): string[] => ids.filter((id) => applied.get(id)?.at(-1) === port);
const stored = async () => (await api.request('model.get', { kind: 'config', id: 'web' })).entity.spec;
const view = () => api.request('rollout.get', {});

async function allReport(): Promise<void> {
  await eventually(
    async () => (await api.request('routers.rollout', { allRejections: true, prompt: true })).counts.applied === 5,
    { what: 'all routers to report' },
  );
}

/** Starts a rollout in a process of its own, and interrupts that process while the first stage bakes. */
async function interruptedRollout(t: ExecutionContext, folder: string, bake = '1h'): Promise<string[]> {
  await allReport();
  const args = ['apply', '-f', folder, '--stages', '1,50%', '--bake', bake];
  const command = await startQuorate([...args, ...connection]);
  t.teardown(() => command.kill());
  await eventually(
    async () => (await view()).rollout?.state === 'running' && (await view()).progress?.state === 'baking',
    {
      what: 'the first stage to bake',
    },
  );
  await command.kill('SIGINT');
  return args;
}

test.before(async (t) => {
  const first = await quorate('apply', '-f', files(80), '--stages', '1');
  t.regex(first.stderr, /No stages: the change concerns no router that has connected/);
  await Promise.all([...ids, 'old'].map(startRouter));
  await allReport();
});
test.after.always(async () => {
  await Promise.all([...routers.values()].map((router) => router.close()));
  await cluster.end();
});

test.serial('a bad config reaches one router, and is undone', async (t) => {
  const { code, stdout, stderr } = await quorate(
    'apply',
    '-f',
    files(badPort),
    '--stages',
    '1,50%,100%',
    '--bake',
    '1s',
  );
  t.is(code, 1);
  t.regex(stdout, /3 stages \(1 \+ 2 \+ 2 routers\), bake time 1/);
  t.regex(stdout, /in the last stage, because their programs do not take part in stages: old/);
  t.regex(stdout, /stage 1 of 3: edge-1\n {2}✖ edge-1 went back to its previous config: .*502 Bad Gateway/);
  t.regex(stderr, /the rollout was stopped and undone; 4 routers never had the change \(rollout-failed\)/);
  t.deepEqual([having(badPort), running(80)], [['edge-1'], ids]);
  t.deepEqual(await stored(), { type: 'web.v1', data: { port: 80 } });

  const { lastRollout } = await api.request('status.get', {}, { node: 'leader' });
  t.like(lastRollout, { title: 'config web', outcome: 'failed', stage: 1 });
  const undo = await quorate('model', 'undo', formatPosition(lastRollout?.position ?? null), '--dry-run');
  t.regex(undo.stdout, /brings back a change of the config web whose rollout failed in stage 1 of 3: edge-1/);
  const recorded = async () =>
    JSON.stringify(await api.request('history.list', { kinds: ['operation'] })).match(/rollout\.\w+/g);
  await eventually(async () => (await recorded())?.includes('rollout.undone') === true, { what: 'the last event' });
  t.deepEqual([...((await recorded()) ?? [])].sort(), [
    'rollout.failed',
    'rollout.stage',
    'rollout.started',
    'rollout.undone',
  ]);
  t.regex((await quorate('incidents')).stdout, /rollout of config web failed/);
});

test.serial('a good config passes every stage with one write each, and one undo reverts it', async (t) => {
  await allReport();
  const before = (await api.request('model.get', { kind: 'config', id: 'web' })).entity.version;
  const { code, stdout } = await quorate(
    'model',
    'update',
    'config',
    'web',
    '--set',
    'data.port=81',
    '--stages',
    '1,50%',
    '--bake',
    '100ms',
    '--json',
  );
  t.is(code, 0);
  t.like(JSON.parse(stdout), {
    entity: { version: before + 3 },
    rollout: { state: 'completed' },
    routers: { counts: { applied: 5 } },
  });
  t.deepEqual(running(81), ids);
  const [change] = (await api.request('model.history', { limit: 1 })).changes;
  await api.request('model.undo', { change: change?.requestId ?? '' });
  t.deepEqual(await stored(), { type: 'web.v1', data: { port: 80 } });
});

test.serial(
  'an interrupted rollout stays paused through restarts, refuses conflicts, and the same command continues it',
  async (t) => {
    const args = await interruptedRollout(t, files(82), '3s');
    await startRouter('edge-4');
    await cluster.transfer();
    await allReport();
    t.deepEqual([having(82), running(82)], [['edge-1'], ['edge-1']]);
    t.is(routers.get('old')?.config('web.v1')?.['port'], 80);
    await eventually(
      async () => /rollout of config web .* is paused \w+ stage 1 of 3/.test((await quorate('status')).stdout),
      {
        what: 'the status to show the rollout',
      },
    );
    for (const conflicting of [
      ['model', 'update', 'config', 'web', '--set', 'data.port=99'],
      ['model', 'update', 'config', 'web', '--set', 'data.port=99', '--stages', '1'],
    ])
      t.regex((await quorate(...conflicting)).stderr, /\(rollout-running\)/, conflicting.join(' '));
    t.notRegex((await quorate('export')).stdout, /"next"/);
    const again = await quorate(...args);
    t.is(again.code, 0, again.stderr);
    t.regex(again.stderr, /Continuing the rollout of config web at stage 1 of 3/);
    t.deepEqual(running(82), ids);
  },
);

const policy = "kind: policy\nname: all\nspec: {type: Dial, routerRoles: ['#all']}";

test.serial('another operator aborts a rollout, or completes it without the files', async (t) => {
  await interruptedRollout(t, files(83, policy));
  const aborted = await quorate('rollout', 'abort');
  t.regex(aborted.stdout, /^✔ The rollout of config web and 1 other change was undone.*4 routers never had the change/);
  t.deepEqual([having(83), running(82)], [['edge-1'], ids]);
  t.regex((await quorate('rollout', 'abort')).stderr, /there is no unfinished rollout/);

  await interruptedRollout(t, files(84, policy));
  t.is((await api.request('model.list', { kind: 'policy' })).entities.length, 0, 'a policy waits for the last stage');
  await startRouter('edge-4');
  await allReport();
  const promoted = await quorate('rollout', 'promote', '--yes');
  t.is(promoted.code, 0, promoted.stderr);
  t.deepEqual(running(84), ids);
  t.is((await quorate('diff', '-f', files(84, policy))).code, 0);
});

test.serial(
  'the undo of only the last write of a rollout returns its config to the data before the stages',
  async (t) => {
    await allReport();
    t.is(
      (await quorate('apply', '-f', files(87, 'kind: service\nname: extra'), '--stages', '1,50%', '--bake', '0s')).code,
      0,
    );
    const [last] = (await api.request('model.history', { kind: 'config', ref: 'web', limit: 1 })).changes;
    const undone = await quorate('model', 'undo', last ? formatPosition(last.position) : '', '--only', '--yes');
    t.is(undone.code, 0, undone.stderr);
    t.deepEqual(await stored(), { type: 'web.v1', data: { port: 84 } });
    t.is((await api.request('model.list', { kind: 'service' })).entities.length, 1);
  },
);

const undone = () =>
  eventually(async () => view().then(({ rollout }) => rollout?.state === 'undone' && rollout), { what: 'the undo' });

test.serial('an interrupted rollout is undone if its first stage goes offline', async (t) => {
  await interruptedRollout(t, files(20, policy));
  await routers.get('edge-1')?.close();
  t.deepEqual([(await undone()).reason, having(20)], ['edge-1: went offline', ['edge-1']]);
  await startRouter('edge-1');
});

test.serial('an interrupted rollout skips no stage, and is undone if its first stage goes back', async (t) => {
  await interruptedRollout(t, files(19, policy));
  const id = (await view()).rollout?.id ?? '';
  await t.throwsAsync(api.request('rollout.advance', { id, stage: 3 }), { message: /not the next stage/ });
  await t.throwsAsync(api.request('rollout.end', { id: 'other', as: 'completed' }), { message: /no rollout other/ });
  failingPorts.add(19);
  t.regex((await undone()).reason ?? '', /edge-1 went back/);
  t.deepEqual(having(19), ['edge-1']);
});

test.serial('a router that stops during the bake time fails the rollout', async (t) => {
  await allReport();
  const command = quorate('apply', '-f', files(85), '--stages', '1', '--bake', '1h');
  await eventually(async () => (await view()).progress?.state === 'baking', { what: 'the first stage to bake' });
  await routers.get('edge-1')?.close();
  const { stdout, stderr } = await command;
  t.regex(stdout, /✖ edge-1: went offline/);
  t.regex(stderr, /After the undo: 1 offline \(edge-1\)/);
  await startRouter('edge-1');
  await eventually(() => running(84).length === ids.length, { what: 'the previous config on all routers' });
  t.deepEqual(having(85), ['edge-1']);
});

test.serial('a restore ends the rollout, even if the snapshot was taken during it', async (t) => {
  const stable = await stored();
  const port = applied.get('edge-4')?.at(-1);
  await interruptedRollout(t, files(86));
  const { path } = await api.request('snapshot.create', {}, { node: 'leader' });
  const resumed = quorate('rollout', 'resume');
  const restored = await quorate('restore', path, '--yes', '--i-understand', cluster.name);
  t.is(restored.code, 0, restored.stderr);
  t.regex((await resumed).stderr, /a restore or another operator has ended it \(rollout-failed\)/);
  t.deepEqual(await stored(), stable);
  await eventually(() => running(port).length === ids.length, { what: 'the stable config on all routers' });
  await cluster.agrees();
});
