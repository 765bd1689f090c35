/**
 * `npm run bench failover`: measures the longest gap in writes when the leader is killed (SIGKILL), and when leadership
 * is transferred. Quorate and etcd run with their default settings on the same machine, and their trials alternate.
 * Four writers write continuously, and the gap is the longest time in which no write was acknowledged. The gap just
 * before the event is printed too, as the machine's baseline.
 *
 * The last part imitates a busy machine. It pauses random members (SIGSTOP), counts the elections, and then kills the
 * leader. It comes last, because Quorate's election timeout stays longer for some minutes after the pauses.
 */
import { randomInt } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { findTool } from '../support/checkout.js';
import { startCluster } from '../support/cluster.js';
import { readOptions } from '../support/options.js';
import { startEtcd } from './etcd.js';
import { startWriters } from './gaps.js';
import { median } from './measure.js';

const given = readOptions(
  {
    command: 'npm run bench failover',
    purpose: 'How long nobody can write after the leader was killed, and after it handed over, beside etcd.',
    examples: [
      ['', '20 transfers, 20 kills, and 80 pauses followed by 5 kills'],
      ['--only pauses', 'the elections during the pauses, and the kills after them'],
      ['--trials 5 --only kill --no-etcd', 'five kills, Quorate alone'],
    ],
  },
  {
    trials: {
      type: 'string',
      number: 'whole',
      default: '20',
      describe: 'of the transfer, and of the kill on a quiet machine',
    },
    pauses: { type: 'string', number: 'whole', default: '80', describe: 'of a random member, each 0.3 to 0.7 s' },
    'kills-after-pauses': {
      type: 'string',
      number: 'whole',
      default: '5',
      describe: 'with a few more pauses between them',
    },
    only: { type: 'string', describe: '`transfer`, `kill` or `pauses`: no other happening' },
    writers: { type: 'string', number: 'whole', default: '4', describe: 'that write without a pause' },
    'no-etcd': { type: 'boolean', default: false, describe: 'Quorate alone' },
    'etcd-election-ms': {
      type: 'string',
      number: 'whole',
      describe: 'to give etcd the timeouts that Quorate has by default',
    },
    'etcd-heartbeat-ms': { type: 'string', number: 'whole', describe: 'likewise' },
    json: { type: 'boolean', default: false, describe: 'for machines' },
  },
);
const trials = Number(given.trials);
const writerCount = Number(given.writers);
const writesBefore = 300;
const writesAfter = 100;
const valueBytes = 256;
const members = 3;
const pauseCount = Number(given.pauses);
const [pauseMinMs, pauseMaxMs] = [300, 700];
const betweenPausesMs = 700;
/** A member that was killed has forgotten the earlier pauses, so each further kill follows some new ones. */
const pausesBetweenKills = 9;

/** The operations common to Quorate and etcd. */
interface System {
  readonly name: string;
  pids(): readonly (number | undefined)[];
  term(): Promise<number>;
  write(writer: number, id: string): Promise<void>;
  /**
   * Kills the leader. This method and `handOver` resolve after the event, to a function that returns the cluster to a
   * stable state.
   */
  killLeader(): Promise<() => Promise<void>>;
  handOver(): Promise<() => Promise<void>>;
  stop(): Promise<void>;
}

type Happening = 'kill' | 'transfer' | 'kill-after-pauses';

interface Gap {
  readonly gapMs: number;
  /** The longest gap before the event, as a baseline. */
  readonly quietMs: number;
}

const say = (line: string): void => void process.stderr.write(`${line}\n`);
const text = 'x'.repeat(valueBytes);

async function quorate(): Promise<System> {
  const cluster = await startCluster({ timing: 'shipped', controllers: members });
  return {
    name: 'Quorate',
    pids: () => ['n1', 'n2', 'n3'].map((id) => cluster.node(id).process?.pid),
    async term() {
      const { raft } = await cluster.api.request('status.get', {}, { node: 'leader', timeoutMs: 30_000 });
      return raft?.term ?? Number.NaN;
    },
    async write(_writer, id) {
      await cluster.api.request(
        'model.create',
        { kind: 'service', id, name: id, tags: { value: text } },
        { timeoutMs: 30_000 },
      );
    },
    async killLeader() {
      const leader = await cluster.leader();
      await cluster.kill(leader, 'SIGKILL');
      return async () => {
        await cluster.restart(leader);
        await cluster.settles();
      };
    },
    async handOver() {
      const [to] = await cluster.followers();
      let stopWatching = (): void => undefined;
      const gained = new Promise<void>((resolve) => {
        stopWatching = cluster.api.watchEvents(() => resolve(), 'cluster.leadership.gained');
      });
      const operation = cluster.transfer(to);
      await Promise.race([gained, operation]);
      stopWatching();
      return async () => void (await operation);
    },
    stop: () => cluster.end(),
  };
}

async function peer(binary: string): Promise<System> {
  const [election, heartbeat] = [given['etcd-election-ms'], given['etcd-heartbeat-ms']];
  const etcd = await startEtcd(binary, [
    ...(election === undefined ? [] : ['--election-timeout', election]),
    ...(heartbeat === undefined ? [] : ['--heartbeat-interval', heartbeat]),
  ]);
  const clients = Array.from({ length: writerCount }, (_, writer) => etcd.roamingClient(writer));
  const value = Buffer.from(text);
  return {
    name: `etcd ${etcd.version}`,
    pids: () => etcd.pids,
    term: () => etcd.term(),
    write: (writer, id) => clients[writer]?.put(id, value) ?? Promise.resolve(),
    async killLeader() {
      const leader = await etcd.leader();
      await etcd.kill(leader);
      return () => etcd.restart(leader);
    },
    async handOver() {
      await etcd.moveLeader();
      return async () => void (await etcd.leader());
    },
    async stop() {
      for (const client of clients) client.close();
      await etcd.stop();
    },
  };
}

let runs = 0;

async function trial(system: System, happening: Happening): Promise<Gap> {
  runs += 1;
  const prefix = `f${runs}`;
  const writers = startWriters(writerCount, (writer, number) => system.write(writer, `${prefix}-${writer}-${number}`));
  await writers.progress(writesBefore / 2);
  const quietFrom = performance.now();
  await writers.progress(writesBefore / 2);
  const from = performance.now();
  const mend = happening === 'transfer' ? await system.handOver() : await system.killLeader();
  await writers.progress(writesAfter);
  const to = performance.now();
  await writers.stop();
  await mend();
  return { gapMs: writers.longestGapMs(from, to), quietMs: writers.longestGapMs(quietFrom, from) };
}

/** Pauses one member of each system at the same moments, so that all systems get the same pauses. */
async function pauseMembers(systems: readonly System[], count: number): Promise<void> {
  for (let pause = 0; pause < count; pause += 1) {
    const member = randomInt(members);
    const pids = systems.flatMap((system) => system.pids()[member] ?? []);
    for (const pid of pids) process.kill(pid, 'SIGSTOP');
    await sleep(randomInt(pauseMinMs, pauseMaxMs));
    for (const pid of pids) process.kill(pid, 'SIGCONT');
    await sleep(betweenPausesMs);
  }
}

interface Elections {
  readonly system: string;
  readonly newTerms: number;
}

async function electionsInPauses(systems: readonly System[]): Promise<readonly Elections[]> {
  say(`pausing a random member ${pauseCount} times`);
  const before = await Promise.all(systems.map(async (system) => ({ system, term: await system.term() })));
  await pauseMembers(systems, pauseCount);
  return await Promise.all(
    before.map(async ({ system, term }) => ({ system: system.name, newTerms: (await system.term()) - term })),
  );
}

interface Row {
  readonly happening: Happening;
  readonly system: string;
  readonly gaps: readonly Gap[];
}

async function measureAll(systems: readonly System[], happening: Happening, rounds: number): Promise<readonly Row[]> {
  const rows = systems.map((system) => ({ happening, system: system.name, gaps: [] as Gap[] }));
  for (let round = 0; round < rounds; round += 1) {
    if (happening === 'kill-after-pauses' && round > 0) await pauseMembers(systems, pausesBetweenKills);
    for (const [place, system] of systems.entries()) rows[place]?.gaps.push(await trial(system, happening));
    const now = rows.map(({ system, gaps }) => `${system} ${gaps.at(-1)?.gapMs.toFixed(1)} ms`).join(', ');
    say(`${happening}, trial ${round + 1} of ${rounds}: ${now}`);
  }
  return rows;
}

const describe: Readonly<Record<Happening, string>> = {
  kill: 'SIGKILL of the leader on a quiet machine',
  'kill-after-pauses': 'SIGKILL of the leader just after pauses',
  transfer: 'leadership transfer',
};

function print(rows: readonly Row[], elections: readonly Elections[]): void {
  const line = (cells: readonly string[]): void => void process.stdout.write(`| ${cells.join(' | ')} |\n`);
  process.stdout.write(`\nlongest gap in writes, ${writerCount} writers, milliseconds\n\n`);
  line(['what', 'system', 'trials', 'min', 'median', 'max', 'median while nothing happens', 'etcd : Quorate, medians']);
  line(['---', '---', '---:', '---:', '---:', '---:', '---:', '---:']);
  for (const { happening, system, gaps } of rows) {
    const all = gaps.map(({ gapMs }) => gapMs);
    const own = rows.find((row) => row.happening === happening)?.gaps.map(({ gapMs }) => gapMs) ?? [];
    line([
      describe[happening],
      system,
      String(gaps.length),
      Math.min(...all).toFixed(1),
      median(all).toFixed(1),
      Math.max(...all).toFixed(1),
      median(gaps.map(({ quietMs }) => quietMs)).toFixed(1),
      all.length === own.length && all[0] === own[0] ? '' : (median(all) / median(own)).toFixed(2),
    ]);
  }
  if (elections.length === 0) return;
  process.stdout.write('\n');
  line(['what', 'system', 'elections (new terms)']);
  line(['---', '---', '---:']);
  for (const { system, newTerms } of elections) line([`${pauseCount} pauses`, system, String(newTerms)]);
}

async function main(): Promise<void> {
  const binary = given['no-etcd'] ? undefined : findTool('etcd');
  if (binary === undefined && !given['no-etcd'])
    say('etcd is not here (its Debian package could not be fetched): measuring Quorate alone.');
  const systems: readonly System[] = [await quorate(), ...(binary === undefined ? [] : [await peer(binary)])];
  const isWanted = (part: string): boolean => given.only === undefined || given.only === part;
  const rows: Row[] = [];
  for (const happening of (['transfer', 'kill'] as const).filter(isWanted))
    rows.push(...(await measureAll(systems, happening, trials)));
  const elections = isWanted('pauses') ? await electionsInPauses(systems) : [];
  if (isWanted('pauses'))
    rows.push(...(await measureAll(systems, 'kill-after-pauses', Number(given['kills-after-pauses']))));
  for (const system of systems) await system.stop();
  if (given.json)
    process.stdout.write(
      `${JSON.stringify({ trials, writerCount, valueBytes, rows, pauseCount, elections }, null, 2)}\n`,
    );
  else print(rows, elections);
}

await main();
