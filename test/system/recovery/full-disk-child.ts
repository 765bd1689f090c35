/**
 * Runs controllers whose disks fill up and are freed again. full-disk.long.test.ts starts this program in its own mount
 * namespace. It throws if a check fails, and prints its observations as JSON.
 */
import assert from 'node:assert/strict';
import { cpSync, existsSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { QuorateError } from '../../../messaging/wire/errors.js';
import type { NodeStatus } from '../../../messaging/wire/schemas/status.js';
import { inspectDirectory } from '../../../node/storage/index.js';
import { callQuorate } from '../../support/cli.js';
import { type ClusterOptions, startCluster, type TestCluster } from '../../support/cluster.js';
import { nodesWith, untilHealth } from '../../support/health.js';
import { startLoad } from '../../support/load.js';
import { SmallDisk } from '../../support/small-disk.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';
import { type BackupFile, ended, fileAt, stage } from '../restore/support.js';

/** With this much space, a controller preallocates its write-ahead log, and the doctor finds enough free space. */
const roomyBytes = 300 << 20;
const diskBytes = 24 << 20;
const timeoutMs = 90_000;
const said: Record<string, unknown> = {};

interface OnSmallDisks {
  readonly cluster: TestCluster;
  readonly disks: ReadonlyMap<string, SmallDisk>;
}

async function clusterOnSmallDisks(more: ClusterOptions, firstBytes: number): Promise<OnSmallDisks> {
  const disks = new Map<string, SmallDisk>();
  const options = {
    ...more,
    directoryOf: (id: string) => {
      const disk = new SmallDisk(path.join(temporaryDirectory(id), 'disk'), firstBytes);
      disks.set(id, disk);
      return path.join(disk.directory, 'data');
    },
  };
  const cluster = await startCluster(options);
  for (const disk of disks.values()) disk.resize(diskBytes);
  return { cluster, disks };
}

async function idleMemberIsFull({ cluster, disks }: OnSmallDisks): Promise<void> {
  await untilHealth(cluster, 'a healthy cluster', ({ level }) => level === 'ok');
  disks.get('n3')?.fill();
  const health = await untilHealth(cluster, 'the alarm', (now) => nodesWith(now, 'no-free-space') === 'n3');
  assert.deepEqual([health.level, health.failuresSurvived, health.takesWrites], ['warn', 0, true]);
  const plans = [
    { workflow: 'remove', node: 'n2' },
    { workflow: 'upgrade', node: 'n2', from: null },
  ] as const;
  for (const plan of plans) {
    const isRefused = async (): Promise<boolean> => {
      const { findings } = await cluster.api.request('operation.plan', plan);
      return findings.some(({ outcome, sentence }) => outcome === 'fail' && sentence.includes('disk of n3 is full'));
    };
    await eventually(isRefused, { what: `the refusal of ${plan.workflow}` });
  }
  disks.get('n3')?.free();
  await untilHealth(cluster, 'its end', ({ level }) => level === 'ok');
}

const alarmed = (cluster: TestCluster, id: string): boolean =>
  cluster
    .statuses()
    .get(id)
    ?.alarms.some(({ code }) => code === 'storage-full') === true;

const write = (
  cluster: TestCluster,
  name: string,
  timeoutMs: number,
  bytes = 0,
  requestId?: string,
): Promise<unknown> =>
  cluster.api.request(
    'model.create',
    {
      kind: 'service',
      id: name,
      name,
      spec: {},
      tags: Object.fromEntries(Array.from({ length: bytes / 1_000 }, (_, place) => [`t${place}`, 'x'.repeat(1_000)])),
    },
    { timeoutMs, requestId },
  );

/**
 * Retries a write under one request id until there is space, because the cluster refuses at once while disks are full.
 */
async function writeWithRoom(cluster: TestCluster): Promise<void> {
  await eventually(async () => (await refusal(write(cluster, 'after', 5_000, 0, 'after-there-is-room'))) === 'done', {
    what: 'a write with room',
    timeoutMs,
  });
}

async function refusal(work: Promise<unknown>): Promise<string> {
  return work.then(
    () => 'done',
    (error: unknown) => (error instanceof QuorateError ? error.code : String(error)),
  );
}

const isFull = (code: string): boolean => code === 'storage-full';

let fillers = 0;

/** Makes large writes until one is refused, which soon exhausts the write-ahead logs. Returns the number of writes. */
async function writeUntilRefused(cluster: TestCluster, isEnough: (code: string) => boolean = isFull) {
  for (let number = 0; ; number += 1) {
    assert.ok(number < 5_000, 'the disk is full some time');
    fillers += 1;
    if (isEnough(await refusal(write(cluster, `filler-${fillers}`, 1_000, 40_000)))) return number;
  }
}

async function doctorIsContent({ cluster, disks }: OnSmallDisks): Promise<void> {
  for (const [id, disk] of disks) {
    disk.resize(roomyBytes);
    await cluster.stop(id);
    const { code, stdout } = await callQuorate(['doctor', '--data-dir', cluster.node(id).dataDirectory]);
    assert.equal(code, 0, `${id}: ${stdout}`);
  }
}

/** The leader's disk is full: it keeps running, another member leads, and no writer notices. */
async function leaderIsFull({ cluster, disks }: OnSmallDisks): Promise<void> {
  const events: string[] = [];
  cluster.api.watchEvents((event) => {
    if (event.namespace === 'cluster') events.push(event.eventType);
  });
  const load = startLoad(cluster.api, 4, { pauseMs: 30 });
  await load.progress(30);
  const leader = await cluster.leader();
  load.longestGapMs();
  disks.get(leader)?.fill();
  const isElsewhere = (): boolean =>
    alarmed(cluster, leader) && cluster.statuses().get(leader)?.raft?.role !== 'leader';
  await writeUntilRefused(cluster, isElsewhere);
  await load.progress(50);
  said['gapMs'] = Math.round(load.longestGapMs());
  assert.equal(cluster.statuses().get(leader)?.state, 'member');
  const [first] = load.acknowledged;
  const held = await cluster.api.request(
    'model.get',
    { kind: 'service', id: first?.id, stale: true },
    { node: leader, timeoutMs: 30_000 },
  );
  assert.equal(held.entity.id, first?.id, 'it serves what it holds');
  assert.ok(cluster.node(leader).isRunning());
  // Run long enough to cover retries and compaction on the other members. The full member must start no election.
  const term = Math.max(...[...cluster.statuses().values()].map(({ raft }) => raft?.term ?? 0));
  await load.progress(120);
  assert.equal(
    Math.max(...[...cluster.statuses().values()].map(({ raft }) => raft?.term ?? 0)),
    term,
    'it disturbs nobody',
  );

  disks.get(leader)?.free();
  await cluster.waitUntil(() => !alarmed(cluster, leader), `${leader} to say that it has room`);
  await load.stop();
  assert.deepEqual(load.failures, []);
  await cluster.agrees();
  await eventually(() => events.includes('storage.full') && events.includes('storage.free'), { what: 'both events' });
  await cluster.transfer(leader);
  said['acknowledged'] = load.acknowledged.length;
}

/**
 * The disks fill up one after another. Once two are full, writes are refused at once, and the status reports it. Reads
 * are served throughout, even by a leader that was elected while the disks were full.
 */
async function oneAfterTheOther({ cluster, disks }: OnSmallDisks): Promise<void> {
  await write(cluster, 'before', timeoutMs);
  const read = async () => {
    const { entity } = await cluster.api.request('model.get', { kind: 'service', id: 'before' }, { timeoutMs: 30_000 });
    assert.equal(entity.id, 'before', 'linearizable reads are served');
  };
  const [last = '', ...others] = await cluster.followers();
  const full = [await cluster.leader(), ...others];
  for (const id of full) disks.get(id)?.fill();
  await writeUntilRefused(cluster, () => full.every((id) => alarmed(cluster, id)));
  await cluster.waitUntil((all) => all.get(last)?.raft?.role === 'leader', `${last}, which has room, to lead`);
  for (let number = 0; number < 5; number += 1) {
    const began = performance.now();
    // The refusal must come long before the client's timeout.
    assert.equal(await refusal(write(cluster, `refused-before-${number}`, timeoutMs)), 'storage-full');
    assert.ok(performance.now() - began < timeoutMs / 2, 'it is refused at once');
    await read();
  }
  // Full members may still store a new leader's first entry, and nothing after it.
  const stored = (): readonly (number | undefined)[] => full.map((id) => cluster.statuses().get(id)?.raft?.lastIndex);
  const term = (): number => Math.max(...[...cluster.statuses().values()].map(({ raft }) => raft?.term ?? 0));
  await cluster.waitUntil(
    (all) => full.every((id) => all.get(id)?.raft?.lastTerm === term()),
    'those with full disks to hold the beginning of the term',
  );
  const [storedBefore, termBefore] = [stored(), term()];
  await saysNoWrites(cluster, full);
  await removalIsRefused(cluster, last);
  for (let number = 0; number < 5; number += 1) await refusal(write(cluster, `not-stored-${number}`, 1_000));
  if (term() === termBefore)
    assert.deepEqual(stored(), storedBefore, 'who said that it stores nothing more acknowledges nothing more');
  disks.get(last)?.fill();
  const refusals: string[] = [];
  for (let number = 0; number < 5; number += 1) {
    refusals.push(await refusal(write(cluster, `refused-${number}`, 1_000)));
    await read();
  }
  assert.ok(
    refusals.every((code) => code === 'storage-full' || code === 'timeout'),
    refusals.join(),
  );
  assert.ok(refusals.includes('storage-full'), refusals.join());
  assert.ok(['n1', 'n2', 'n3'].every((id) => cluster.node(id).isRunning()));
  // An election must also succeed while the disks are full.
  const leader = await cluster.leader();
  await cluster.kill(leader);
  await read();
  for (const disk of disks.values()) disk.free();
  await cluster.restart(leader);
  await writeWithRoom(cluster);
  await cluster.agrees();
  await cluster.waitUntil(() => !['n1', 'n2', 'n3'].some((id) => alarmed(cluster, id)), 'no alarm any more');
}

/** Checks that `quorate status`, its exit code and each controller's readiness all report that writes fail, and why. */
async function saysNoWrites(cluster: TestCluster, full: readonly string[]): Promise<void> {
  const common = ['--nats', cluster.natsUrl, '--cluster', cluster.name];
  // On a busy machine there may be an election just now.
  const { code, health } = await eventually(
    async () => {
      const { code, stdout } = await callQuorate(['status', '--json', ...common]);
      const { health } = JSON.parse(stdout);
      return /^NO WRITES: 1 of 3 voters can store entries/.test(health.sentence) && { code, health };
    },
    { what: 'status to say that nothing can be written', timeoutMs },
  );
  assert.equal(code, 1);
  assert.ok(health.reasons[0].sentence.includes([...full].sort().join(' and ')), health.reasons[0].sentence);
  const isUnready = async ({ http }: NodeStatus): Promise<boolean> => {
    const answer = await fetch(`http://${http}/readyz`);
    return answer.status === 503 && (await answer.text()).includes('[-]writes failed: NO WRITES');
  };
  await eventually(async () => (await Promise.all([...cluster.statuses().values()].map(isUnready))).every(Boolean), {
    what: 'no controller to be ready',
    timeoutMs,
  });
}

/** Checks that a removal is refused if it would leave too few voters that can store entries. */
async function removalIsRefused(cluster: TestCluster, id: string): Promise<void> {
  const plan = await cluster.api.request('operation.plan', { workflow: 'remove', node: id }, { timeoutMs });
  const failed = plan.findings.filter(({ outcome }) => outcome === 'fail');
  assert.ok(
    failed.some(({ sentence }) => /the disks of .* are full/.test(sentence)),
    JSON.stringify(failed),
  );
}

/** Only the model's disk is full, so the lost changes are applied again from the log. */
async function modelIsFull({ cluster }: OnSmallDisks): Promise<void> {
  const leader = await cluster.leader();
  await cluster.stop(leader);
  const disk = new SmallDisk(path.join(temporaryDirectory('model'), 'disk'), diskBytes);
  const data = cluster.node(leader).dataDirectory;
  cpSync(path.join(data, 'model.db'), path.join(disk.directory, 'model.db'));
  rmSync(path.join(data, 'model.db'));
  for (const name of ['model.db', 'model.db-wal', 'model.db-shm'])
    symlinkSync(path.join(disk.directory, name), path.join(data, name));
  await cluster.restart(leader);
  await cluster.settles();
  await cluster.transfer(leader);

  const load = startLoad(cluster.api, 4, { label: 'model' });
  await load.progress(30);
  disk.fill();
  await writeUntilRefused(cluster, () => alarmed(cluster, leader));
  await cluster.waitUntil((all) => all.get(leader)?.raft?.role !== 'leader', `${leader} not to lead`);
  await load.progress(50);
  disk.free();
  await cluster.waitUntil(() => !alarmed(cluster, leader), `${leader} to say that it has room`);
  await load.stop();
  assert.deepEqual(load.failures, []);
  await cluster.agrees();
  assert.deepEqual(await cluster.changesOf(leader), await cluster.changesOf(await cluster.leader()));
  await cluster.stop(leader);
  for (const name of ['model.db', 'model.db-wal']) {
    const there = path.join(data, name);
    rmSync(there, { force: true });
    renameIfThere(path.join(disk.directory, name), there);
  }
  rmSync(path.join(data, 'model.db-shm'), { force: true });
}

function renameIfThere(from: string, to: string): void {
  try {
    cpSync(from, to);
    renameSync(from, `${from}.moved`);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
  }
}

/** A standalone controller with a full disk refuses writes, serves reads, and goes on once there is room. */
async function standaloneIsFull({ cluster, disks }: OnSmallDisks): Promise<void> {
  const { api } = cluster;
  await write(cluster, 'before', timeoutMs);
  for (const disk of disks.values()) disk.fill();
  said['written'] = await writeUntilRefused(cluster);
  await cluster.waitUntil(() => alarmed(cluster, 'n1'), 'n1 to say that its disk is full');
  for (let number = 0; number < 5; number += 1) {
    assert.match(await refusal(write(cluster, `refused-${number}`, 1_000)), /^(storage-full|timeout)$/);
    const read = await api.request('model.get', { kind: 'service', id: 'before' }, { timeoutMs });
    assert.equal(read.entity.id, 'before', 'reads are served');
  }
  assert.ok(cluster.node('n1').isRunning());
  const acknowledged = (await cluster.modelOf('n1')).map(({ id }) => id);
  for (const disk of disks.values()) disk.free();
  await writeWithRoom(cluster);
  await cluster.waitUntil(() => !alarmed(cluster, 'n1'), 'no alarm any more');
  // Refused writes left no trace, and acknowledged writes survive a kill.
  await cluster.kill('n1');
  await cluster.restart('n1');
  const isBack = async () => (await api.request('status.get', {}, { node: 'n1' })).state === 'standalone';
  await eventually(isBack, { what: 'n1 to serve again', timeoutMs });
  const held = (await cluster.modelOf('n1')).map(({ id }) => id);
  assert.deepEqual(held, ['after', ...acknowledged]);
}

/**
 * Starts a restore during which the disks of the controllers `whom` fill up, just as they begin to write the new model.
 * Waits until these controllers have stopped, and returns their ids.
 */
async function restoreWithoutRoom(
  { cluster, disks }: OnSmallDisks,
  file: BackupFile,
  whom: readonly string[],
): Promise<readonly string[]> {
  const markOf = (id: string): string => path.join(disks.get(id)?.directory ?? '', 'shrink');
  for (const id of whom) writeFileSync(markOf(id), '');
  // Retry with staging, because a check refuses the restore during an election, and a new leader needs the file again.
  const options = { requestId: `without-room-${whom.join('-')}`, timeoutMs };
  const start = async () => cluster.api.request('operation.start', await stage(cluster.api, file), options);
  await eventually(start, { what: 'the restore to begin', timeoutMs });
  const running = (): readonly string[] => whom.filter((id) => cluster.node(id).isRunning());
  // If the majority exits before the last member learns that the restore is committed, that member never begins it.
  const isLeftAlone = (id: string): boolean =>
    whom.length > 1 &&
    running().length === 1 &&
    existsSync(markOf(id)) &&
    cluster.statuses().get(id)?.raft?.leader === null;
  await eventually(() => running().every(isLeftAlone), { what: 'them to end', timeoutMs });
  const leftAlone = running();
  for (const id of leftAlone) {
    await cluster.kill(id);
    rmSync(markOf(id), { force: true });
  }
  for (const id of whom.filter((each) => !leftAlone.includes(each))) {
    const logs = cluster.node(id).logs();
    assert.match(logs, /The restore cannot continue on this controller: .*\(storage-full\)/);
    assert.match(logs, /Free space, and start the controller again\. It then continues the restore/);
  }
  return whom;
}

/**
 * If its disk is full when it switches to the restored model, a member exits with the reason. It continues the restore
 * when it is started with free space.
 */
async function fullAtTheSwitch(all: OnSmallDisks): Promise<void> {
  const { cluster, disks } = all;
  for (const disk of disks.values()) disk.resize(roomyBytes);
  const services = async (id: string) => (await cluster.modelOf(id)).map((entity) => entity.id);
  for (let number = 0; number < 50; number += 1) await write(cluster, `kept-${number}`, timeoutMs, 40_000);
  await cluster.agrees();
  const leader = await cluster.leader();
  const made = await cluster.api.request('snapshot.create', {}, { node: leader, timeoutMs });
  const kept = path.join(temporaryDirectory('file'), 'kept.snapshot');
  cpSync(made.path, kept);
  const file = fileAt(kept);
  const expected = await services(leader);

  // One full disk: the other members finish the restore, and this member catches up after a restart.
  await write(cluster, 'lost-1', timeoutMs);
  const [one = ''] = await restoreWithoutRoom(all, file, (await cluster.followers()).slice(0, 1));
  const first = await ended(cluster.api, `without-room-${one}`, timeoutMs);
  assert.equal(first.state, 'done', JSON.stringify(first.error));
  disks.get(one)?.resize(roomyBytes);
  await cluster.restart(one);
  await cluster.agrees(timeoutMs);
  assert.deepEqual(await services(one), expected);

  // All disks full: each member keeps its old model until it has space, and then switches to the restored one.
  await write(cluster, 'lost-2', timeoutMs);
  await restoreWithoutRoom(all, file, [...disks.keys()]);
  for (const [id, disk] of disks) {
    disk.resize(roomyBytes);
    const { position } = inspectDirectory(cluster.node(id).dataDirectory).model.meta ?? {};
    assert.equal(position?.timeline.epoch, 2, `${id} stands before the restore`);
  }
  await Promise.all([...disks.keys()].map((id) => cluster.restart(id)));
  const second = await ended(cluster.api, `without-room-${[...disks.keys()].join('-')}`, timeoutMs);
  assert.equal(second.state, 'done', JSON.stringify(second.error));
  await writeWithRoom(cluster);
  await cluster.agrees(timeoutMs);
  const held = await Promise.all([...disks.keys()].map(services));
  for (const ids of held) assert.deepEqual(ids, ['after', ...expected]);
  assert.equal(cluster.statuses().get(leader)?.position?.timeline.epoch, 3);
}

/** A recovery needs room for two copies of the model. It fails at once without it, and succeeds with it. */
async function survivorIsFull({ cluster, disks }: OnSmallDisks): Promise<void> {
  for (let number = 0; number < 50; number += 1) await write(cluster, `kept-${number}`, timeoutMs, 40_000);
  await cluster.agrees();
  await Promise.all(['n2', 'n3'].map((id) => cluster.kill(id)));
  const recover = (...args: readonly string[]) =>
    callQuorate(['recover', ...args, '--nats', cluster.natsUrl, '--cluster', cluster.name], { timeoutMs });
  const confirmed = ['n1', '--yes', '--i-understand', 'n1'];
  const disk = disks.get('n1');
  disk?.fill();
  await untilHealth(cluster, 'the advice', (health) =>
    /free space on the data disk of n1/.test(JSON.stringify(health)),
  );
  const isRefused = async () => /error: the disk of n1 is full/.test((await recover('--dry-run')).stderr);
  await eventually(isRefused, { what: 'the refusal of the dry run', timeoutMs });

  // This much space ends the alarm, but does not hold the copies.
  disk?.resize(diskBytes + (1 << 20));
  await eventually(async () => (await recover('--dry-run')).code === 0, { what: 'the dry run to pass', timeoutMs });
  const failed = await recover(...confirmed);
  assert.match(failed.stderr, /nothing was changed.*Free space on the data disk of n1/s);
  assert.equal(
    cluster
      .node('n1')
      .logs()
      .match(/the recovery failed/g)?.length,
    1,
  );
  disk?.free();
  disk?.resize(roomyBytes);
  await eventually(async () => (await recover(...confirmed)).code === 0, { what: 'the recovery', timeoutMs });
  assert.equal((await cluster.modelOf('n1')).length, 50);
}

const faultyMachine = new URL('../membership/faulty-machine.js', import.meta.url).href;
/** The parts of a scenario run in turn on one cluster. */
const scenarios = {
  leader: { options: {}, firstBytes: diskBytes, parts: [leaderIsFull, modelIsFull] },
  all: {
    options: { timing: 'shipped', nodeArguments: ['--http', '127.0.0.1:0'] },
    firstBytes: roomyBytes,
    parts: [oneAfterTheOther],
  },
  restore: {
    options: {
      timing: 'shipped',
      env: { NODE_OPTIONS: `--import ${faultyMachine}`, QUORATE_TEST_MACHINE: 'full-at-switch' },
    },
    firstBytes: roomyBytes,
    parts: [fullAtTheSwitch],
  },
  recovery: { options: {}, firstBytes: roomyBytes, parts: [survivorIsFull] },
  idle: { options: {}, firstBytes: roomyBytes, parts: [idleMemberIsFull] },
  standalone: { options: { standalone: true }, firstBytes: roomyBytes, parts: [standaloneIsFull] },
} as const;
const { options, firstBytes, parts } = scenarios[process.argv[2] as keyof typeof scenarios];
const running = await clusterOnSmallDisks(options, firstBytes);
for (const part of parts) await part(running);
await doctorIsContent(running);
await running.cluster.end();
console.log(JSON.stringify(said));
process.exit(0);
