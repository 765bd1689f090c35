/** The rows of `npm run bench sites` for Quorate: three controllers, one nats-server, and real router clients. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { stringify } from 'yaml';
import type { EntityDraft } from '../../../messaging/index.js';
import { startCluster, type TestCluster } from '../../support/cluster.js';
import { createFleet, type Fleet, machineMs } from '../../support/fleet.js';
import { runQuorate } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';
import { type Figures, forEachInFlight, keys, patienceMs, quantile } from '../fleet/common.js';
import { configOf, measureDelivery, rest, routerIds, type Side, type Sizes, sharedId } from './common.js';

/** A config that no connected router uses. */
const foreignId = 'foreign';
const foreignChanges = 1_000;
const trafficWindowMs = 10_000;

export const leaderStatus = ({ api }: TestCluster) =>
  api.request('status.get', {}, { node: 'leader', timeoutMs: patienceMs });

export async function createModel(cluster: TestCluster, sizes: Sizes): Promise<void> {
  const create = (draft: EntityDraft) => cluster.api.request('model.create', draft, { timeoutMs: patienceMs });
  await eventually(async () => (await leaderStatus(cluster)).gates.includes('typed-config'), { what: 'configs' });
  for (const name of ['site.v1', 'shared.v1'])
    await create({ kind: 'configType', id: name, name, spec: { schema: { type: 'object', required: ['listen'] } } });
  await create(configOf(sharedId, 'first'));
  await forEachInFlight([foreignId, ...routerIds(sizes)], async (id) => {
    await create(configOf(id, 'first'));
    await create({ kind: 'router', id, name: id, spec: { configs: [id, sharedId] } });
  });
}

export function sideOf({ api }: TestCluster, fleet: Fleet): Side {
  return {
    write(id, round) {
      const { kind, tags, spec } = configOf(id, round);
      return api.request('model.update', { kind, id, patch: { tags, spec } }, { timeoutMs: patienceMs });
    },
    async delaysOf(write, round) {
      const sentAt = machineMs();
      await write();
      // Wait before asking for the arrival times, because answering takes CPU time from the router processes.
      await sleep(200 + fleet.routers / 10);
      return (await fleet.arrivals(round, patienceMs)).map((at) => at - sentAt);
    },
  };
}

async function applyMs(cluster: TestCluster, sizes: Sizes): Promise<number> {
  const file = path.join(temporaryDirectory('sites'), 'configs.yaml');
  const words = ['apply', '-f', file, '--yes', '--wait', '--nats', cluster.natsUrl, '--cluster', cluster.name];
  const times: number[] = [];
  for (const round of keys(sizes.rounds)) {
    const documents = routerIds(sizes).map((id) => stringify(configOf(id, round)));
    writeFileSync(file, documents.join('---\n'));
    await rest(sizes);
    const startedAt = performance.now();
    const { code, stdout, stderr } = await runQuorate(words, { timeoutMs: patienceMs });
    times.push(performance.now() - startedAt);
    if (code !== 0) throw new Error(`quorate apply failed:\n${stdout.slice(-1_000)}${stderr}`);
  }
  console.error(`apply: ${times.map(Math.round).join(', ')} ms`);
  return quantile(times, 0.5);
}

/** The bytes that the NATS server sends to one router, on average, in a window that begins with `work`. */
async function bytesDuring({ nats }: TestCluster, sizes: Sizes, work: () => Promise<unknown>): Promise<number> {
  async function sent(): Promise<number> {
    const answer = await fetch(`${nats.monitorUrl}/connz?limit=${2 * sizes.routers + 100}`);
    const { connections } = (await answer.json()) as { connections: { name?: string; out_bytes: number }[] };
    const ofRouters = connections.filter(({ name = '' }) => /router-\d+/.test(name));
    return ofRouters.reduce((sum, each) => sum + each.out_bytes, 0) / ofRouters.length;
  }
  await rest(sizes);
  const before = await sent();
  await Promise.all([work(), sleep(trafficWindowMs)]);
  return (await sent()) - before;
}

interface Settings {
  readonly isDeliveryOnly: boolean;
  readonly electionTimeout: string | undefined;
}

export async function measureQuorate(sizes: Sizes, { isDeliveryOnly, electionTimeout }: Settings): Promise<Figures> {
  const cluster = await startCluster({
    timing: 'shipped',
    controllers: 3,
    natsConfig: 'http: "127.0.0.1:-1"',
    nodeArguments: [
      '--requests-per-second',
      '10000000',
      ...(electionTimeout ? ['--election-timeout', electionTimeout] : []),
    ],
  });
  await createModel(cluster, sizes);
  const termOf = async (): Promise<number> => (await leaderStatus(cluster)).raft?.term ?? Number.NaN;
  const firstTerm = await termOf();
  const fleet = createFleet({
    ...sizes,
    cluster: cluster.name,
    servers: [cluster.natsUrl],
    scope: 'own',
    execArgv: ['--max-semi-space-size=64'],
    onProgress: (what, { live }) => console.error(`Quorate: waiting for ${what}; ${live} are live`),
  });
  await fleet.start(patienceMs);
  const side = sideOf(cluster, fleet);
  await rest(sizes);
  const connectedTerm = await termOf();
  const figures = await measureDelivery(side, sizes);
  await fleet.startReports();
  for (const [name, ms] of Object.entries(await measureDelivery(side, sizes))) figures[`${name}Reported`] = ms;
  if (!isDeliveryOnly) {
    const changeForeign = () => forEachInFlight(keys(foreignChanges), (round) => side.write(foreignId, round));
    figures['apply'] = await applyMs(cluster, sizes);
    figures['foreignBytes'] = await bytesDuring(cluster, sizes, changeForeign);
    figures['idleBytes'] = await bytesDuring(cluster, sizes, async () => {});
  }
  figures['connectElections'] = connectedTerm - firstTerm;
  figures['elections'] = (await termOf()) - connectedTerm;
  await fleet.end();
  await cluster.end();
  return figures;
}
