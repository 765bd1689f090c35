/**
 * Saves this member's model when the leader reports that models differ. Either side may hold the only copy of acknowledged
 * writes, and a member that falls behind would later have its model replaced by the leader's snapshot.
 */
import { join } from 'node:path';
import { toQuorateError } from '../../../messaging/errors.js';
import type { NodeStatus } from '../../../messaging/schemas/status.js';
import type { Context } from '../context/index.js';

export class ModelKeeper {
  readonly #context: Context;
  #hasSaved = false;

  constructor(context: Context) {
    this.#context = context;
  }

  /** Called for every received status, including this controller's own. */
  heard({ clusterId, alarms, raft }: NodeStatus): void {
    const { state, storage, backupDirectory, log } = this.#context;
    if (state.now !== 'member' || clusterId !== state.clusterId() || raft?.role !== 'leader') return;
    const differs = alarms.some(({ code }) => code === 'model-differs');
    const position = differs && !this.#hasSaved ? storage.model.meta()?.position : undefined;
    this.#hasSaved = differs;
    if (position === undefined) return;
    const name = `models-differ-e${position.timeline.epoch}-${position.index}.snapshot`;
    storage.createSnapshot(join(backupDirectory, name), 'automatic').then(
      ({ path }) => log.info('saved the model, because the models of the members differ', { path }),
      (error: unknown) =>
        log.warn('model-not-saved', 'the model was not saved', { error: toQuorateError(error).message }),
    );
  }
}
