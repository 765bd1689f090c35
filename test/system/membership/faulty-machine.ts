/**
 * Loaded before a controller to fake the machine that `QUORATE_TEST_MACHINE` describes, so that checks run the real
 * measuring code.
 */
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import path from 'node:path';
import { Worker } from 'node:worker_threads';
import type { Job } from '../../../node/storage/snapshots/worker.js';

/** Blocks the whole process, as a slow disk or a busy scheduler would. */
function block(durationMs: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, durationMs);
}

/** Enough for some entries of the log, and far less than a copy of the model. */
const forTheLogBytes = 1 << 20;

/**
 * If the test has created the file `shrink` on the small disk of the data directory, shrinks that disk once, so that it
 * is almost full.
 */
function shrinkIfMarked(dataDirectory: string): void {
  const disk = path.dirname(dataDirectory);
  if (!fs.existsSync(path.join(disk, 'shrink'))) return;
  fs.rmSync(path.join(disk, 'shrink'));
  const { blocks, bavail, bsize } = fs.statfsSync(disk);
  execFileSync('mount', ['-o', `remount,size=${(blocks - bavail) * bsize + forTheLogBytes}`, 'none', disk]);
}

switch (process.env['QUORATE_TEST_MACHINE']) {
  case 'slow-disk': {
    const { fdatasyncSync } = fs;
    fs.fdatasyncSync = (file) => {
      block(400);
      fdatasyncSync(file);
    };
    break;
  }
  case 'full-disk': {
    const { statfsSync } = fs;
    fs.statfsSync = ((...args: Parameters<typeof statfsSync>) =>
      Object.assign(statfsSync(...args), { bavail: 1 })) as typeof statfsSync;
    break;
  }
  case 'full-at-switch': {
    // Shrink the disk after the backup is written and before the restored model is built. The test's own process could
    // not hit this moment.
    const { postMessage } = Worker.prototype;
    Worker.prototype.postMessage = function (job: Job) {
      if (job.job === 'make-restored-model') shrinkIfMarked(process.argv[process.argv.indexOf('--data-dir') + 1] ?? '');
      postMessage.call(this, job);
    };
    break;
  }
  case 'late-clock': {
    const { now } = Date;
    Date.now = () => now() - 60_000;
    break;
  }
  case 'busy':
    // Block the process almost all the time, so that it answers late.
    setInterval(() => block(300), 5).unref();
    break;
  default:
    break;
}
syncBuiltinESMExports();
