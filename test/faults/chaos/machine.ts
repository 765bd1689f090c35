/**
 * Injects faults of the host while clients write: slow syncs, logs that are closed, unread or full, and mounts that
 * hang or vanish. `npm run faults lanes` starts this script in its own mount namespace. Arguments: the duration of each
 * fault in milliseconds, a pattern for the names of the rounds, and the program of another build.
 */
import { execFileSync } from 'node:child_process';
import { closeSync, constants, openSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { startCluster } from '../../support/cluster.js';
import { nodesWith, untilHealth } from '../../support/health.js';
import { slowDisks } from '../../support/slow-disk.js';
import { SmallDisk } from '../../support/small-disk.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { describe, lostOf, say, worseOf, writesGoOn } from './lanes.js';
import { observe, type Silence } from './silence.js';

const [faultMs = '8000', only = '', main] = process.argv.slice(2);
const ids = ['n1', 'n2', 'n3'];
const load = { writers: 4, bytes: 200, pauseMs: 50 };

const mount = (...given: readonly string[]): void => void execFileSync('mount', given);
const unmount = (directory: string): void => void execFileSync('umount', ['--lazy', directory]);

const disks = slowDisks();
const volume = new SmallDisk(path.join(temporaryDirectory('volume'), 'disk'), 2 ** 30);
const mountPoint = temporaryDirectory('mount');
mount('--bind', volume.directory, mountPoint);
const cluster = await startCluster({
  timing: 'shipped',
  env: disks?.env,
  // At the level `debug`, each request produces a log line.
  nodeArguments: ['--log-level', 'debug', '--backup-every', '4s', '--backup-keep', '1', '--backup-dir', mountPoint],
  launch: { main },
});
const observer = await observe([cluster.natsUrl], cluster.name, load);
const found: Silence[] = [];

type Mend = () => unknown;

/** Runs one fault. `reported` is the reason code that the health status must show during the fault, if any. */
async function round(name: string, reported: string | null, begin: () => Mend | Promise<Mend>): Promise<void> {
  if (!new RegExp(only).test(name)) return;
  await untilHealth(cluster, 'a healthy cluster', ({ level }) => level === 'ok');
  await writesGoOn(observer);
  const mend = await begin();
  const before = observer.take();
  await sleep(Number(faultMs));
  if (reported !== null) await untilHealth(cluster, reported, (health) => nodesWith(health, reported) !== '');
  // Writes must go on while the fault lasts.
  const during = worseOf(before, await writesGoOn(observer));
  await mend();
  const silence = worseOf(during, await writesGoOn(observer));
  found.push(silence);
  say(`${name}: ${describe(silence)}`);
}

function slowDown(slow: readonly string[], syncMs: number): Mend {
  const pids = slow.map((id) => cluster.node(id).process?.pid);
  for (const pid of pids) disks?.set(pid, syncMs);
  return () => pids.map((pid) => disks?.set(pid, 0));
}

async function slowSyncs(): Promise<void> {
  for (const syncMs of [500, 1_200, 2_000]) {
    await round(`syncs of ${syncMs} ms everywhere`, 'disk-slow', () => slowDown(ids, syncMs));
    await round(`syncs of ${syncMs} ms everywhere, and the leader killed`, 'disk-slow', async () => {
      const mend = slowDown(ids, syncMs);
      await untilHealth(cluster, 'slow disks', (health) => nodesWith(health, 'disk-slow') === ids.join(' '));
      const leader = await cluster.leader();
      await cluster.kill(leader);
      return () => Promise.all([mend(), cluster.restart(leader)]);
    });
  }
  await round('syncs of 2000 ms on the leader', 'disk-slow', async () => slowDown([await cluster.leader()], 2_000));
  await round('syncs of 2000 ms on both followers', 'disk-slow', async () =>
    slowDown(await cluster.followers(), 2_000),
  );
}

/** Restarts the controllers one by one, with their logs redirected to the given paths. */
async function logTo(targetOf: (id: string) => string | undefined): Promise<void> {
  for (const id of ids) {
    await cluster.restart(id, { main, stderrTo: targetOf(id) });
    await cluster.settles();
  }
}

/** Sends the logs to pipes that are never read, and returns a function that closes their reading ends. */
async function logToPipes(): Promise<() => void> {
  const folder = temporaryDirectory('pipes');
  const readers = ids.map((id) => {
    execFileSync('mkfifo', [path.join(folder, id)]);
    return openSync(path.join(folder, id), constants.O_RDONLY | constants.O_NONBLOCK);
  });
  await logTo((id) => path.join(folder, id));
  return () => readers.map((reader) => closeSync(reader));
}

async function brokenLogs(): Promise<void> {
  const mend = async (): Promise<void> => {
    const ended = ids.filter((id) => !cluster.node(id).isRunning());
    if (ended.length > 0) throw new Error(`${ended.join(', ')} ended because of the log`);
    await logTo(() => undefined);
  };
  await round('logs that nobody reads', null, () => logToPipes().then(() => mend));
  await round('logs whose readers have ended', null, async () => {
    (await logToPipes())();
    return mend;
  });
  await round('logs on a full disk', null, async () => {
    const disk = new SmallDisk(path.join(temporaryDirectory('logs'), 'disk'), 8 << 20);
    await logTo((id) => path.join(disk.directory, id));
    disk.fill();
    return mend;
  });
}

/**
 * Mounts a FUSE file system without a server, so that every access blocks, as on a hard NFS mount. Returns a function
 * that unmounts it, or undefined if mounting is not allowed.
 */
function hang(directory: string): Mend | undefined {
  try {
    const device = openSync('/dev/fuse', 'r+');
    const options = 'fd=3,rootmode=40000,user_id=0,group_id=0';
    execFileSync('mount', ['-i', '-t', 'fuse', '-o', options, 'hanging', directory], {
      stdio: ['ignore', 'ignore', 'ignore', device],
    });
    return () => {
      closeSync(device);
      unmount(directory);
    };
  } catch {
    return undefined;
  }
}

async function brokenMounts(): Promise<void> {
  const trial = hang(temporaryDirectory('trial'));
  trial?.();
  if (trial === undefined) say('a backup mount that hangs: left out, because FUSE cannot be mounted');
  else await round('a backup mount that hangs', 'backup-failed', () => hang(mountPoint) ?? (() => undefined));
  await round('a backup mount that vanishes', 'backup-failed', () => {
    unmount(mountPoint);
    return () => mount('--bind', volume.directory, mountPoint);
  });
  await round("a mount over the leader's data directory", 'data-dir-lost', async () => {
    const { id, dataDirectory } = cluster.node(await cluster.leader());
    mount('-t', 'tmpfs', 'none', dataDirectory);
    return () => {
      unmount(dataDirectory);
      return cluster.restart(id);
    };
  });
}

if (disks === undefined) say('slow syncs: left out, because that needs Linux and a C compiler');
else await slowSyncs();
await brokenLogs();
await brokenMounts();
const lost = await lostOf(cluster, observer);
say(`worst of ${found.length} rounds: ${describe(found.reduce(worseOf))}; ${lost} acknowledged writes lost`);
await cluster.end();
for (const directory of [mountPoint, volume.directory]) unmount(directory);
process.exit(lost === 0 ? 0 : 1);
