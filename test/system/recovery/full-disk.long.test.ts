/** Disks fill up under real controller processes, which run on small file systems that the test creates. */
import { fileURLToPath } from 'node:url';
import test from 'ava';
import { ownMounts, startInOwnMounts } from '../../support/small-disk.js';

const child = fileURLToPath(new URL('./full-disk-child.js', import.meta.url));
const timeoutMs = 240_000;

const titles = {
  leader:
    "if the leader's disk is full, or only the disk of its model, another member takes over and clients keep writing without errors",
  all: 'if most disks are full, writes are refused at once with storage-full, and reads are served even when all disks are full',
  restore:
    'a member without space for the restored model exits with the reason, and continues the restore when restarted with free space',
  recovery: 'a recovery on a full disk is refused by its dry run, and one that runs out of space fails at once',
  idle: 'a full disk is reported before any write has failed',
  standalone:
    'a standalone controller with a full disk refuses writes with storage-full, serves reads, and accepts writes again when space is freed',
};

const withMounts = ownMounts() === undefined ? test.serial.skip : test.serial;

for (const [scenario, title] of Object.entries(titles)) {
  withMounts(title, async (t) => {
    t.timeout(timeoutMs);
    const running = await startInOwnMounts(child, [scenario]);
    if (running === undefined) throw new Error('this system lets nobody mount a file system of their own');
    const { code } = await running.waitForExit(timeoutMs);
    t.is(code, 0, running.logs());
    t.log(running.stdout().trim());
  });
}
