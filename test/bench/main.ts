/**
 * `npm run bench`: measures the throughput and latency of writes and linearizable reads through the client API on three
 * controller processes, and the CPU time per request in each process. etcd is measured on the same machine in the same
 * run. Their rounds alternate, so that a temporary slowdown of the machine affects both, and the ratio between them is
 * the main result. The CPU time per request hardly depends on the machine's other load.
 *
 * Both systems are warmed up with each kind of load before the first round. Controllers run for months, so a round
 * should measure neither V8's compiler nor the comparison of models that a new leader begins after 30 s, and then
 * repeats only every ten minutes.
 */

import { createApiClient } from '../../messaging/clients/api/client.js';
import { type NatsConnection, openConnection } from '../../messaging/nats/connection.js';
import { findTool } from '../support/checkout.js';
import { startCluster, type TestCluster } from '../support/cluster.js';
import { readOptions } from '../support/options.js';
import { costOf, profilingEnv } from './costs.js';
import { type Etcd, startEtcd } from './etcd.js';
import { type Measurement, measure, median } from './measure.js';

const given = readOptions(
  {
    command: 'npm run bench',
    purpose: 'Writes and reads a second, their latency and CPU time, beside etcd on the same machine.',
    examples: [
      ['', 'three rounds of three seconds, with 1, 64 and 256 requests at a time'],
      ['--in-flight 64 --what write --no-etcd', 'one of them, Quorate alone'],
      ['--what write --clients 256', 'each write in a message of its own'],
      ['--what write --no-etcd --profile /tmp/profiles', 'where the controllers and this client spend their time'],
    ],
  },
  {
    seconds: { type: 'string', number: 'any', default: '3', describe: 'of each round' },
    rounds: { type: 'string', number: 'whole', default: '3', describe: 'of which the median counts' },
    'warm-up': {
      type: 'string',
      number: 'any',
      default: '20',
      describe: 'seconds of uncounted requests before the rounds',
    },
    'in-flight': { type: 'string', default: '1,64,256', describe: 'requests at a time' },
    clients: {
      type: 'string',
      number: 'whole',
      default: '1',
      describe: 'clients of each system, with a connection each; only writes of one client share messages',
    },
    what: { type: 'string', default: 'write,read', describe: 'what to measure' },
    'no-etcd': { type: 'boolean', default: false, describe: 'Quorate alone' },
    profile: { type: 'string', describe: 'a folder for CPU profiles of the controllers, written when they end' },
    json: { type: 'boolean', default: false, describe: 'for machines' },
  },
);
const durationMs = Number(given.seconds) * 1_000;
const rounds = Number(given.rounds);
const inFlightCounts = given['in-flight'].split(',').map(Number);
const valueBytes = 256;
const text = 'x'.repeat(valueBytes);

type What = 'write' | 'read';

/** CPU time per request in microseconds, for one process of each role and for all processes together. */
interface Spent {
  readonly leader: number;
  readonly follower: number;
  readonly client: number;
  readonly nats: number | undefined;
  readonly all: number;
}

type Measured = Measurement & { readonly cpuUs: Spent };

interface Row {
  readonly what: What;
  readonly inFlight: number;
  readonly quorate: readonly Measured[];
  readonly etcd: readonly Measured[];
}

/** Process ids of the servers. */
interface Servers {
  readonly leader: number;
  readonly followers: readonly number[];
  readonly nats?: number;
}

/** One of the two stores that are compared. */
interface Store {
  servers(): Promise<Servers>;
  readonly ask: Readonly<Record<What, (key: string) => Promise<unknown>>>;
}

const say = (line: string): void => void process.stderr.write(`${line}\n`);

async function main(): Promise<void> {
  const etcdBinary = given['no-etcd'] ? undefined : findTool('etcd');
  if (etcdBinary === undefined && !given['no-etcd'])
    say('etcd is not here (its Debian package could not be fetched): measuring Quorate alone.');
  say(`starting three controllers${etcdBinary === undefined ? '' : ' and three etcd members'}`);
  const cluster = await startCluster({
    timing: 'shipped',
    controllers: 3,
    // Raise the rate limit, because a single sender makes all requests.
    nodeArguments: ['--requests-per-second', '10000000'],
    env: profilingEnv(given.profile),
  });
  const etcd = etcdBinary === undefined ? undefined : await startEtcd(etcdBinary, [], Number(given.clients));
  const connections = await Promise.all(
    Array.from({ length: Number(given.clients) }, () => openConnection({ servers: [cluster.natsUrl], name: 'bench' })),
  );
  const stores = { quorate: quorateStore(cluster, connections), etcd: etcd && etcdStore(etcd) };
  await warmUp(stores);
  const rows: Row[] = [];
  for (const what of given.what.split(',') as What[])
    for (const inFlight of inFlightCounts) rows.push(await compare(stores, what, inFlight));
  const latency = await latencies(cluster);
  await etcd?.stop();
  await Promise.all(connections.map((each) => each.close()));
  await cluster.end();
  if (given.json)
    process.stdout.write(
      `${JSON.stringify({ valueBytes, durationMs, rounds, etcd: etcd?.version, rows, latency }, null, 2)}\n`,
    );
  else print(rows, etcd?.version, latency);
}

function quorateStore(cluster: TestCluster, connections: readonly NatsConnection[]): Store {
  const pidOf = (id: string): number => cluster.node(id).process?.pid ?? Number.NaN;
  const [kind, timeoutMs] = ['service', 30_000];
  const clients = connections.map((connection) =>
    createApiClient({ connection, cluster: cluster.name, from: 'bench' }),
  );
  let asked = 0;
  const next = () => clients[asked++ % clients.length] ?? cluster.api;
  return {
    async servers() {
      const followers = await cluster.followers();
      return { leader: pidOf(await cluster.leader()), followers: followers.map(pidOf), nats: cluster.nats.pid };
    },
    ask: {
      write: (key) =>
        next().request('model.create', { kind, id: key, name: key, tags: { value: text }, spec: {} }, { timeoutMs }),
      read: (key) => next().request('model.get', { kind, id: key }, { timeoutMs }),
    },
  };
}

function etcdStore(etcd: Etcd): Store {
  const value = Buffer.from(text);
  return {
    async servers() {
      const leader = etcd.pids[await etcd.leader()] ?? Number.NaN;
      return { leader, followers: etcd.pids.filter((pid) => pid !== leader) };
    },
    ask: { write: (key) => etcd.put(key, value), read: (key) => etcd.get(key) },
  };
}

async function warmUp(stores: { readonly quorate: Store; readonly etcd: Store | undefined }): Promise<void> {
  const whats = given.what.split(',') as What[];
  const warmUpMs = (Number(given['warm-up']) * 1_000) / (whats.length * inFlightCounts.length);
  for (const store of [stores.quorate, stores.etcd].filter((each) => each !== undefined))
    for (const what of whats)
      for (const inFlight of inFlightCounts) await run(store, what, inFlight, `warm-${what}-${inFlight}-`, warmUpMs);
}

async function compare(
  stores: { readonly quorate: Store; readonly etcd: Store | undefined },
  what: What,
  inFlight: number,
): Promise<Row> {
  const quorate: Measured[] = [];
  const etcd: Measured[] = [];
  for (let round = 0; round < rounds; round += 1) {
    const prefix = `${what}-${inFlight}-${round}-`;
    // Alternate the order, because the machine is in a different state for the system that runs first.
    const turns = [
      async () => void quorate.push(await run(stores.quorate, what, inFlight, prefix)),
      async () => void (stores.etcd && etcd.push(await run(stores.etcd, what, inFlight, prefix))),
    ];
    for (const turn of round % 2 === 0 ? turns : turns.reverse()) await turn();
    const beside = etcd.length === 0 ? '' : `; etcd ${describe(etcd.at(-1))}`;
    say(`${what}, ${inFlight} in flight, round ${round + 1} of ${rounds}: ${describe(quorate.at(-1))}${beside}`);
  }
  return { what, inFlight, quorate, etcd };
}

async function run(store: Store, what: What, inFlight: number, prefix: string, forMs = durationMs): Promise<Measured> {
  const { leader, followers, nats } = await store.servers();
  const held = `${prefix}held`;
  if (what === 'read') await store.ask.write(held);
  const cpuMsOf = (pids: readonly number[]): number => pids.reduce((sum, pid) => sum + costOf(pid).cpuMs, 0);
  const servers = [[leader], followers, nats === undefined ? [] : [nats]];
  const before = servers.map(cpuMsOf);
  const ownBefore = process.cpuUsage();
  const measurement = await measure(inFlight, forMs, async (number) => {
    await store.ask[what](what === 'read' ? held : `${prefix}${number}`);
  });
  const own = process.cpuUsage(ownBefore);
  const { requests } = measurement;
  const client = (own.user + own.system) / requests;
  const [ofLeader = 0, ofFollowers = 0, ofNats = 0] = servers.map(
    (pids, place) => ((cpuMsOf(pids) - (before[place] ?? 0)) * 1_000) / requests,
  );
  return {
    ...measurement,
    cpuUs: {
      leader: ofLeader,
      follower: ofFollowers / followers.length,
      client,
      nats: nats === undefined ? undefined : ofNats,
      all: ofLeader + ofFollowers + ofNats + client,
    },
  };
}

/** The latency breakdown that each controller reports in its status. */
async function latencies(cluster: TestCluster): Promise<Record<string, unknown>> {
  const statuses = await cluster.api.collectStatus(500);
  return Object.fromEntries(statuses.map((status) => [`${status.node} (${status.raft?.role})`, status.latency]));
}

function describe(one: Measured | undefined): string {
  return one === undefined
    ? '-'
    : `${Math.round(one.perSecond)}/s, p50 ${one.p50Ms.toFixed(2)} ms, p99 ${one.p99Ms.toFixed(2)} ms, ${Math.round(one.cpuUs.all)} µs CPU`;
}

function print(rows: readonly Row[], version: string | undefined, latency: Record<string, unknown>): void {
  const line = (cells: readonly string[]): void => void process.stdout.write(`| ${cells.join(' | ')} |\n`);
  const table = (titles: readonly string[], cells: (row: Row) => readonly string[]): void => {
    process.stdout.write('\n');
    line(['', 'in flight', ...titles]);
    line(['---', '---:', ...titles.map(() => '---:')]);
    for (const row of rows) line([row.what, String(row.inFlight), ...cells(row)]);
  };
  const of = (all: readonly Measured[], pick: (one: Measured) => number | undefined, digits = 0): string => {
    const values = all.map(pick).filter((value) => value !== undefined);
    return values.length === 0 ? '-' : median(values).toFixed(digits);
  };
  process.stdout.write(
    `\n${valueBytes}-byte values, medians of ${rounds} rounds of ${given.seconds} s${version === undefined ? '' : `, etcd ${version}`}\n`,
  );
  table(
    ['Quorate /s', 'p50 ms', 'p99 ms', 'etcd /s', 'p50 ms', 'p99 ms', 'Quorate : etcd', 'each round'],
    ({ quorate, etcd }) => {
      const ratios = etcd.map((peer, round) => (quorate[round]?.perSecond ?? Number.NaN) / peer.perSecond);
      return [
        ...[quorate, etcd].flatMap((all) => [
          of(all, (one) => one.perSecond),
          of(all, (one) => one.p50Ms, 2),
          of(all, (one) => one.p99Ms, 2),
        ]),
        ratios.length === 0 ? '-' : median(ratios).toFixed(2),
        ratios.length === 0 ? '-' : ratios.map((ratio) => ratio.toFixed(2)).join(', '),
      ];
    },
  );
  process.stdout.write('\nCPU time for one of them, in microseconds\n');
  table(
    [
      ...['Quorate: leader', 'each follower', 'client', 'nats-server', 'all'],
      ...['etcd: leader', 'each follower', 'client', 'all'],
    ],
    ({ quorate, etcd }) => [
      ...(['leader', 'follower', 'client', 'nats', 'all'] as const).map((part) =>
        of(quorate, (one) => one.cpuUs[part]),
      ),
      ...(['leader', 'follower', 'client', 'all'] as const).map((part) => of(etcd, (one) => one.cpuUs[part])),
    ],
  );
  process.stdout.write(`\nmeasured by the controllers over the last minute: ${JSON.stringify(latency)}\n`);
}

await main();
