/** The thread of `BackgroundCheckpoints`. It has the database open only while the shared state is `running`. */

import { parentPort, workerData } from 'node:worker_threads';
import { ignoringErrors } from '../../../messaging/util/try-or.js';
import { withDatabase } from '../database.js';
import { OpenFiles } from '../directory/open-files.js';
import { Database } from '../sqlite.js';
import { type CheckpointJob, checkpointState } from './background-checkpoints.js';

// The cast is safe, because both threads come from the same build.
const { path, identities, state } = workerData as CheckpointJob;
const { idle, requested, running } = checkpointState;

function checkpoint(): void {
  // If the path leads to another file by now, the pages of our log would damage that file.
  if (new OpenFiles(identities).lost() !== null) return;
  withDatabase(new Database(path, { fileMustExist: true }), (database) => {
    database.pragma('fullfsync = ON');
    database.pragma('synchronous = NORMAL');
    database.pragma('wal_checkpoint(PASSIVE)');
  });
}

parentPort?.on('message', () => {
  if (Atomics.compareExchange(state, 0, requested, running) !== requested) return;
  // The member's own checkpoint meets the same error, and reports it.
  ignoringErrors(checkpoint);
  Atomics.store(state, 0, idle);
  Atomics.notify(state, 0);
});
