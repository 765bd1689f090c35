/** `npm run bench idle`: measures what idle routers cost their links and the servers. It needs `ss` from iproute2. */
import { execFileSync } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { startCluster } from '../support/cluster.js';
import { createFleet, fleetRouterId } from '../support/fleet.js';
import { readOptions } from '../support/options.js';
import { eventually } from '../support/wait.js';
import { cpuMsOf, forEachInFlight, patienceMs } from './fleet/common.js';
import { compareTimings } from './idle-timings.js';
import { measureTroubles } from './troubled.js';

const given = readOptions(
  {
    command: 'npm run bench idle',
    purpose: "The time in which a fleet connects, the servers' CPU time while it is idle, and each router's traffic.",
    examples: [
      ['--keepalive-seconds 60', 'routers on metered links'],
      ['--trouble --keepalive-seconds 300', 'metered routers in trouble'],
      ['--routers 10000 --seconds 60 --no-handler', 'a large fleet'],
      ['--etcd-timing --seconds 60', 'the CPU time that slower heartbeats save'],
    ],
  },
  {
    routers: { type: 'string', number: 'whole', default: '20', describe: 'simulated routers, at low priority' },
    seconds: { type: 'string', number: 'whole', default: '600', describe: 'of the measurement' },
    'keepalive-seconds': { type: 'string', number: 'whole', default: '5', describe: 'that the routers ask for' },
    'no-handler': { type: 'boolean', default: false, describe: 'the routers apply and report nothing' },
    'etcd-timing': {
      type: 'boolean',
      default: false,
      describe: "compare the default timing with etcd's, without routers",
    },
    trouble: { type: 'boolean', default: false, describe: 'simulate two hours of one router in each kind of trouble' },
  },
);
if (given.trouble) {
  await measureTroubles(1_000 * Number(given['keepalive-seconds']));
  process.exit(0);
}
if (given['etcd-timing']) {
  await compareTimings(Number(given.seconds));
  process.exit(0);
}
const [routers, seconds] = [Number(given.routers), Number(given.seconds)];
/** Time for the first reports, and for the leader's first comparison of the models. */
const settleMs = 70_000;
/** IPv4 and TCP with timestamps, and a record of TLS 1.3. */
const [packetBytes, recordBytes] = [52, 22];
const configType = 'site.v1';

const cluster = await startCluster({ timing: 'shipped', natsConfig: 'http: "127.0.0.1:-1"' });
const leaderStatus = () => cluster.api.request('status.get', {}, { node: 'leader', timeoutMs: patienceMs });
const create = (kind: string, id: string, spec: Record<string, unknown>) =>
  cluster.api.request('model.create', { kind, id, name: id, spec }, { timeoutMs: patienceMs });

/** The bytes that the first router has sent and received so far. */
async function traffic(): Promise<{ readonly payload: number; readonly wire: number }> {
  const answer = await fetch(`${cluster.nats.monitorUrl}/connz`);
  const { connections } = (await answer.json()) as {
    connections: { name?: string; port: number; in_bytes: number; out_bytes: number }[];
  };
  const router = connections.find(({ name }) => name?.startsWith('quorate-router-'));
  if (router === undefined) throw new Error('no router is connected');
  const socket = execFileSync('ss', ['-tinH', 'sport', `:${router.port}`], { encoding: 'utf8' });
  const sumOf = (...names: string[]): number =>
    names.reduce((sum, name) => sum + Number(new RegExp(` ${name}:(\\d+)`).exec(socket)?.[1]), 0);
  const overhead = packetBytes * sumOf('segs_in', 'segs_out') + recordBytes * sumOf('data_segs_in', 'data_segs_out');
  return { payload: router.in_bytes + router.out_bytes, wire: sumOf('bytes_sent', 'bytes_received') + overhead };
}

await eventually(async () => (await leaderStatus()).gates.includes('typed-config'), { what: 'configs' });
await create('configType', configType, { schema: { type: 'object' } });
await forEachInFlight(
  Array.from({ length: routers }, (_, number) => fleetRouterId(number)),
  async (id) => {
    await create('config', id, { type: configType, data: { upstream: `${id}.internal:80` } });
    await create('router', id, { configs: [id] });
  },
);
const fleet = createFleet({
  cluster: cluster.name,
  servers: [cluster.natsUrl],
  routers,
  processes: 2,
  scope: 'own',
  configType: given['no-handler'] ? undefined : configType,
  keepaliveMs: 1_000 * Number(given['keepalive-seconds']),
  execArgv: ['--max-semi-space-size=64'],
  hasLowPriority: true,
});
const termOf = async (): Promise<number> => (await leaderStatus()).raft?.term ?? Number.NaN;
const [firstTerm, startedAtMs] = [await termOf(), performance.now()];
await fleet.start(patienceMs);
const connectSeconds = ((performance.now() - startedAtMs) / 1_000).toFixed();
console.log(`${routers} routers are live after ${connectSeconds} s, with ${(await termOf()) - firstTerm} elections`);
await sleep(settleMs);

const pids = [cluster.nats.pid, ...['n1', 'n2', 'n3'].map((id) => cluster.node(id).process?.pid ?? 0)];
const [before, cpuBefore] = [await traffic(), pids.map((pid) => cpuMsOf([pid]))];
await sleep(1_000 * seconds);
const cores = pids.map((pid, at) => ((cpuMsOf([pid]) - (cpuBefore[at] ?? 0)) / seconds / 1_000).toFixed(2));
const after = await traffic();
const monthly = (kind: keyof typeof after) => (((after[kind] - before[kind]) * 30 * 86_400) / seconds / 1e6).toFixed();
console.log(
  `cores used by nats-server and the controllers: ${cores.join(' + ')}; ${(await termOf()) - firstTerm} elections in all`,
);
console.log(`one router in 30 days: ${monthly('payload')} MB of payload, ${monthly('wire')} MB on the wire`);
await fleet.end();
await cluster.end();
