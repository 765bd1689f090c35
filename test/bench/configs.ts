/** `npm run bench configs`: times `quorate routers configs` beside `quorate routers`, as whole processes in turn. */
import { outputOf, quorateOn } from '../support/cli.js';
import { startCluster } from '../support/cluster.js';
import { createFleet, fleetRouterId } from '../support/fleet.js';
import { readOptions } from '../support/options.js';
import { runQuorate } from '../support/process.js';
import { eventually } from '../support/wait.js';
import { median } from './measure.js';

const given = readOptions(
  {
    command: 'npm run bench configs',
    purpose: 'How long `quorate routers configs` takes, beside `quorate routers`.',
    examples: [['--routers 200', 'a quick look']],
  },
  {
    routers: { type: 'string', number: 'whole', default: '10000', describe: 'each with a shared config and its own' },
    rounds: { type: 'string', number: 'whole', default: '7', describe: 'of which the median counts' },
  },
);
const routers = Number(given.routers);
const timeoutMs = 600_000;
const createdAtOnce = 100;

const cluster = await startCluster({ controllers: 1 });
const create = (kind: string, id: string, spec: Record<string, unknown>) =>
  cluster.api.request(
    'model.create',
    { kind, id, name: id, spec },
    { timeoutMs, partOf: 'one-change', requestId: `one-change-${kind}-${id}` },
  );
const isEnabled = async () =>
  (await cluster.api.request('status.get', {}, { node: 'leader' })).gates.includes('change-messages');
await eventually(isEnabled, { what: 'the gates' });
for (const type of ['web', 'site']) await create('configType', type, { schema: {} });
await create('config', 'web', { type: 'web', data: {} });
const ids = Array.from({ length: routers }, (_, index) => fleetRouterId(index));
for (let from = 0; from < routers; from += createdAtOnce)
  await Promise.all(
    ids.slice(from, from + createdAtOnce).map(async (id) => {
      await create('config', id, { type: 'site', data: { id } });
      await create('router', id, { configs: ['web', id] });
    }),
  );
const servers = [cluster.natsUrl];
const fleet = createFleet({
  cluster: cluster.name,
  servers,
  routers,
  processes: 2,
  scope: 'own',
  configType: 'site',
  keepaliveMs: 120_000,
});
await fleet.start(timeoutMs);

async function timed(...words: string[]): Promise<number> {
  const startedAt = performance.now();
  await outputOf(quorateOn(cluster, { call: runQuorate, timeoutMs })(...words));
  return Math.round(performance.now() - startedAt);
}

const [plain, configs]: [number[], number[]] = [[], []];
for (let round = 0; round < Number(given.rounds); round += 1) {
  plain.push(await timed('routers'));
  configs.push(await timed('routers', 'configs'));
}
console.log(`${routers} routers: \`routers\` ${median(plain)} ms, \`routers configs\` ${median(configs)} ms`);
console.log(`the first \`routers configs\`, which reads the journal: ${configs[0]} ms`);
await fleet.end();
await cluster.end();
