/**
 * `npm run bench restore`: measures how long a backup and a restore take. It first measures the storage alone, on one
 * data directory. It then runs the commands that an operator would:
 * 1. A new cluster is created from the file, and two controllers join it.
 * 2. A snapshot of the running cluster is written and verified.
 * 3. The file is restored into the running cluster, and the pause of writes is measured.
 *
 * Write throughput is measured too, because a large model must not slow writes down.
 */
import { copyFileSync, rmSync } from 'node:fs';
import { loadavg } from 'node:os';
import { join } from 'node:path';
import { type ApiClient, createApiClient } from '../../messaging/clients/api/client.js';
import { openConnection } from '../../messaging/nats/connection.js';
import type { Operation } from '../../messaging/wire/schemas/operations.js';
import { openStorage, type SnapshotFile } from '../../node/storage/index.js';
import { entity } from '../core/storage/model-store-contract.js';
import { commitEntry, metaAfter, stageRestore } from '../core/storage/restore-contract.js';
import { begin } from '../core/storage/storage-contract.js';
import { startNatsServer } from '../support/nats.js';
import { readOptions } from '../support/options.js';
import { runQuorate, startQuorate } from '../support/process.js';
import { temporaryDirectory } from '../support/temporary-directory.js';
import { eventually } from '../support/wait.js';
import { ended } from '../system/restore/support.js';
import { costOf } from './costs.js';
import { measure, median } from './measure.js';

const given = readOptions(
  {
    command: 'npm run bench restore',
    purpose: 'The time of a backup and of a restore, of the storage alone and of a cluster.',
    examples: [
      ['--entities 100000', 'of a hundred thousand entities'],
      ['--entities 1000 --no-cluster', 'of the storage alone'],
    ],
  },
  {
    entities: { type: 'string', default: '100000,1000000', describe: 'how many, with commas between' },
    'no-cluster': { type: 'boolean', default: false, describe: 'the storage alone' },
    json: { type: 'boolean', default: false, describe: 'for machines' },
  },
);

const patienceMs = 3_600_000;
const batch = 2_000;
const about = { clusterName: 'bench', nodeId: 'n1', softwareVersion: 'bench', now: () => Date.now() };
const say = (line: string): void => void process.stderr.write(`${line}\n`);
const load = (): string => `load ${loadavg()[0]?.toFixed(1)}`;
const seconds = (ms: number): number => Math.round(ms / 10) / 100;

async function timed<Result>(work: () => Promise<Result> | Result): Promise<readonly [Result, number]> {
  const began = performance.now();
  const result = await work();
  return [result, seconds(performance.now() - began)];
}

interface StorageFigures {
  readonly entities: number;
  readonly fileMiB: number;
  readonly backupS: number;
  readonly verifyS: number;
  readonly compareS: number;
  readonly restoreS: number;
}

/**
 * Times the storage operations on a data directory with the given number of services. Also returns a copy of its
 * snapshot, which is stored outside that directory.
 */
async function storageFigures(entities: number): Promise<readonly [StorageFigures, SnapshotFile]> {
  const directory = temporaryDirectory('bench');
  const storage = openStorage({ ...about, directory });
  await begin(storage);
  for (let from = 0; from < entities; from += batch) {
    storage.model.transaction(() => {
      for (let number = from; number < Math.min(entities, from + batch); number += 1)
        storage.model.insert(entity('service', `service-${number}`), []);
    });
  }
  const [made, backupS] = await timed(() => storage.createSnapshot());
  const path = join(temporaryDirectory('file'), 'bench.snapshot');
  copyFileSync(made.path, path);
  const file = { ...made, path };
  const [, verifyS] = await timed(() => stageRestore(storage, made, storage));
  const [, compareS] = await timed(() => storage.compareRestore(file.sha256));
  commitEntry(storage);
  const request = { sha256: made.sha256, meta: metaAfter(storage) };
  const [, restoreS] = await timed(() => storage.restoreModel(request));
  storage.close();
  rmSync(directory, { recursive: true });
  const fileMiB = Math.round(made.sizeBytes / 2 ** 20);
  return [{ entities, fileMiB, backupS, verifyS, compareS, restoreS }, file];
}

interface ClusterFigures {
  /** Duration of `quorate restore --from`. `startS` is the time from the controller's start until it leads. */
  readonly beginS: number;
  readonly startS: number;
  /** Duration of each join, until the controller is a voter. The joins run one after the other. */
  readonly joinS: readonly number[];
  /**
   * Throughput with 64 writes in flight, each of which creates a service with a random id. `writeCpuUs` is the CPU time
   * of all three controllers per write, and `memoryMb` is the leader's memory use.
   */
  readonly writesPerSecond: number;
  readonly writeCpuUs: number;
  readonly memoryMb: number;
  readonly backupS: number;
  readonly verifyS: number;
  /** Duration of `quorate restore FILE`, from the first byte that is sent to the last verification. */
  readonly restoreS: number;
  readonly operationS: number;
  readonly pausedS: number;
  readonly steps: Readonly<Record<string, number>>;
}

async function clusterFigures(file: SnapshotFile): Promise<ClusterFigures> {
  const nats = await startNatsServer();
  const connection = await openConnection({ servers: [nats.url], name: 'bench' });
  const api = createApiClient({ connection, cluster: 'bench', from: 'bench', timeoutMs: patienceMs });
  const directories = new Map(['n1', 'n2', 'n3'].map((id) => [id, temporaryDirectory(id)]));
  const reached = ['--cluster', 'bench', '--nats', nats.url];
  const of = (id: string) => ['--id', id, '--data-dir', directories.get(id) ?? ''];
  const start = (id: string) => startQuorate(['node', ...reached, ...of(id)], { name: id });
  const quorate = async (what: string, ...args: readonly string[]): Promise<readonly [string, number]> => {
    const [ended, tookS] = await timed(() => runQuorate([...args, ...reached, '--json'], { timeoutMs: patienceMs }));
    if (ended.code !== 0) throw new Error(`${args.join(' ')}: ${ended.stderr}`);
    say(`  ${what} ${tookS} s (${load()})`);
    return [ended.stdout, tookS];
  };
  const wait = { timeoutMs: patienceMs, intervalMs: 100 };
  const statusOf = (node: string) => api.request('status.get', {}, { node });

  const [, beginS] = await quorate('a new cluster is written in', 'restore', '--from', file.path, ...of('n1'));
  const processes = [await start('n1')];
  const [, startS] = await timed(() =>
    eventually(async () => (await statusOf('n1')).raft?.role === 'leader', { what: 'n1 to lead', ...wait }),
  );
  say(`  it leads after ${startS} s`);
  const joinS: number[] = [];
  for (const node of ['n2', 'n3']) {
    processes.push(await start(node));
    await eventually(async () => (await statusOf(node)).state === 'blank', { what: `${node} to be blank`, ...wait });
    const [joined, tookS] = await timed(async () => {
      const { id } = await api.request('operation.start', { workflow: 'join', node });
      return ended(api, id, patienceMs);
    });
    if (joined.state !== 'done') throw new Error(`${node} did not join: ${joined.error?.message}`);
    joinS.push(tookS);
    say(`  ${node} joins in ${tookS} s (${load()})`);
  }

  const writing = await writeFigures(
    api,
    processes.map(({ pid }) => pid),
  );
  say(
    `  ${writing.writesPerSecond} writes a second, ${writing.writeCpuUs} µs of the controllers each; ${writing.memoryMb} MB of memory (${load()})`,
  );

  const [, backupS] = await quorate(
    'a snapshot is written in',
    'snapshot',
    'create',
    '--node',
    'n1',
    '--name',
    'b.snapshot',
  );
  const [, verifyS] = await quorate('it is verified in', 'snapshot', 'verify', 'b.snapshot', '--node', 'n1');
  await api.request('model.create', { kind: 'service', id: 'one-more', name: 'one-more', spec: {} });
  const confirmed = ['--yes', '--i-understand', 'bench'];
  const [record, restoreS] = await quorate(
    'it is restored into the running cluster in',
    'restore',
    file.path,
    ...confirmed,
  );
  const figures = figuresOf(JSON.parse(record));
  await Promise.all(processes.map((each) => each.stop()));
  await connection.close();
  await nats.stop();
  return { beginS, startS, joinS, ...writing, backupS, verifyS, restoreS, ...figures };
}

async function writeFigures(
  api: ApiClient,
  pids: readonly number[],
): Promise<Pick<ClusterFigures, 'writesPerSecond' | 'writeCpuUs' | 'memoryMb'>> {
  const costs = () => pids.map(costOf);
  const cpuMs = () => costs().reduce((sum, each) => sum + each.cpuMs, 0);
  const write = async (number: number): Promise<void> => {
    const name = `written-${number}-${Math.random()}`;
    await api.request('model.create', { kind: 'service', name, tags: { value: 'x'.repeat(256) }, spec: {} });
  };
  await measure(64, 10_000, write);
  // Use the median of several rounds, because soon after a start the members hash their models once to compare them.
  const rounds: { readonly perSecond: number; readonly cpuUs: number }[] = [];
  for (let round = 0; round < 7; round += 1) {
    const before = cpuMs();
    const { perSecond, requests } = await measure(64, 3_000, write);
    rounds.push({ perSecond, cpuUs: ((cpuMs() - before) * 1_000) / requests });
  }
  return {
    writesPerSecond: Math.round(median(rounds.map(({ perSecond }) => perSecond))),
    writeCpuUs: Math.round(median(rounds.map(({ cpuUs }) => cpuUs))),
    memoryMb: costs()[0]?.rssMb ?? Number.NaN,
  };
}

function figuresOf({
  startedAt,
  finishedAt,
  steps,
  verifications,
}: Operation): Pick<ClusterFigures, 'operationS' | 'pausedS' | 'steps'> {
  const began = (name: string): number => steps.find(({ step }) => step === name)?.startedAt ?? 0;
  return {
    operationS: seconds((finishedAt ?? 0) - startedAt),
    pausedS: seconds(began('resume-writes') - began('pause-writes')),
    steps: Object.fromEntries(
      [...steps, ...verifications].map((each) => [
        each.step,
        seconds((each.finishedAt ?? 0) - (each.startedAt ?? each.finishedAt ?? 0)),
      ]),
    ),
  };
}

for (const entities of given.entities.split(',').map(Number)) {
  say(`${entities.toLocaleString('en-US')} entities (${load()})`);
  const [storage, file] = await storageFigures(entities);
  const { fileMiB, backupS, verifyS, compareS, restoreS } = storage;
  say(
    `  storage alone: a file of ${fileMiB} MiB; backup ${backupS} s, verify ${verifyS} s, compare ${compareS} s, restore ${restoreS} s`,
  );
  const cluster = given['no-cluster'] ? null : await clusterFigures(file);
  if (cluster !== null) {
    const newClusterS = seconds(1_000 * (cluster.beginS + cluster.startS + cluster.joinS.reduce((a, b) => a + b, 0)));
    say(`  from the file alone to three voters: ${newClusterS} s`);
    say(`  in the running cluster: the operation ${cluster.operationS} s, writes paused for ${cluster.pausedS} s`);
    say(
      `    ${Object.entries(cluster.steps)
        .map(([step, took]) => `${step} ${took}`)
        .join(', ')}`,
    );
  }
  if (given.json) process.stdout.write(`${JSON.stringify({ ...storage, cluster, load: loadavg()[0] })}\n`);
}
process.exit(0);
