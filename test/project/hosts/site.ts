/**
 * A controller and a NATS server on each of three hosts, set up manually with static keys (`quorate auth init`) and
 * TLS. Each controller lists its own host's server first. Each host also has a user, whose client connects only to that
 * host's NATS server and writes continuously.
 */
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type ApiClient, createApiClient } from '../../../messaging/clients/api/client.js';
import type { NatsConnection } from '../../../messaging/nats/connection.js';
import { openConnection } from '../../../messaging/nats/connection.js';
import type { OperationView } from '../../../messaging/wire/schemas/operations.js';
import type { NodeStatus } from '../../../messaging/wire/schemas/status.js';
import { subjectsOf } from '../../../messaging/wire/subjects.js';
import { toolPath } from '../../support/checkout.js';
import { quorateMain, type RunningProcess, runQuorate, startProcess, tailOf } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';
import { addressOf, type Host, hosts, type ThreeHosts } from './network.js';

const cluster = 'site';
const port = 4222;
const writePatienceMs = 2_000;
const thinkMs = 20;
const setUpTimeoutMs = 60_000;

export interface User {
  readonly host: Host;
  readonly api: ApiClient;
  /** The ids of all entities whose creation was acknowledged to this user. */
  readonly acknowledged: readonly string[];
  /** The time of the last acknowledgement, by `performance.now()`. */
  lastAt(): number;
  /** Returns the longest time between acknowledgements since the previous call. */
  takeLongestGapMs(): number;
}

interface Writer extends User {
  writeOne(): Promise<void>;
}

/** A controller's last status, and when it was heard, by `performance.now()`. */
export interface Heard {
  readonly status: NodeStatus;
  readonly at: number;
}

export interface Site {
  readonly users: readonly User[];
  /** The last status that this user heard from each controller, by id. */
  heardBy(user: User): ReadonlyMap<string, Heard>;
  /** The ids of all entities on this host's controller. */
  idsOn(host: Host): Promise<ReadonlySet<string>>;
  logs(): string;
  end(): Promise<void>;
}

export async function startSite(network: ThreeHosts): Promise<Site> {
  const processes: RunningProcess[] = [];
  const start = async (host: Host, command: string, args: readonly string[], name: string): Promise<void> => {
    const [program, words] = network.on(host, command, args);
    processes.push(await startProcess(program, words, { name, env: { QUORATE_HTTP: 'off' } }));
  };
  const folder = path.join(temporaryDirectory('hosts'), 'auth');
  await made([
    ...[
      'auth',
      'init',
      '--mode=static',
      '--cluster',
      cluster,
      '--dir',
      folder,
      '--operator-names',
      'user1,user2,user3',
    ],
    ...['--controller-ids', hosts.map(idOf).join(','), '--nats-host', hosts.map(addressOf).join(',')],
    ...['--reload-command', 'true'],
  ]);
  const seedOf = (role: string, name: string): string => path.join(folder, 'seeds', `${role}-${name}.seed`);
  const ca = path.join(folder, 'nats', 'ca.pem');
  for (const host of hosts) {
    const own = temporaryDirectory(`host${host}`);
    cpSync(path.join(folder, 'nats'), path.join(own, 'nats'), { recursive: true });
    const configuration = path.join(own, 'nats', 'nats-server.conf');
    writeFileSync(configuration, readFileSync(configuration, 'utf8').replaceAll(folder, own));
    await start(host, toolPath('nats-server'), ['-c', configuration], `nats${host}`);
    mkdirSync(path.join(own, 'data'));
    // The local server comes first, so that a controller depends on no other host while that server runs.
    const servers = [host, ...hosts.filter((other) => other !== host)].map(urlOf).join(',');
    await start(
      host,
      process.execPath,
      [
        ...[quorateMain, 'node', '--cluster', cluster, '--id', idOf(host), '--data-dir', path.join(own, 'data')],
        ...['--nats', servers, '--nkey-seed-file', seedOf('controller', idOf(host)), '--tls-ca', ca],
        ...(host === 1 ? ['--bootstrap'] : []),
      ],
      idOf(host),
    );
  }

  const users: (Writer & { connection: NatsConnection; heard: Map<string, Heard> })[] = [];
  let isOver = false;
  for (const host of hosts) {
    const name = `user${host}`;
    const connection = await eventually(
      () =>
        openConnection({
          servers: [urlOf(host)],
          name,
          nkeySeedFile: seedOf('operator', name),
          tls: { caFile: ca },
          inbox: subjectsOf(cluster).inbox('operator', name),
        }),
      { what: `the NATS server of host ${host}`, timeoutMs: setUpTimeoutMs, show: () => logsOf(processes) },
    );
    const api = createApiClient({ connection, cluster, from: name });
    const heard = new Map<string, Heard>();
    api.watchStatus((status) => heard.set(status.node, { status, at: performance.now() }));
    users.push({ ...writer(host, api), connection, heard });
  }
  const [first] = users;
  if (first === undefined) throw new Error('there are three hosts');

  const hears = (id: string, state: string): Promise<unknown> =>
    eventually(() => first.heard.get(id)?.status.state === state, {
      what: `${id} to be ${state}`,
      timeoutMs: setUpTimeoutMs,
      show: () => logsOf(processes),
    });
  await hears('ctrl1', 'member');
  for (const id of ['ctrl2', 'ctrl3']) {
    await hears(id, 'blank');
    await run(first.api, id);
  }
  const writing = users.map((user) => write(user));

  async function write(user: (typeof users)[number]): Promise<void> {
    while (!isOver) {
      await user.writeOne();
      await sleep(thinkMs);
    }
  }

  return {
    users,
    heardBy: (user) => users.find(({ host }) => host === user.host)?.heard ?? new Map(),
    logs: () => logsOf(processes),
    async idsOn(host) {
      const { api } = users.find((user) => user.host === host) ?? first;
      const ids = new Set<string>();
      for (let after: string | undefined; ;) {
        const page = await api.request(
          'model.list',
          { kind: 'service', after, limit: 1000, stale: true },
          { node: idOf(host) },
        );
        for (const { id } of page.entities) ids.add(id);
        after = page.entities.at(-1)?.id;
        if (!page.more) return ids;
      }
    },
    async end() {
      isOver = true;
      await Promise.all(writing);
      await Promise.all(users.map(({ connection }) => connection.close()));
      await Promise.all(processes.map((each) => each.stop()));
    },
  };
}

/** A writer that creates a new entity each time, so that no write hides the loss of another. */
function writer(host: Host, api: ApiClient): Writer {
  const acknowledged: string[] = [];
  let count = 0;
  let lastAt = performance.now();
  let longestGapMs = 0;
  return {
    host,
    api,
    acknowledged,
    lastAt: () => lastAt,
    takeLongestGapMs() {
      const taken = Math.max(longestGapMs, performance.now() - lastAt);
      longestGapMs = 0;
      return taken;
    },
    async writeOne() {
      count += 1;
      const id = `u${host}-${count}`;
      try {
        await api.request('model.create', { kind: 'service', id, name: id }, { timeoutMs: writePatienceMs });
      } catch {
        return; // The write was refused or its outcome is unknown, so nothing is guaranteed for it.
      }
      acknowledged.push(id);
      longestGapMs = Math.max(longestGapMs, performance.now() - lastAt);
      lastAt = performance.now();
    },
  };
}

export const idOf = (host: Host): string => `ctrl${host}`;
const urlOf = (host: Host): string => `tls://${addressOf(host)}:${port}`;

async function made(args: readonly string[]): Promise<void> {
  const { code, stderr } = await runQuorate(args, { timeoutMs: setUpTimeoutMs });
  if (code !== 0) throw new Error(`quorate ${args.join(' ')} failed:\n${stderr}`);
}

async function run(api: ApiClient, node: string): Promise<OperationView> {
  // On a busy machine, the check of the round trip may fail at first.
  const { id } = await eventually(() => api.request('operation.start', { workflow: 'join', node, role: 'voter' }), {
    what: `the join of ${node} to start`,
    timeoutMs: setUpTimeoutMs,
  });
  const record = await eventually(
    async () => {
      const now = await api.request('operation.get', { id });
      return now.finishedAt !== null && now;
    },
    { what: `${node} to be joined`, timeoutMs: setUpTimeoutMs, intervalMs: 50 },
  );
  if (record.state !== 'done')
    throw new Error(`joining ${node} ended as ${record.state}: ${JSON.stringify(record.error)}`);
  return record;
}

const logsOf = (processes: readonly RunningProcess[]): string =>
  processes.map((each) => `${each.name}:\n${tailOf(each.logs())}`).join('\n');
