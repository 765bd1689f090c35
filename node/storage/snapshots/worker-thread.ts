/**
 * The worker thread: runs each job that it receives, and sends one answer for it. See `worker.ts`. Started as a process, it
 * serves a backup folder instead: see `backup-folder.ts`.
 */
import { parentPort } from 'node:worker_threads';
import { toQuorateError } from '../../../messaging/wire/errors.js';
import { serveFolderJobs } from './folder-jobs.js';
import { perform } from './jobs.js';
import type { Job, JobOutcome } from './worker.js';

function outcome(job: Job): JobOutcome {
  try {
    return { ok: true, result: perform(job) };
  } catch (error) {
    return { ok: false, error: toQuorateError(error).toWire() };
  }
}

if (parentPort === null) serveFolderJobs();
else parentPort.on('message', (job: Job) => parentPort?.postMessage(outcome(job)));
