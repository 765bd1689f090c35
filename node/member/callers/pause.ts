/**
 * While an operation has paused the writes, only that operation may propose. A migration fails if an entry is applied
 * while it copies the model, even an entry that the model refuses.
 */
import { QuorateError } from '../../../messaging/wire/errors.js';
import type { ModelStore } from '../../model/index.js';
import type { Replica } from '../replica.js';

export type Proposer = Pick<Replica, 'propose'>;

export function areWritesPaused(model: Pick<ModelStore, 'meta'>): boolean {
  return model.meta()?.writesPausedBy !== undefined;
}

/** Every proposal that is not a step of an operation passes through here. */
export function unlessPaused(replica: Proposer, model: Pick<ModelStore, 'meta'>): Proposer {
  return {
    propose(data, callback) {
      if (areWritesPaused(model)) callback({ ok: false, error: new QuorateError('paused') });
      else replica.propose(data, callback);
    },
  };
}
