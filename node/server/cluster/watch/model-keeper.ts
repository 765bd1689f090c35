/**
 * Saves this member's model when the leader reports that models differ. Either side may hold the only copy of acknowledged
 * writes, and a member that falls behind would later have its model replaced by the leader's snapshot.
 */
import { join } from 'node:path';
import { toQuorateError } from '../../../../messaging/wire/errors.js';
import type { NodeStatus } from '../../../../messaging/wire/schemas/status.js';
import type { Context } from '../../context/index.js';

/** Returns the listener for every received status, including this controller's own. */
export function keepDifferingModel({ state, storage, backupDirectory, log }: Context): (status: NodeStatus) => void {
  let hasSaved = false;
  return ({ clusterId, alarms, raft }) => {
    if (state.now !== 'member' || clusterId !== state.clusterId() || raft?.role !== 'leader') return;
    const differs = alarms.some(({ code }) => code === 'model-differs');
    const position = differs && !hasSaved ? storage.model.meta()?.position : undefined;
    hasSaved = differs;
    if (position === undefined) return;
    const name = `models-differ-e${position.timeline.epoch}-${position.index}.snapshot`;
    storage.createSnapshot(join(backupDirectory, name), 'automatic').then(
      ({ path }) => log.info('saved the model, because the models of the members differ', { path }),
      (error: unknown) =>
        log.warn('model-not-saved', 'the model was not saved', { error: toQuorateError(error).message }),
    );
  };
}
