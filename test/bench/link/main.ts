/**
 * `npm run bench link`: one router in a network namespace of its own, behind a shaped link, with TLS. The NATS server has
 * its default `write_deadline`. The router loads its model, and then takes a burst of large configs.
 */

import { execFileSync, spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { makeAuthority, makeServerCertificate } from '../../../console/auth/certificates/certificate.js';
import { fileNames, tlsLines } from '../../../console/auth/static/nats-config.js';
import { insideMark, isolated } from '../../project/hosts/isolated.js';
import { checkoutRoot } from '../../support/checkout.js';
import { startCluster } from '../../support/cluster.js';
import { startNatsServer } from '../../support/nats.js';
import { readOptions } from '../../support/options.js';
import { startProcess } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

const given = readOptions(
  {
    command: 'npm run bench link',
    purpose: 'How a router loads its model and takes changes over a slow link. It needs iproute2 and Python.',
    examples: [['--kbits 32 --round-trip-ms 1200 --loss-percent 2', 'the worst link that is tested']],
  },
  {
    kbits: { type: 'string', number: 'whole', default: '128', describe: 'a second, in each direction' },
    'round-trip-ms': { type: 'string', number: 'whole', default: '300', describe: 'of an empty link' },
    'loss-percent': { type: 'string', default: '0', describe: 'of the packets in each direction' },
    configs: { type: 'string', number: 'whole', default: '5', describe: 'of 60 KB each' },
    scope: { type: 'string', default: 'own', describe: 'own or whole' },
  },
);
if (process.env[insideMark] === undefined) {
  const [program, ...args] = isolated(process.argv);
  process.exit(spawnSync(program, args, { stdio: 'inherit', env: { ...process.env, [insideMark]: '1' } }).status ?? 1);
}

const [near, far] = ['10.213.78.1', '10.213.78.2'];
const url = `tls://${near}:4222`;
const configBytes = 60_000;
/** Compression saves only a quarter of such a text. */
const randomText = (): string => randomBytes(configBytes).toString('base64').slice(0, configBytes);
const timeoutMs = 3_600_000;
const folder = temporaryDirectory('link');

async function startLink() {
  const shape = [given.kbits, given['round-trip-ms'], given['loss-percent']];
  const link = await startProcess('python3', [join(checkoutRoot, 'test/bench/link/shape.py'), 'near', 'far', ...shape]);
  await eventually(() => link.stdout().includes('ready'), { what: 'the devices of the link' });
  for (const words of [
    'netns add site',
    'link set far netns site',
    `addr add ${near} peer ${far} dev near`,
    'link set near up',
    `-n site addr add ${far} peer ${near} dev far`,
    '-n site link set far up',
  ])
    execFileSync('ip', words.split(' '));
  return link;
}

/** The controller has a server without TLS, which is clustered with the router's. */
async function startServers() {
  const authority = { name: 'test', ...makeAuthority('test', Date.now()) };
  const { certificate, privateKey } = makeServerCertificate(authority, [near], Date.now());
  writeFileSync(join(folder, fileNames.authority), authority.certificate);
  writeFileSync(join(folder, fileNames.certificate), certificate);
  writeFileSync(join(folder, fileNames.privateKey), privateKey);
  const inner = await startNatsServer({ cluster: { name: 'link', routes: [] } });
  const outer = await startNatsServer({
    cluster: { name: 'link', routes: [inner.clusterUrl ?? ''] },
    config: [`listen: "${near}:4222"`, ...tlsLines(folder)].join('\n'),
  });
  return [inner, outer] as const;
}

const link = await startLink();
const servers = await startServers();
const cluster = await startCluster({
  timing: 'shipped',
  controllers: 1,
  natsUrl: servers[0].url,
  nodeArguments: ['--advertise', url, '--insecure'],
});
const { api } = cluster;
const create = (kind: string, id: string, spec = {}) => api.request('model.create', { kind, id, name: id, spec });
const ids = Array.from({ length: Number(given.configs) }, (_, number) => `t${number}`);
for (const id of ids) {
  await eventually(() => create('configType', id, { schema: {} }), { what: 'configs to be enabled' });
  await create('config', id, { type: id, data: { text: randomText() } });
}
let { position } = await create('router', 'site', { configs: ids });

const credentials = { tls: { caFile: join(folder, fileNames.authority) } };
const options = {
  id: 'site',
  cluster: cluster.name,
  servers: [url],
  credentials,
  dataDirectory: folder,
  scope: given.scope,
};
const program = [process.execPath, join(import.meta.dirname, 'router.js'), JSON.stringify(options)];
const router = await startProcess('ip', ['netns', 'exec', 'site', ...program]);
const printed = (word: string): number =>
  router
    .stdout()
    .split('\n')
    .filter((line) => line === word).length;
const counts = async () => (await api.request('routers.rollout', { position, routers: ['site'], lost: 'any' })).counts;

async function secondsUntil(what: string, isDone: () => unknown): Promise<number> {
  const startedAtMs = performance.now();
  await eventually(isDone, { what, timeoutMs, intervalMs: 250 });
  return Math.round((performance.now() - startedAtMs) / 100) / 10;
}

const loadSeconds = await secondsUntil('the model', () => printed('live') > 0);
await secondsUntil('the first report', async () => (await counts()).pending === 0);
for (const id of ids)
  ({ position } = await api.request('model.update', {
    kind: 'config',
    id,
    patch: { spec: { data: { text: randomText() } } },
  }));
const changeSeconds = await secondsUntil('the report', async () => (await counts()).pending === 0);
const { applied, lost = 0 } = await counts();
const linkSeconds = (ids.length * configBytes * 8) / Number(given.kbits) / 1_000;
const [reverts, disconnects] = [printed('revert'), printed('disconnected')];
console.log(JSON.stringify({ linkSeconds, loadSeconds, changeSeconds, applied, lost, reverts, disconnects }));
await Promise.all([router.kill(), cluster.end()]);
await Promise.all([link, ...servers].map((each) => each.kill()));
