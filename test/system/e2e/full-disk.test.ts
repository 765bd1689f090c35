/** Disks fill up under real controller processes, which run on small file systems that the test creates. */
import { fileURLToPath } from 'node:url';
import test from 'ava';
import { ownMounts, startInOwnMounts } from '../../support/small-disk.js';

const child = fileURLToPath(new URL('./full-disk-child.js', import.meta.url));
const timeoutMs = 240_000;

const titles = {
  leader: "the leader's disk is full, then only its model's: another member leads, and no writer notices",
  all: 'one disk after the other is full: writes are refused at once, with the reason, and reads are served to the last',
  restore:
    'there is no room for the model that is restored: the member ends, says why, and goes on with the restore when there is',
  standalone: 'standalone: writes are refused with storage-full, reads are served, and with room it goes on',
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
