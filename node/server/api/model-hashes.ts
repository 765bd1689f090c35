/** Answers `model.hash` with the hash of this member's model at exactly the requested index, so that members can be compared. */

import { QuorateError } from '../../../messaging/wire/errors.js';
import type { ApiParsedParams, ApiResult } from '../../../messaging/wire/schemas/api.js';
import type { Clock } from '../../member/clock.js';
import type { Replica } from '../../member/replica.js';
import type { PreparedHash, Storage } from '../../storage/index.js';

type Applying = Pick<Replica, 'appliedIndex' | 'whenApplied'>;

/** How long a thread that has missed its index waits for the next round of the comparison. */
const spareMaxMs = 2_000;

/**
 * Starting a thread takes so long that writes often pass the index meanwhile. The next request therefore gets the same
 * thread, and does not miss its index for that reason again.
 */
export class ModelHasher {
  #spare: { readonly prepared: PreparedHash; readonly cancelTimer: () => void } | undefined;
  /** Number of requests that wait for a thread. Storage runs one at a time, so a spare one would delay them. */
  #waiting = 0;
  private readonly storage: Pick<Storage, 'prepareHash'> & { readonly model: Pick<Storage['model'], 'meta'> };
  private readonly clock: Pick<Clock, 'after'>;
  private readonly replica: () => Applying;

  /** @param replica throws a QuorateError if this controller has no model */
  constructor(
    storage: Pick<Storage, 'prepareHash'> & { readonly model: Pick<Storage['model'], 'meta'> },
    clock: Pick<Clock, 'after'>,
    replica: () => Applying,
  ) {
    this.storage = storage;
    this.clock = clock;
    this.replica = replica;
  }

  async hash({ index, waitMs }: ApiParsedParams<'model.hash'>): Promise<ApiResult<'model.hash'>> {
    if (index === undefined || index >= this.replica().appliedIndex) {
      const prepared = this.#takeSpare() ?? (await this.#prepare());
      const hasBegun = await begin(prepared, this.replica(), this.clock, index, waitMs);
      if (!hasBegun) throw new QuorateError('overloaded', 'The hashing thread did not start in time.');
      if (hasBegun !== 'missed') return prepared.result;
      this.#keep(prepared);
    }
    const position = this.storage.model.meta()?.position;
    if (position === undefined) throw new QuorateError('not-a-member');
    return { position, sha256: null };
  }

  async #prepare(): Promise<PreparedHash> {
    this.#waiting += 1;
    try {
      return await this.storage.prepareHash();
    } finally {
      this.#waiting -= 1;
    }
  }

  #keep(prepared: PreparedHash): void {
    if (this.#waiting > 0 || this.#spare !== undefined) return prepared.abandon();
    const drop = (): void => {
      if (this.#spare?.prepared === prepared) this.#takeSpare()?.abandon();
    };
    this.#spare = { prepared, cancelTimer: this.clock.after(spareMaxMs, drop) };
    prepared.result.catch(drop);
  }

  #takeSpare(): PreparedHash | undefined {
    const spare = this.#spare;
    this.#spare = undefined;
    spare?.cancelTimer();
    return spare?.prepared;
  }
}

/** Starts hashing when the model reaches `index`, or immediately if no index is given. */
function begin(
  prepared: PreparedHash,
  replica: Applying,
  clock: Pick<Clock, 'after'>,
  index: number | undefined,
  waitMs: number,
) {
  const applied = replica.appliedIndex;
  if (index === undefined || index === applied) return Promise.resolve(prepared.begin());
  return new Promise<boolean | 'missed'>((resolve) => {
    const miss = (): void => {
      cancelTimer();
      stopWatching();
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
