/** Rollouts and `--wait` with routers whose keepalives are five minutes apart. */
import test, { type ExecutionContext } from 'ava';
import { connectRouter, type RouterClient } from '../../../messaging/index.js';
import type { Msg } from '../../../messaging/nats/connection.js';
import type { Heartbeat, RouterDirect } from '../../../messaging/wire/schemas/router.js';
import { subjectsOf } from '../../../messaging/wire/subjects.js';
import { quorateOn } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

/** The routers `a`, `b` and `c`, which share one config. */
async function startFleet(t: ExecutionContext) {
  const cluster = await startCluster({ controllers: 1 });
  const { api, connection, name, natsUrl } = cluster;
  const routers = new Map<string, RouterClient>();
  t.teardown(() => Promise.all([...routers.values()].map((router) => router.close())).then(() => cluster.end()));
  const quorate = quorateOn({ natsUrl, name }, { timeoutMs: 60_000 });
  const create = (kind: string, id: string, spec: Record<string, unknown>) =>
    api.request('model.create', { kind, id, name: id, spec });
  await eventually(
    async () => (await api.request('status.get', {}, { node: 'leader' })).gates.includes('rollout-policy'),
    { what: 'the feature' },
  );
  await create('configType', 'web.v1', { schema: { type: 'object' } });
  await create('config', 'web', { type: 'web.v1', data: {} });
  for (const id of 'abc') await create('router', id, { configs: ['web'] });
  for (const id of 'abc') {
    const router = await connectRouter({
      cluster: name,
      servers: [natsUrl],
      id,
      scope: id === 'c' ? 'whole' : 'own',
      keepaliveMs: 300_000,
      dataDirectory: temporaryDirectory(id),
    });
    router.onConfig('web.v1', { apply() {} });
    routers.set(id, router);
  }
  await eventually(async () => (await api.request('routers.rollout', {})).counts.applied === 3, { what: 'reports' });

  /** Ends a router and takes back its farewell, so that it looks as if it had been killed. */
  async function kill(id: string, { answersOnce = false } = {}): Promise<void> {
    const heartbeats = connection.subscribe(subjectsOf(name).routerRequests('heartbeat'));
    await connection.flush();
    await routers.get(id)?.close();
    for await (const message of heartbeats) {
      const { leaving, ...heartbeat } = message.json<Heartbeat>();
      if (leaving !== true) continue;
      const beat = () => connection.publish(message.subject, JSON.stringify({ ...heartbeat, keepaliveMs: 300_000 }));
      const callback = (_: unknown, request: Msg) => {
        if (request.json<RouterDirect>().what !== 'heartbeat-again') return;
        requests?.unsubscribe();
        beat();
      };
      const requests = answersOnce ? connection.subscribe(subjectsOf(name).routerDirect(id), { callback }) : undefined;
      beat();
      return connection.flush();
    }
  }
  return { cluster, quorate, kill };
}

const rollOut = 'model update config web --set data.v=1 --stages 1,100% --bake 100ms --wait-timeout 10s';

test('a canary that died before the change is replaced', async (t) => {
  const { quorate, kill } = await startFleet(t);
  await kill('a');
  const { stdout } = await quorate(rollOut);
  t.regex(stdout, /checking that the routers.*stage 1 of 2: a.*adding b.*2 applied, 1 offline \(a\).*is complete/s);
});

test('a dead router does not fail a later stage, and a live one that is disabled is not called offline', async (t) => {
  const { quorate, kill } = await startFleet(t);
  await kill('b');
  t.regex((await quorate(rollOut)).stdout, /2 applied, 1 offline \(b\).*is complete/s);
  for (const id of 'ac') {
    const { stdout, stderr } = await quorate(`model update router ${id} --set disabled=true -y --wait`);
    t.regex(stdout, /1 disabled/);
    t.notRegex(stderr, /nobody has confirmed/);
  }
});

test('a canary that answers before the change, and never after it, undoes the rollout', async (t) => {
  const { quorate, kill } = await startFleet(t);
  await kill('a', { answersOnce: true });
  await quorate(`${rollOut} --detach`);
  const status = async () => (await quorate('rollout status')).stdout;
  await eventually(async () => /undone/.test(await status()), { what: 'the undo', timeoutMs: 60_000 });
  t.regex(await status(), /a did not confirm/);
});

test('after a restart of the controller, a dead router does not hold up a change', async (t) => {
  const { cluster, quorate, kill } = await startFleet(t);
  await kill('a');
  await cluster.restart(await cluster.leader());
  const { stdout, stderr } = await quorate('model update config web --set data.v=1 --wait --timeout 30s');
  t.regex(stdout, /2 applied, 1 offline \(a\)/, stderr);
  t.notRegex(stderr, /error/);
});
