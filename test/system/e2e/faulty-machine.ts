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

/** Sleeps with the whole process, as a disk or a scheduler would make it. */
function block(durationMs: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, durationMs);
}

/** Enough for some entries of the log, and far less than a copy of the model. */
const forTheLogBytes = 1 << 20;

/** Takes the room of the small disk around the data directory, once, if the test has put a file `shrink` there. */
function shrinkIfMarked(dataDirectory: string): void {
  const disk = path.dirname(dataDirectory);
  if (!fs.existsSync(path.join(disk, 'shrink'))) return;
  fs.rmSync(path.join(disk, 'shrink'));
  const { blocks, bavail, bsize } = fs.statfsSync(disk);
  execFileSync('mount', ['-o', `remount,size=${(blocks - bavail) * bsize + forTheLogBytes}`, disk]);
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
    // A test in another process could not hit this moment: the backup is written, and the restored model is not begun.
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
    // Hardly ever there to answer.
    setInterval(() => block(300), 5).unref();
    break;
  default:
    break;
}
syncBuiltinESMExports();
