/** Answers `model.hash` with the hash of this member's model at exactly the requested index, so that members can be compared. */

import { QuorateError } from '../../../messaging/wire/errors.js';
import type { ApiParsedParams, ApiResult } from '../../../messaging/wire/schemas/api.js';
import type { Clock } from '../../member/clock.js';
import type { Replica } from '../../member/replica.js';
import type { PreparedHash } from '../../storage/index.js';
import type { Context } from '../context/index.js';

/** @param replica throws a QuorateError if this controller has no model */
export async function hashModel(
  { storage, clock }: Context,
  replica: () => Replica,
  { index, waitMs }: ApiParsedParams<'model.hash'>,
): Promise<ApiResult<'model.hash'>> {
  if (index === undefined || index >= replica().appliedIndex) {
    const prepared = await storage.prepareHash();
    const hasBegun = await begin(prepared, replica(), clock, index, waitMs);
    if (!hasBegun) throw new QuorateError('overloaded', 'The hashing thread did not start in time.');
    if (hasBegun !== 'missed') return prepared.result;
  }
  const position = storage.model.meta()?.position;
  if (position === undefined) throw new QuorateError('not-a-member');
  return { position, sha256: null };
}

/** Starts hashing when the model reaches `index`, or immediately if no index is given. */
function begin(prepared: PreparedHash, replica: Replica, clock: Clock, index: number | undefined, waitMs: number) {
  const applied = replica.appliedIndex;
  if (index === undefined || index === applied) return Promise.resolve(prepared.begin());
  return new Promise<boolean | 'missed'>((resolve) => {
    const miss = (): void => {
      cancelTimer();
      stopWatching();
      prepared.abandon();
      resolve('missed');
    };
    const cancelTimer = clock.after(index < applied ? 0 : waitMs, miss);
    const stopWatching = replica.whenApplied(index, () => {
      cancelTimer();
      resolve(prepared.begin());
    });
    // Storage cancels the hash if it replaces the model, for example with a snapshot.
    prepared.result.catch(miss);
  });
}
