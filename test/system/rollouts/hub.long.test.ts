/** Two routers reach NATS only through the hub edge-1, which stays healthy if it stops forwarding. */
import test, { type ExecutionContext } from 'ava';
import { connectRouter } from '../../../messaging/index.js';
import { startRouteProxy } from '../../faults/chaos/route-proxy.js';
import { quorateOn } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { reservePort } from '../../support/ports.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';
import { fleet, ids } from './policy-fleet.js';

const stable = 80;
/** From this port on, the hub forwards nothing. */
const blocking = 90;
const patience = { timeoutMs: 120_000 };

async function startHubFleet(t: ExecutionContext) {
  t.timeout(300_000);
  // Routers also try the advertised address, which must not lead around the hub.
  const cluster = await startCluster({
    controllers: 1,
    nodeArguments: ['--advertise', `nats://127.0.0.1:${await reservePort()}`],
  });
  t.teardown(() => cluster.end());
  const link = await startRouteProxy(Number(new URL(cluster.natsUrl).port));
  t.teardown(() => link.close());
  const hub = { port: 0, failsWith: -1, areSitesClosed: false };
  for (const id of ids) {
    const isHub = id === 'edge-1';
    const servers = [isHub ? cluster.natsUrl : `nats://127.0.0.1:${link.port}`];
    const router = await connectRouter({ cluster: cluster.name, servers, id, dataDirectory: temporaryDirectory(id) });
    t.teardown(() => router.close());
    router.onConfig('web.v1', {
      apply(data) {
        if (!isHub) return;
        hub.port = Number(data?.['port'] ?? 0);
        if (hub.port >= blocking || hub.areSitesClosed) link.cut();
        else link.mend();
      },
      health: () => !isHub || hub.port !== hub.failsWith,
      healthIntervalMs: 200,
      probationMs: 0,
    });
    await router.whenLive();
  }
  const { api } = cluster;
  const quorate = quorateOn(cluster, patience);
  const routers = async () => (await api.request('status.get', {}, { node: 'leader' })).routers;
  const online = (count: number) =>
    eventually(async () => (await routers()).online === count, { what: `${count} online routers`, ...patience });

  /** Interrupts a rollout in its first stage, and waits until that has passed or has cut the others off. */
  const abandon = async (port: number): Promise<void> => {
    await quorate(`apply -f ${fleet(port)} --stages @edge-1 --bake 20s --detach`);
    const view = () => api.request('rollout.get', {});
    await api.request('rollout.pause', { id: (await view()).rollout?.id ?? '', interrupted: true });
    await eventually(
      () => view().then((now) => now.rollout?.passed === 1 || now.progress?.routers.silent?.count === 2),
      {
        what: 'the effect of the first stage',
        ...patience,
      },
    );
  };
  const closeSites = async (): Promise<void> => {
    hub.areSitesClosed = true;
    link.cut();
    await online(1);
  };
  await quorate(`apply -f ${fleet(stable)} --wait`);
  return { api, link, hub, quorate, routers, online, abandon, closeSites };
}

test('a hub that needs the change keeps it, and the advice brings the others back', async (t) => {
  const { hub, quorate, routers, online } = await startHubFleet(t);
  hub.failsWith = stable;
  await eventually(async () => (await routers()).unhealthy?.count === 1, { what: 'an unhealthy hub' });
  const failed = await quorate(`apply -f ${fleet(blocking)} --stages @edge-1 --bake 2m --wait-timeout 10s`);
  t.regex(failed.stdout, /most routers have fallen silent/);
  t.regex(failed.stderr, /edge-1 fails .* may still run the change.*begin `--stages` with `@edge-1`/);
  t.is(hub.port, blocking);
  const corrected = await quorate(`apply -f ${fleet(81)} --stages @edge-1 --bake 1ms`);
  t.is(corrected.code, 0, corrected.stderr);
  await online(3);
});

test('a replacement that leaves the victims of an abandoned rollout cut off is undone', async (t) => {
  const { quorate, online, abandon } = await startHubFleet(t);
  await abandon(blocking);
  const failed = await quorate(`apply -f ${fleet(blocking + 1)} --stages 1 --bake 1ms --wait-timeout 10s`);
  t.regex(failed.stderr, /may have harmed other routers: 2 silent.*apply the earlier files.*stopped and undone/s);
  await online(3);
});

for (const [title, command] of [
  ['its replacement', `apply -f ${fleet(82)} --stages 1 --bake 1ms`],
  ['its resumption', 'rollout resume'],
])
  test(`sites that close long after a rollout was abandoned do not fail ${title}`, async (t) => {
    const { quorate, abandon, closeSites } = await startHubFleet(t);
    await abandon(81);
    await closeSites();
    const { code, stdout, stderr } = await quorate(`${command} --wait-timeout 20s`);
    t.is(code, 0, stdout + stderr);
  });

test('routers that died a moment ago fail no rollout, not even as its canary', async (t) => {
  const { quorate, hub, link } = await startHubFleet(t);
  hub.areSitesClosed = true;
  link.cut();
  const { code, stdout, stderr } = await quorate(
    `apply -f ${fleet(81)} --stages @edge-2 --bake 1ms --wait-timeout 20s`,
  );
  t.deepEqual([code, hub.port], [0, 81], stdout + stderr);
});

test('routers that miss the call at the start are watched once they are heard', async (t) => {
  const { api, quorate, hub, link, closeSites } = await startHubFleet(t);
  link.cut();
  const applying = quorate(`apply -f ${fleet(81)} --stages @edge-1 --bake 2m --wait-timeout 10s`);
  const watched = async () => (await api.request('rollout.get', {})).rollout?.onlineAtStart?.count;
  await eventually(async () => hub.port === 81 && (await watched()) === 3, {
    what: 'three watched routers',
    ...patience,
  });
  await closeSites();
  t.regex((await applying).stdout, /most routers have fallen silent/);
});
