/**
 * Runs each request once, however often a client repeats it under its request id. A repeated request gets the first one's
 * result; a request with the same id and other contents is refused.
 *
 * Changes of entities are held here only while they are in flight, because the journal answers for them afterwards
 * (`node/model/apply.ts`). Other requests leave no trace in the log, so their last results are remembered here.
 */
import { canonicalJson } from '../../../messaging/entity-hash.js';
import { QuorateError } from '../../../messaging/errors.js';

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
   * @param scope requests in different scopes may share an id; all requests in one scope have the same type of result
   * @param contents everything that makes the request what it is; compared only if the id is known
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
    // A refused request changed nothing, so a repeat of it runs again.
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
