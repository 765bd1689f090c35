/** Answers `model.hash` with the hash of this member's model at exactly the requested index, so that members can be compared. */
import { QuorateError } from '../../../messaging/errors.js';
import type { ApiParsedParams, ApiResult } from '../../../messaging/schemas/api.js';
import type { Replica } from '../../member/replica.js';
import type { PreparedHash } from '../../storage/index.js';
import type { Context } from '../context/index.js';

type Answer = ApiResult<'model.hash'>;

export interface ModelHashesDeps {
  /** @throws QuorateError if this controller has no model. */
  readonly replica: () => Replica;
}

export class ModelHashes {
  readonly #context: Context;
  readonly #deps: ModelHashesDeps;

  constructor(context: Context, deps: ModelHashesDeps) {
    this.#context = context;
    this.#deps = deps;
  }

  async answer({ index, waitMs }: ApiParsedParams<'model.hash'>): Promise<Answer> {
    const { storage } = this.#context;
    const { replica } = this.#deps;
    if (index !== undefined && index < replica().appliedIndex) return this.#missed();
    const prepared = await storage.prepareHash();
    const hasBegun = await this.#begin(prepared, index, waitMs);
    if (hasBegun === 'missed') return this.#missed();
    if (!hasBegun) throw new QuorateError('overloaded', 'The hashing thread did not start in time.');
    return prepared.result;
  }

  /** Starts hashing when the model reaches `index`, or immediately if no index is given. */
  #begin(prepared: PreparedHash, index: number | undefined, waitMs: number): Promise<boolean | 'missed'> {
    const { clock } = this.#context;
    const replica = this.#deps.replica();
    const applied = replica.appliedIndex;
    if (index === undefined || index === applied) return Promise.resolve(prepared.begin());
    return new Promise((resolve) => {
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

  #missed(): Answer {
    const position = this.#context.storage.model.meta()?.position;
    if (position === undefined) throw new QuorateError('not-a-member');
    return { position, sha256: null };
  }
}
