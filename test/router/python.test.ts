/** The router in Python, written from docs/routers.md with its standard library alone, holds what the controllers hold. */
import { spawnSync } from 'node:child_process';
import path from 'node:path';
import test from 'ava';
import { entitiesSha256 } from '../../messaging/entity-hash.js';
import { openConnection } from '../../messaging/nats/connection.js';
import { connectRouter } from '../../messaging/router/client.js';
import { subjectsOf } from '../../messaging/subjects.js';
import { fileAt, stage } from '../restore/support.js';
import { checkoutRoot } from '../support/checkout.js';
import { startCluster } from '../support/cluster.js';
import { startProcess } from '../support/process.js';
import { temporaryDirectory } from '../support/temporary-directory.js';
import { eventually, patiently } from '../support/wait.js';

const hasPython = spawnSync('python3', ['--version']).status === 0;

(hasPython ? test : test.skip)('through a migration, a killed connection and a new leader', async (t) => {
  t.timeout(180_000);
  const cluster = await startCluster({ standalone: true });
  const create = (id: string) =>
    cluster.api.request('model.create', {
      kind: 'service',
      id,
      name: `Türöffner "${id}" 東 \\`,
      tags: { site: 'Zürich' },
    });
  await create('before');
  const router = await startProcess('python3', [
    ...[path.join(checkoutRoot, 'deploy', 'router.py'), '--cluster', cluster.name, '--id', 'snake'],
    ...['--nats', cluster.natsUrl, '--data-dir', temporaryDirectory('python')],
  ]);
  const holdsTheSame = async (what: string): Promise<void> => {
    const wanted = await cluster.api.request('model.hash', {}, { node: 'leader' });
    await router.waitForLog(
      (logs) => logs.trimEnd().split('\n').at(-1)?.endsWith(` ${wanted.entitiesSha256}`) === true,
      30_000,
    );
    t.pass(what);
  };
  await holdsTheSame('what was there');
  await create('event');
  await holdsTheSame('what came as an event');
  // Verified by what each router reports of its model.
  const { startedAt, finishedAt } = await cluster.run({ workflow: 'migrate' });
  t.log(`migrated in ${(finishedAt ?? 0) - startedAt} ms`);
  await create('migrated');
  await holdsTheSame('the new history');

  await cluster.nats.restart();
  await create('restarted');
  await holdsTheSame('what came after the connection was gone');
  const view = await eventually(
    async () =>
      (await cluster.api.request('routers.list', {})).routers.find(({ id, inSync }) => id === 'snake' && inSync),
    { what: 'the controllers to see it in sync' },
  );
  t.is(view.position?.indexType, 'raft');

  // A message of an unknown version, and an alert that is none, get a refusal that says so.
  const subjects = subjectsOf(cluster.name);
  const other = await openConnection({
    servers: [cluster.natsUrl],
    name: 'other',
    inbox: subjects.inbox('router', 'other'),
  });
  const codeOf = async (verb: 'sync' | 'alert', body: object): Promise<unknown> => {
    const answer = await other.request(
      subjects.routerRequest('other', verb),
      JSON.stringify({ router: 'other', ...body }),
      patiently,
    );
    return (answer.json() as { readonly error?: { readonly code: string } }).error?.code;
  };
  const alert = { v: 1, id: '12345678', code: 'x', severity: 'info', message: '', details: [] };
  t.is(await codeOf('sync', { v: 9, want: { what: 'model', cursor: null } }), 'unsupported-version');
  t.is(await codeOf('alert', { ...alert, v: 9 }), 'unsupported-version');
  t.is(await codeOf('alert', { ...alert, id: '12345', severity: 'fatal' }), 'invalid-request');
  t.is(await codeOf('alert', alert), undefined);
  await other.close();

  await router.stop();
  await eventually(async () => !(await cluster.api.request('routers.list', {})).routers.some(({ online }) => online), {
    what: 'its goodbye to be heard',
  });
  await cluster.end();
});

(hasPython ? test : test.skip)(
  'beside the reference router, through a pause, a killed leader, a paused leader and a restore',
  async (t) => {
    t.timeout(240_000);
    const cluster = await startCluster({ controllers: 3 });
    const create = async (id: string): Promise<void> => {
      await cluster.api.request('model.create', { kind: 'service', id, name: id }, { timeoutMs: 60_000 });
    };
    const options = { cluster: cluster.name, servers: [cluster.natsUrl] };
    const reference = await connectRouter({
      ...options,
      id: 'reference',
      dataDirectory: temporaryDirectory('reference'),
    });
    const python = await startProcess('python3', [
      ...[path.join(checkoutRoot, 'deploy', 'router.py'), '--cluster', cluster.name, '--id', 'snake'],
      ...['--nats', cluster.natsUrl, '--data-dir', temporaryDirectory('python')],
    ]);
    /** Both hold this service, or its absence, at one position and with one hash. */
    const agree = async (id: string, isThere = true): Promise<void> => {
      const sameModel = (): boolean => {
        const { model } = reference;
        const { position } = model;
        if (position === null || (model.get('service', id) !== undefined) !== isThere) return false;
        const entities = model.kinds().flatMap((kind) => model.list(kind));
        const held = `model ${position.timeline.epoch} ${position.index} ${entities.length} ${entitiesSha256(entities)}`;
        return python.stdout().trimEnd().split('\n').at(-1) === held;
      };
      await eventually(async () => sameModel(), {
        what: `both routers to agree about ${id}`,
        timeoutMs: 60_000,
        show: () => python.logs().slice(-2_000),
      });
      t.pass(id);
    };

    await create('first');
    await agree('first');
    const leader = await cluster.leader();
    const made = await cluster.api.request('snapshot.create', { name: 'good.snapshot' }, { node: leader });

    python.pause();
    for (let number = 0; number < 20; number += 1) await create(`paused-${number}`);
    python.resume();
    await agree('paused-19');

    await cluster.kill(leader);
    await create('leader-killed');
    await agree('leader-killed');
    await cluster.restart(leader);
    await cluster.settles(60_000);

    const next = await cluster.leader();
    cluster.pause(next);
    await create('leader-paused');
    cluster.resume(next);
    await agree('leader-paused');
    await cluster.settles(60_000);

    await cluster.waitUntil(
      (statuses) => [...statuses.values()].every(({ gates }) => gates.includes('model-restore')),
      'all members to understand a restore',
      60_000,
    );
    await cluster.run(await stage(cluster.api, fileAt(made.path)));
    await agree('leader-paused', false);
    await create('restored');
    await agree('restored');
    await reference.close();
    await python.stop();
    await cluster.end();
  },
);
