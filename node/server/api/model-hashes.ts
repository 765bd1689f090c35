/** Answers `model.hash` with the hash of this member's model at exactly the requested index, so that members can be compared. */
import { QuorateError } from '../../../messaging/errors.js';
import type { ApiParsedParams, ApiResult } from '../../../messaging/schemas/api.js';
import type { Clock } from '../../member/clock.js';
import type { Replica } from '../../member/replica.js';
import type { PreparedHash, Storage } from '../../storage/index.js';

type Answer = ApiResult<'model.hash'>;

export interface ModelHashesOptions {
  readonly storage: Storage;
  readonly clock: Clock;
  replica(): Replica;
}

export class ModelHashes {
  readonly #options: ModelHashesOptions;

  constructor(options: ModelHashesOptions) {
    this.#options = options;
  }

  async answer({ index, waitMs }: ApiParsedParams<'model.hash'>): Promise<Answer> {
    const { storage, replica } = this.#options;
    if (index !== undefined && index < replica().appliedIndex) return this.#missed();
    const prepared = await storage.prepareHash();
    const hasBegun = await this.#begin(prepared, index, waitMs);
    if (hasBegun === 'missed') return this.#missed();
    if (!hasBegun) throw new QuorateError('overloaded', 'The hashing thread did not begin in time.');
    return prepared.result;
  }

  /** Begins when the model reaches `index`, or at once without one. */
  #begin(prepared: PreparedHash, index: number | undefined, waitMs: number): Promise<boolean | 'missed'> {
    const { clock } = this.#options;
    const replica = this.#options.replica();
    const applied = replica.appliedIndex;
    if (index === undefined || index === applied) return Promise.resolve(prepared.begin());
    return new Promise((resolve) => {
      const miss = (): void => {
        stopWatching();
        prepared.abandon();
        resolve('missed');
      };
      const cancelTimer = clock.after(index < applied ? 0 : waitMs, miss);
      const stopWatching = replica.whenApplied(index, () => {
        cancelTimer();
        resolve(prepared.begin());
      });
    });
  }

  #missed(): Answer {
    const position = this.#options.storage.model.meta()?.position;
    if (position === undefined) throw new QuorateError('not-a-member');
    return { position, sha256: null };
  }
}
