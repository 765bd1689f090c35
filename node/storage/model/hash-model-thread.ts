/** The hashing thread: opens the model, waits for the signal to begin, and hashes the model. See `hash-model.ts`. */

import { constants, getPriority, setPriority } from 'node:os';
import { parentPort, workerData } from 'node:worker_threads';
import { ignoringErrors } from '../../../messaging/util/try-or.js';
import { QuorateError, toQuorateError } from '../../../messaging/wire/errors.js';
import { type HashedModel, modelHashes } from '../../model/hash.js';
import { openReadOnly, withDatabase } from '../database.js';
import { cell, command, type HashJob, type HashMessage, type ModelHash, readyMaxMs } from './hash-model.js';
import { readerOf } from './model-store.js';

// The cast is safe, because both threads come from the same build.
const { modelPath, shared } = workerData as HashJob;

function hash(): ModelHash {
  return withDatabase(openReadOnly(modelPath), (database) => {
    const model = readerOf(database);
    // This first read also opens the write-ahead log, so that beginning the transaction later takes almost no time.
    model.meta();
    say({ type: 'ready' });
    Atomics.wait(shared, cell.command, command.wait, readyMaxMs);
    if (Atomics.load(shared, cell.command) !== command.begin)
      throw new QuorateError('timeout', 'Hashing the model did not start in time.');
    database.exec('BEGIN');
    const meta = model.meta();
    Atomics.store(shared, cell.begun, 1);
    Atomics.notify(shared, cell.begun);
    if (Atomics.load(shared, cell.command) !== command.begin)
      throw new QuorateError('timeout', 'Hashing the model started too late.');
    if (meta === undefined) throw new QuorateError('not-a-member');
    giveWay();
    return { position: meta.position, ...modelHashes(untilAbandoned(model)) };
  });
}

function untilAbandoned(model: HashedModel): HashedModel {
  const wanted = (): HashedModel => {
    if (Atomics.load(shared, cell.command) !== command.begin)
      throw new QuorateError('timeout', 'Hashing the model was cancelled.');
    return model;
  };
  return {
    ...model,
    list: (kind, page) => wanted().list(kind, page),
    journalAfter: (index, limit) => wanted().journalAfter(index, limit),
  };
}

/**
 * Lowers the priority of this thread, so that writes come first when CPU time is scarce. Only Linux has priorities for single
 * threads.
 */
function giveWay(): void {
  if (process.platform !== 'linux') return;
  // A sandbox may forbid the call. Hashing then continues at normal priority.
  ignoringErrors(() => setPriority(Math.max(getPriority(), constants.priority.PRIORITY_BELOW_NORMAL)));
}

function say(message: HashMessage): void {
  parentPort?.postMessage(message);
}

try {
  say({ type: 'hashed', hash: hash() });
} catch (error) {
  say({ type: 'failed', error: toQuorateError(error).toWire() });
}
