/**
 * `npm run bench limits -- --large`: puts about ten times their limit of 60 KB configs through the queues, caches and
 * histories, and measures what they hold. The controller runs with a small heap, so that a missing limit ends it.
 */
import { readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { takeEvents } from '../../console/tui/state/data/store.js';
import { type ApiClient, createApiClient } from '../../messaging/clients/api/client.js';
import { Applier } from '../../messaging/clients/router/apply/applier.js';
import { ChangeQueue } from '../../messaging/clients/router/apply/change-queue.js';
import { routerLimits } from '../../messaging/clients/router/limits.js';
import { asRequestError, type NatsConnection, openConnection } from '../../messaging/nats/connection.js';
import type { SyncReply } from '../../messaging/wire/schemas/router.js';
import { subjectsOf } from '../../messaging/wire/subjects.js';
import { startCluster, type TestCluster } from '../support/cluster.js';
import { largeChange, largeConfig, largeEvent } from '../support/large-configs.js';
import { eventually } from '../support/wait.js';
import { ManualClock } from '../system/router/support/manual-clock.js';
import { freshState } from '../ui/console/fixtures.js';

const heapMebibytes = 256;
const changes = 5_500;
const timeoutMs = 120_000;
const mebibytes = (bytes: number): number => Math.round(bytes / 2 ** 20);
const times = <Item>(length: number, each: (number: number) => Item): Item[] =>
  Array.from({ length }, (_, at) => each(at));

export type Figures = Readonly<Record<string, number>>;
type Report = (what: string, figures: Figures) => void;

interface Reader {
  readonly api: ApiClient;
  readonly connection: NatsConnection;
  readonly syncSubject: string;
  readonly name: string;
}

/** Each function reads one page, and retries until `signal` is aborted. */
const reads: Readonly<Record<string, (reader: Reader, signal: AbortSignal) => Promise<unknown>>> = {
  lists: ({ api }, signal) => api.request('model.list', { kind: 'config' }, { signal }),
  changes: ({ api }, signal) => api.request('model.changes', { after: null }, { signal }),
  history: ({ api }, signal) => api.request('model.history', { limit: 500 }, { signal }),
  events: ({ api }, signal) => api.request('history.list', { limit: 1_000 }, { signal }),
  syncs: async ({ connection, syncSubject, name }, signal) => {
    const body = JSON.stringify({ v: 1, router: name, want: { what: 'model', cursor: null } });
    while (
      (await connection.request(syncSubject, body, { timeout: routerLimits.syncTimeoutMs })).json<SyncReply>().what ===
      'refused'
    )
      await sleep(250 + 1_000 * Math.random(), undefined, { signal });
  },
};

export async function measureLargeConfigs(clients: readonly number[], seconds: number, report: Report): Promise<void> {
  const env = { NODE_OPTIONS: `--max-old-space-size=${heapMebibytes} --max-semi-space-size=8` };
  const cluster = await startCluster({ timing: 'shipped', controllers: 1, env });
  const peak = (): Figures => {
    const status = readFileSync(`/proc/${cluster.node('n1').process?.pid}/status`, 'utf8');
    return { peakMiB: mebibytes(1024 * Number(/VmHWM:\s+(\d+)/.exec(status)?.[1])) };
  };
  report(`${changes} updates`, { ...(await fillJournal(cluster)), ...peak() });
  const connections = await Promise.all(
    times(30, () => openConnection({ servers: [cluster.natsUrl], name: 'reader' })),
  );
  const readers = times(Math.max(...clients), (number): Reader => {
    const [name, connection] = [`reader${number}`, connections[number % connections.length] ?? cluster.connection];
    const api = createApiClient({ connection, cluster: cluster.name, from: name, timeoutMs });
    return { name, connection, api, syncSubject: subjectsOf(cluster.name).routerRequest(name, 'sync') };
  });
  for (const [kind, read] of Object.entries(reads))
    for (const count of clients)
      report(`${kind}, ${count} clients`, { ...(await readFor(seconds, readers.slice(0, count), read)), ...peak() });
  await Promise.all(connections.map((connection) => connection.close()));
  await cluster.end();
  report(`${changes} changes in clients`, heldByClients());
}

async function fillJournal(cluster: TestCluster): Promise<Figures> {
  const { api } = cluster;
  const type = { kind: 'configType', id: 'any', name: 'any', spec: { schema: { type: 'object' } } };
  await eventually(() => api.request('model.create', type), { what: 'configs to be enabled', timeoutMs });
  const writers = 50;
  await Promise.all(
    times(writers, async (number) => {
      const { kind, id, name, spec } = largeConfig(`c${number}`, 0);
      await api.request('model.create', { kind, id, name, spec }, { timeoutMs });
      for (let version = 1; version <= changes / writers; version += 1) {
        const patch = { spec: { data: largeConfig(id, version).spec['data'] } };
        await api.request('model.update', { kind, id, patch }, { timeoutMs });
      }
    }),
  );
  const backup = await api.request('snapshot.create', {}, { node: 'n1', timeoutMs });
  const sizeOf = (file: string): number => mebibytes(statSync(path.join(cluster.node('n1').dataDirectory, file)).size);
  return { modelMiB: sizeOf('model.db'), logMiB: sizeOf('raft.db'), backupMiB: mebibytes(backup.sizeBytes) };
}

async function readFor(seconds: number, readers: readonly Reader[], read: (typeof reads)[string]): Promise<Figures> {
  const ending = new AbortController();
  const { signal } = ending;
  setTimeout(() => ending.abort(), seconds * 1_000);
  const beganAt = performance.now();
  let [pages, timeouts, lastAt] = [0, 0, beganAt];
  const keepReading = async (reader: Reader): Promise<void> => {
    try {
      while (!signal.aborted) {
        await read(reader, signal);
        pages += 1;
        lastAt = performance.now();
      }
    } catch (error) {
      if (!signal.aborted) throw error;
      if (asRequestError(error, 'a read').code === 'timeout') timeouts += 1;
    }
  };
  await Promise.all(readers.map(keepReading));
  return { pagesPerSecond: Math.round(pages / Math.max(seconds, (lastAt - beganAt) / 1_000)), timeouts };
}

/** The largest heap that a stalled program on a router, and a console that lists configs, retain. */
function heldByClients(): Figures {
  setFlagsFromString('--expose-gc');
  const collect: () => void = runInNewContext('gc');
  const retained = (): number => {
    collect();
    return process.memoryUsage().heapUsed;
  };
  const mostHeld = (take: (index: number) => void): number => {
    const before = retained();
    let most = 0;
    for (let index = 1; index <= changes; index += 1) {
      take(index);
      if (index % 550 === 0) most = Math.max(most, retained() - before);
    }
    return mebibytes(most);
  };
  const queue = new ChangeQueue(routerLimits.iterationBehindMax, () => undefined);
  const applier = new Applier({ handler() {}, clock: new ManualClock(), onProgress() {}, onRejected() {} });
  let state = freshState();
  state = { ...state, model: { ...state.model, kind: 'config', readAt: state.now } };
  return {
    iteratorMiB: mostHeld((index) => queue.push(largeChange(index))),
    handlerMiB: mostHeld((index) => {
      const change = largeChange(index);
      applier.push(change);
      applier.reached(change.position);
    }),
    consoleMiB: mostHeld((index) => {
      // The console takes the events of one frame together.
      if (index % 50 === 0)
        state = takeEvents(
          state,
          times(50, (back) => largeEvent(index - back)),
        );
    }),
  };
}
