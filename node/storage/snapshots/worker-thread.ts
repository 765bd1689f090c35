/**
 * The worker thread: runs each job that it receives, and sends one answer for it. See `worker.ts`. Started as a process, it
 * serves a backup folder instead: see `backup-folder.ts`.
 */
import { parentPort } from 'node:worker_threads';
import { toQuorateError } from '../../../messaging/errors.js';
import { removeDatabase } from '../directory/files.js';
import { rewriteCopy } from '../exchange/mode-change.js';
import { makeRestoredModel } from '../exchange/restored-model.js';
import { checkModel } from '../model/check-model.js';
import { compareRestore } from './compare-restore.js';
import { serveFolderJobs } from './folder-jobs.js';
import { inspectSnapshot } from './inspect.js';
import type { Job, JobOutcome, JobResult } from './worker.js';
import { copyModel, writeSnapshot } from './write-snapshot.js';

function perform(job: Job): JobResult[Job['job']] {
  switch (job.job) {
    case 'write-snapshot':
      return writeSnapshot((path) => copyModel(job.modelPath, path), job.path, job.author);
    case 'inspect-snapshot':
      return inspectSnapshot(job.path);
    case 'copy-for-mode':
      removeDatabase(job.path);
      copyModel(job.modelPath, job.path);
      rewriteCopy(job.path, job.change, job.nodeId);
      return null;
    case 'check-model':
      return checkModel(job.modelPath);
    case 'make-restored-model':
      makeRestoredModel(job);
      return null;
    case 'compare-restore':
      return compareRestore(job.modelPath, job.path);
  }
}

function outcome(job: Job): JobOutcome {
  try {
    return { ok: true, result: perform(job) };
  } catch (error) {
    return { ok: false, error: toQuorateError(error).toWire() };
  }
}

if (parentPort === null) serveFolderJobs();
else parentPort.on('message', (job: Job) => parentPort?.postMessage(outcome(job)));
