/** A wrong address and a missing router, as the operator sees them. Real processes. */
import test from 'ava';
import { connectRouter, type QuorateError } from '../../../messaging/index.js';
import { callQuorate, quorateOn } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { startQuorate } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

test('a controller with a typo in --advertise starts, and the join and the status name the typo', async (t) => {
  const cluster = await startCluster({ controllers: 1 });
  const to = ['--cluster', cluster.name, '--nats', cluster.natsUrl];
  const typo = 'nats://127.0.0.1:422222';
  await startQuorate(['node', ...to, '--id', 'n2', '--data-dir', temporaryDirectory('n2'), '--advertise', typo]);
  const { stdout } = await eventually(
    async () => {
      const status = await callQuorate(['status', ...to, '--json']);
      return status.stdout.includes('bad-address') && status;
    },
    { what: 'the alarm' },
  );
  const { controllers } = JSON.parse(stdout);
  t.like(
    controllers.find(({ node }: { node: string }) => node === 'n2'),
    { addresses: [cluster.natsUrl] },
  );
  const checked = await callQuorate(['members', 'join', 'n2', '--dry-run', ...to]);
  t.is(checked.code, 0, checked.stderr);
  t.true(checked.stdout.includes(typo), checked.stdout);
  await cluster.end();
});

test('enabled routers of the model that never connect are counted and listed, and change no released field', async (t) => {
  const cluster = await startCluster({ controllers: 1, routers: 1 });
  const run = quorateOn(cluster);
  const json = async (...args: string[]) => JSON.parse((await run(...args, '--json')).stdout);
  for (const id of ['a', 'b', 'y', 'z', 'off']) await run('model', 'create', 'router', '--id', id, '--name', id);
  await run('model', 'update', 'router', 'off', '--set', 'disabled=true');
  await eventually(
    async () =>
      (await json('status')).controllers[0].routers.missing?.count === 4 && (await json('routers')).online === 1,
    {
      what: 'four missing routers',
    },
  );
  const { health } = await json('status');
  t.like(
    health.reasons.find(({ code }: { code: string }) => code === 'routers-missing'),
    { level: 'info' },
  );
  const listed = await json('routers');
  t.deepEqual([listed.known, listed.routers.length, listed.missing], [1, 1, ['a', 'b', 'y', 'z']]);
  t.regex((await run('routers', '--offline')).stdout, /4 routers of the model missing: a, b, y, z/);
  await cluster.end();
});

test('`quorate router` skips typos in --nats, and refuses a list without a usable address', async (t) => {
  const cluster = await startCluster({ controllers: 1 });
  const args = ['router', '--cluster', cluster.name, '--id', 'edge', '--data-dir', temporaryDirectory('edge')];
  const typos = 'nats://127.0.0.1:422222,nats//127.0.0.1:4222';
  t.regex((await callQuorate([...args, '--nats', typos])).stderr, /is not an address of a NATS server/);
  const router = await startQuorate([...args, '--nats', `${typos},${cluster.natsUrl}`]);
  await eventually(async () => (await cluster.api.request('routers.list', {})).routers.some(({ online }) => online), {
    what: 'the router',
  });
  t.regex(router.stdout() + router.stderr(), /router\.endpoints\.skipped/);
  await router.stop();
  await cluster.end();
});

test('a router that does not become live names a missing file of its credentials', async (t) => {
  const dataDirectory = temporaryDirectory('edge');
  const credentials = { credsFile: `${dataDirectory}/router.creds` };
  const cluster = await startCluster({ controllers: 1 });
  await using router = await connectRouter({
    cluster: cluster.name,
    id: 'edge',
    servers: [cluster.natsUrl],
    dataDirectory,
    credentials,
  });
  const remedy = () => router.whenLive(1).then(String, (error: QuorateError) => error.remedy);
  await eventually(async () => (await remedy()).includes('router.creds'), { what: 'the name of the file' });
  t.is(router.phase, 'disconnected');
  await cluster.end();
});
