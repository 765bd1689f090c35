/**
 * Storage jobs that read or write whole files. They block the calling thread, so they run in the worker (`worker.ts`).
 */
import { removeDatabase } from '../directory/files.js';
import { checkModel } from '../model/check-model.js';
import { rewriteCopy } from '../model-swap/mode-change.js';
import { makeRestoredModel } from '../model-swap/restored-model.js';
import { compareRestore } from './compare-restore.js';
import { inspectSnapshot, verifyNewSnapshot } from './inspect.js';
import type { Job, JobResult } from './worker.js';
import { copyModel, writeSnapshot } from './write-snapshot.js';

export function perform(job: Job): JobResult[Job['job']] {
  switch (job.job) {
    case 'write-snapshot':
      return writeSnapshot((path) => copyModel(job.modelPath, path), job.path, job.author);
    case 'inspect-snapshot':
      return inspectSnapshot(job.path, job.name);
    case 'verify-new-snapshot':
      verifyNewSnapshot(job.path);
      return null;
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
