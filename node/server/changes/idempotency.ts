/**
 * Runs each request once, however often a client retries it with the same request id. A retry gets the result of the
 * first request. A request with the same id and different contents is refused.
 *
 * Changes of entities are tracked here only while they are in flight, because the journal detects their retries
 * afterwards (`node/model/apply.ts`). Other requests leave no trace in the log, so their most recent results are cached
 * here.
 */

import { QuorateError } from '../../../messaging/wire/errors.js';
import { canonicalJson } from '../../../messaging/wire/model/entity-hash.js';

interface Known {
  readonly contents: unknown;
  readonly result: Promise<unknown>;
}

export class Idempotency {
  readonly #known = new Map<string, Known>();
  /** Keys of the finished requests, the oldest first. */
  readonly #finished: string[] = [];
  readonly #rememberedMax: number;

  /** @param rememberedMax the number of results that are kept after their requests have finished */
  constructor(rememberedMax: number) {
    this.#rememberedMax = rememberedMax;
  }

  /**
   * Runs `work`, or returns the result of the earlier request with this id.
   * @param scope requests in different scopes may share an id; all requests in one scope have the same type of result
   * @param contents the values that a retry must have in common with the first request; compared only if the id is
   * known
   * @throws QuorateError `invalid-request`
   */
  once<Result>(scope: string, requestId: string, contents: unknown, work: () => Promise<Result>): Promise<Result> {
    const key = `${scope} ${requestId}`;
    const known = this.#known.get(key);
    if (known !== undefined) {
      if (canonicalJson(known.contents) !== canonicalJson(contents)) throw reusedId(requestId);
      return known.result as Promise<Result>;
    }
    const result = work();
    this.#known.set(key, { contents, result });
    // Forget a refused request. It changed nothing, so a retry may run again.
    result.then(
      () => this.#remember(key),
      () => this.#known.delete(key),
    );
    return result;
  }

  #remember(key: string): void {
    this.#finished.push(key);
    if (this.#finished.length > this.#rememberedMax) this.#known.delete(this.#finished.shift() ?? '');
  }
}

export function reusedId(requestId: string): QuorateError {
  return new QuorateError('invalid-request', `the request id ${requestId} was used before, for another request`, {
    remedy: 'Send this request under a new id.',
  });
}
