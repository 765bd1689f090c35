/**
 * Fills disks while clients write: first each controller's in turn, then two at once. `npm run faults lanes` starts
 * this script in its own mount namespace, where it can mount small file systems.
 */
import { exec } from 'node:child_process';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { startCluster } from '../../support/cluster.js';
import { SmallDisk } from '../../support/small-disk.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';
import { describe, lostOf, say, writesGoOn } from './lanes.js';
import { observe } from './silence.js';

const diskBytes = 2 ** 30;
/**
 * Size of the file that fills the remaining space. The controllers must not use this much before the disk is resized.
 */
const ballastBytes = 32 << 20;
const changeMaxMs = 60_000;
const [writers = 8, bytes = 4_000, faultMs = 8_000] = process.argv.slice(2, 5).map(Number);
const [program] = process.argv.slice(5);

const disks = new Map<string, SmallDisk>();
const cluster = await startCluster({
  timing: 'shipped',
  directoryOf: (id) => {
    const disk = new SmallDisk(path.join(temporaryDirectory(id), 'disk'), diskBytes);
    disks.set(id, disk);
    return path.join(disk.directory, 'data');
  },
  ...(program === undefined ? {} : { launch: { main: program } }),
});
const observer = await observe([cluster.natsUrl], cluster.name, { writers, bytes });

/** Runs a shell command for all the given disks in parallel, without blocking this process's writers and observer. */
async function onDisks(ids: readonly string[], command: (directory: string) => string): Promise<void> {
  await Promise.all(ids.map((id) => promisify(exec)(command(disks.get(id)?.directory ?? ''))));
}
const fill = (directory: string): string =>
  `mount -o remount,size=$(($(df --output=used -B1 ${directory} | tail -n 1) + ${ballastBytes})) none ${directory} && ! cat /dev/zero 2>&1 > ${directory}/ballast`;
const free = (directory: string): string =>
  `rm ${directory}/ballast && mount -o remount,size=${diskBytes} none ${directory}`;

const fullDisks = (): readonly string[] =>
  [...cluster.statuses().values()].flatMap(({ node, alarms }) =>
    alarms.some(({ code }) => code === 'storage-full') ? [node] : [],
  );

async function round(what: string, ids: readonly string[]): Promise<void> {
  await writesGoOn(observer);
  await onDisks(ids, fill);
  await eventually(() => ids.every((id) => fullDisks().includes(id)), { what: 'full disks', timeoutMs: changeMaxMs });
  await sleep(faultMs);
  const silence = observer.take();
  await onDisks(ids, free);
  await eventually(() => fullDisks().length === 0, {
    what: 'no disk to be full',
    timeoutMs: changeMaxMs,
    show: () => ({ full: fullDisks(), freeBytes: [...disks].map(([id, disk]) => [id, disk.freeBytes()]) }),
  });
  say(`full disk of ${what}: ${describe(silence)}`);
}

for (const id of await cluster.followers()) await round(`follower ${id}`, [id]);
const leader = await cluster.leader();
await round(`leader ${leader}`, [leader]);
await round('both followers', await cluster.followers());
await round('the leader and a follower', [await cluster.leader(), ...(await cluster.followers()).slice(1)]);
const lost = await lostOf(cluster, observer);
say(`${lost} acknowledged writes lost`);
await cluster.end();
process.exit(lost === 0 ? 0 : 1);
