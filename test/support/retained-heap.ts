/**
 * Loaded into a process under test (`node --expose-gc --import`). It regularly reports the size of the heap after a
 * full garbage collection. The memory usage that the operating system reports cannot prove a leak, because V8 delays
 * collection while memory is available.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

const everyMs = 10_000;
const directory = process.env['QUORATE_TEST_HEAP'];
const collect = (globalThis as { gc?: () => void }).gc;

if (directory !== undefined && collect !== undefined) {
  setInterval(() => {
    collect();
    writeFileSync(join(directory, String(process.pid)), String(process.memoryUsage().heapUsed));
  }, everyMs).unref();
}
