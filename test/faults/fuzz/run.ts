/**
 * Sends hostile messages on every subject to a real cluster with a router and watchers. Checks that every process
 * survives and that writes continue, and measures each process's memory use and log volume.
 *
 * Each subscription that the nats-server lists first gets one message of each kind; after that, targets are random. The
 * server has no permissions, so the sender may use every subject. It forges no valid Raft message of this cluster,
 * because a sender that can do so is a member.
 */
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { type NatsConnection, openConnection } from '../../../messaging/nats/connection.js';
import { subjectsOf } from '../../../messaging/wire/subjects.js';
import { costOf } from '../../bench/costs.js';
import { openPseudoTerminal } from '../../bench/pseudo-terminal.js';
import { isAlive } from '../../support/children.js';
import { startCluster, type TestCluster } from '../../support/cluster.js';
import { quorateMain, startProcess, startQuorate, wholeLines } from '../../support/process.js';
import { type Random, seededRandom } from '../../support/random.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';
import { creepOf, judgeLog, judgeMemory } from './judge.js';
import { anySubjectOf, type Listener, listenersOf, patternsOf, reaches } from './listeners.js';
import { drawKind, json, type PayloadKind, payloadKinds } from './payloads.js';
import { type Captured, isRaft, messageOf, say as publish, Recorder, sayRaw } from './sender.js';
import { drawTarget, type Target, type World } from './targets.js';

export interface FuzzOptions {
  readonly messages: number;
  readonly seed: number;
  readonly say: (line: string) => void;
}

export interface ProcessFigures {
  readonly name: string;
  readonly residentBeforeBytes: number;
  readonly residentMaxBytes: number;
  /** Size of the heap after a garbage collection, or 0 before the first one. */
  readonly retainedBytes: number;
  /** Growth of the heap between the second fifth of the run and the last. It is 0 for a short run. */
  readonly creepBytes: number;
  readonly logBytes: number;
}

export interface FuzzReport {
  readonly seed: number;
  readonly messages: number;
  readonly byKind: Readonly<Record<string, number>>;
  readonly seconds: number;
  readonly writes: number;
  readonly longestWriteGapMs: number;
  readonly rejected: number;
  /** Number of messages over `max_payload` for which the NATS server closed the connection. */
  readonly refusedByServer: number;
  /** Number of terms that began during the run. */
  readonly elections: number;
  /** Each subscription of each process, at the start. */
  readonly listeners: readonly Listener[];
  /** Messages delivered to each subscribed pattern while it was the target. */
  readonly reached: ReadonlyMap<string, number>;
  readonly processes: readonly ProcessFigures[];
  readonly problems: readonly string[];
}

/** Heap limit of each process. A process that exceeds it crashes. */
const heapMebibytesMax = 256;
const retainedHeap = new URL('../../support/retained-heap.js', import.meta.url).href;
const environment = (heapDirectory: string) => ({
  NODE_OPTIONS: `--max-old-space-size=${heapMebibytesMax} --expose-gc --import ${retainedHeap}`,
  QUORATE_TEST_HEAP: heapDirectory,
});
/** Number of messages that are sent before waiting for the controllers to read them. */
const batch = 250;
const paceMaxMs = 30_000;
const writerMain = fileURLToPath(new URL('./writer.js', import.meta.url));
const writeGapMaxMs = 30_000;
/** Maximum number of random draws to find a target that matches a subscription. */
const drawsMax = 5_000;
/** Messages that each subscription must receive: one of each kind, except the oversized one that the server rejects. */
const deliveredMin = payloadKinds.length - 1;
const attemptsMax = 3;
const screenWaitMs = 60_000;
/** Names of the test's own connections. */
const ownNames = ['attacker', 'test-cluster', 'writer'];

export interface FuzzCluster {
  readonly cluster: TestCluster;
  /** Directory in which each process writes the size of its retained heap. */
  readonly heapDirectory: string;
}

/** Starts three controllers with a small heap limit, a router with the whole model, and a directed router. */
export async function startFuzzCluster(nodeArguments: readonly string[] = []): Promise<FuzzCluster> {
  const heapDirectory = temporaryDirectory('heap');
  const cluster = await startCluster({
    timing: 'shipped',
    controllers: 3,
    routers: 2,
    env: environment(heapDirectory),
    nodeArguments,
    natsConfig: 'http: "127.0.0.1:-1"',
  });
  await cluster.restart('r2', { env: { ...environment(heapDirectory), QUORATE_ROUTER_SCOPE: 'own' } });
  const isDirected = async () =>
    (await cluster.api.request('routers.list', {})).routers.some(({ directed }) => directed);
  await eventually(isDirected, { what: 'the directed router' });
  return { cluster, heapDirectory };
}

/** Runs the fuzz test on a cluster from {@link startFuzzCluster}, and leaves the cluster running. */
export async function runFuzz(
  { cluster, heapDirectory }: FuzzCluster,
  { messages, seed, say }: FuzzOptions,
): Promise<FuzzReport> {
  const random = seededRandom(seed);
  const attacker = await openConnection({ servers: [cluster.natsUrl], name: 'attacker' });
  const recorder = new Recorder(attacker, cluster.name);
  const watchers = await startWatchers(cluster, environment(heapDirectory));
  const ids = [...cluster.statuses().keys()];
  const world: World = { subjects: subjectsOf(cluster.name), controllers: ids, routers: ['r1', 'r2'] };
  const processes = [...processesOf(cluster, ids), ...watchers.processes];
  const samples = new Map(processes.map(({ name, pid }) => [name, [residentBytes(pid)]]));
  const retained = new Map(processes.map(({ name }) => [name, [] as number[]]));
  const logsBefore = new Map(processes.map(({ name, log }) => [name, log().length]));
  const writer = await startWriter(cluster);
  const termBefore = elections(cluster);
  const listenersNow = () => listenersOf(cluster.nats.monitorUrl ?? '', ownNames);
  const listeners = await eventually(
    async () => {
      const found = await listenersNow();
      return patternsOf(found).includes(world.subjects.apiTo('leader')) && found;
    },
    { what: 'a leader to listen' },
  );
  const reached = new Map<string, number>();
  const began = performance.now();
  const byKind: Record<string, number> = {};
  const problems: string[] = [];
  const payloadBytesMax = attacker.info?.max_payload ?? 1024 * 1024;
  let sent = 0;
  let refusedByServer = 0;

  async function send(kind: PayloadKind, target: Target, real: Captured | undefined): Promise<void> {
    const { subject, honest } = target;
    const message = messageOf(kind, random, target, real ?? { subject, data: json(honest) }, payloadBytesMax);
    sent += 1;
    byKind[kind] = (byKind[kind] ?? 0) + 1;
    if (kind !== 'over-max-payload') return publish(attacker, random, world, message);
    if (/maximum payload/i.test(await sayRaw(cluster.natsUrl, message))) refusedByServer += 1;
  }

  async function pause(): Promise<void> {
    await paced(attacker, world);
    for (const { name, pid, ended } of processes) {
      if (ended()) problems.push(`${name} has ended`);
      else {
        samples.get(name)?.push(residentBytes(pid));
        retained.get(name)?.push(retainedBytes(heapDirectory, pid));
      }
    }
  }

  for (const pattern of patternsOf(listeners)) {
    const target = targetFor(pattern, random, world);
    const real = (): Captured | undefined => {
      const found = recorder.of(pattern, random);
      // Replay a Raft message only on its original subject. Sending it under another member's name would be a forgery
      // of the kind that the comment at the top of this file excludes.
      if (found !== undefined && isRaft(found.subject)) return found;
      const other = found ?? recorder.any(random);
      return other === undefined || isRaft(other.subject) ? undefined : { subject: target.subject, data: other.data };
    };
    // An election or a reconnect replaces a subscription and resets its count. In that case, send the messages again.
    for (let attempt = 0; attempt < attemptsMax && (reached.get(pattern) ?? 0) < deliveredMin; attempt += 1) {
      if (attempt > 0) await cluster.settles();
      const before = deliveredTo(pattern, await listenersNow());
      for (const kind of payloadKinds) await send(kind, target, real());
      await pause();
      const after = deliveredTo(pattern, await listenersNow());
      if (before !== undefined && after !== undefined) reached.set(pattern, after - before);
    }
  }
  while (sent < messages && problems.length === 0) {
    for (let place = 0; place < batch && sent < messages; place += 1)
      await send(drawKind(random), drawTarget(random, world), recorder.any(random));
    await pause();
    if (sent % 10_000 < batch)
      say(
        `${sent} messages, ${Math.round(sent / ((performance.now() - began) / 1000))} a second; ${processes.map(({ name, pid }) => `${name} ${Math.round(residentBytes(pid) / 1024 / 1024)}`).join(', ')} MiB`,
      );
  }
  const seconds = (performance.now() - began) / 1000;
  const { writes, longestGapMs } = await writer.end();
  if (longestGapMs > writeGapMaxMs) problems.push(`no write was acknowledged for ${Math.round(longestGapMs)} ms`);
  if (writes === 0) problems.push('no write was acknowledged');
  if (refusedByServer !== byKind['over-max-payload'])
    problems.push(`of ${byKind['over-max-payload']} messages over max_payload the server refused ${refusedByServer}`);
  for (const [pattern, delivered] of reached)
    if (delivered < deliveredMin) problems.push(`only ${delivered} messages came to who listens to ${pattern}`);
  await attacker.close();
  await cluster.agrees(60_000).catch((error: unknown) => problems.push(String(error)));
  await watchers.look().catch((error: unknown) => problems.push(`the console is of no use any more: ${String(error)}`));
  const figures = processes.map(({ name, log }) => {
    const ofProcess = samples.get(name) ?? [];
    const held = retained.get(name) ?? [];
    // Ignore the lines about the writer's entities, because the router logs each write on purpose.
    const written = log()
      .slice(logsBefore.get(name))
      .split('\n')
      .filter((line) => !line.includes(' fuzz-'))
      .join('\n');
    problems.push(...judgeMemory(name, ofProcess, held), ...judgeLog(name, written, seconds));
    const residentMaxBytes = ofProcess.reduce((most, each) => Math.max(most, each), 0);
    return {
      name,
      residentBeforeBytes: ofProcess[0] ?? 0,
      residentMaxBytes,
      retainedBytes: held.at(-1) ?? 0,
      creepBytes: creepOf(held),
      logBytes: written.length,
    };
  });
  const rejected = [...cluster.statuses().values()].reduce(
    (sum, { counters }) =>
      sum + (counters['raftDropped'] ?? 0) + (counters['requestsRefused'] ?? 0) + (counters['rejectedSender'] ?? 0),
    0,
  );
  await watchers.end();
  return {
    seed,
    messages: sent,
    byKind,
    seconds,
    writes,
    longestWriteGapMs: longestGapMs,
    rejected,
    refusedByServer,
    elections: elections(cluster) - termBefore,
    listeners,
    reached,
    processes: figures,
    problems,
  };
}

/** A subject that matches the pattern, with a valid message for it if one is known. */
function targetFor(pattern: string, random: Random, world: World): Target {
  for (let draw = 0; draw < drawsMax; draw += 1) {
    const target = drawTarget(random, world);
    if (reaches(target.subject, pattern)) return target;
  }
  return { subject: anySubjectOf(pattern), honest: { v: 1, ok: true, id: 'fuzz', result: {} } };
}

/**
 * Messages delivered to all subscriptions with this pattern, or undefined if there are none. The counts are summed
 * because only one member of a queue group receives each message.
 */
function deliveredTo(pattern: string, listeners: readonly Listener[]): number | undefined {
  const found = listeners.filter((each) => each.pattern === pattern);
  return found.length === 0 ? undefined : found.reduce((sum, { delivered }) => sum + delivered, 0);
}

/** Waits until each controller has read the sent messages. This run tests their contents; floods have their own test. */
async function paced(connection: NatsConnection, { subjects, controllers }: World): Promise<void> {
  const body = json({ v: 1, requestId: 'fuzz-pace', params: {} });
  const asked = controllers.map((id) =>
    connection.request(subjects.api(id, 'pacer', 'status.get'), body, { timeout: paceMaxMs }).catch(() => undefined),
  );
  await Promise.all(asked);
}

interface Watched {
  readonly name: string;
  readonly pid: number;
  ended(): boolean;
  /** The process's log, without its regular output. */
  log(): string;
}

function processesOf(cluster: TestCluster, ids: readonly string[]): readonly Watched[] {
  return [...ids.map((id) => cluster.node(id)), cluster.router('r1'), cluster.router('r2')].flatMap(
    ({ id, process }) =>
      process === undefined
        ? []
        : [{ name: id, pid: process.pid, ended: () => !process.isRunning(), log: () => wholeLines(process.stderr()) }],
  );
}

/** Starts the console in a terminal and the commands that watch, and waits until all of them run. */
async function startWatchers(cluster: TestCluster, env: ReturnType<typeof environment>) {
  const where = ['--nats', cluster.natsUrl, '--cluster', cluster.name];
  const commands = await Promise.all([
    startQuorate(['status', '--watch', '--json', ...where], { env }),
    startQuorate(['events', '--json', ...where], { env }),
  ]);
  const terminal = await openPseudoTerminal({ columns: 120, rows: 40 });
  const state = `XDG_STATE_HOME=${temporaryDirectory('state')}`;
  const settings = Object.entries(env).map(([name, value]) => `${name}=${value}`);
  terminal.start(['/usr/bin/env', state, ...settings, process.execPath, quorateMain, 'console', ...where]);
  await terminal.whenShown((screen) => screen.includes('n1') && screen.includes('r1'), screenWaitMs);
  const pid = await terminal.pid();
  await eventually(
    async () => {
      const listeners = await listenersOf(cluster.nats.monitorUrl ?? '', ownNames);
      return patternsOf(listeners).includes(subjectsOf(cluster.name).event('>'));
    },
    { what: '`quorate events` to listen', timeoutMs: screenWaitMs },
  );
  const shown = { name: 'quorate-console', pid, ended: () => !isAlive(pid), log: () => '' };
  const named = commands.map((command) => ({
    name: command.name,
    pid: command.pid,
    ended: () => !command.isRunning(),
    // Only stderr counts as the log. A hostile message should not make a command print an error.
    log: () => command.stderr(),
  }));
  return {
    processes: [...named, shown],
    /** Checks that the console shows the cluster and reacts to a key. */
    async look(): Promise<void> {
      await terminal.whenShown((screen) => screen.includes('n1'), screenWaitMs);
      terminal.press('?');
      await terminal.whenShown((screen) => /leaves|quit|close/i.test(screen), screenWaitMs);
    },
    async end(): Promise<void> {
      for (const command of commands) await command.stop();
      await terminal.end();
    },
  };
}

/**
 * Starts a client that writes continuously. It runs in a separate process, because this one is busy sending messages.
 */
async function startWriter(cluster: TestCluster) {
  const writer = await startProcess(process.execPath, [writerMain, cluster.natsUrl, cluster.name], { name: 'writer' });
  return {
    async end(): Promise<{ readonly writes: number; readonly longestGapMs: number }> {
      writer.signal('SIGTERM');
      await writer.waitForExit(60_000);
      return JSON.parse(writer.stdout()) as { writes: number; longestGapMs: number };
    },
  };
}

function elections(cluster: TestCluster): number {
  return Math.max(...[...cluster.statuses().values()].map(({ raft }) => raft?.term ?? 0));
}

function retainedBytes(directory: string, pid: number): number {
  const file = path.join(directory, String(pid));
  return existsSync(file) ? Number(readFileSync(file, 'utf8')) : 0;
}

function residentBytes(pid: number): number {
  const { rssMb } = costOf(pid);
  return Number.isNaN(rssMb) ? 0 : rssMb * 1024 * 1024;
}
