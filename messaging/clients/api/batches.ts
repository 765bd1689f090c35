/**
 * Combines the writes that a program makes in the same tick into one NATS message. Handling a message costs the client,
 * the NATS server and the leader more than handling a write inside it. A write is never delayed to fill a batch, and
 * requests are sent in the order in which they were made.
 */
import { isRetryable, QuorateError, validate } from '../../wire/errors.js';
import { protocolVersion } from '../../wire/protocol.js';
import { type ApiBatchResult, type ApiVerb, batchRequestsMax, isBatched } from '../../wire/schemas/api.js';
import { wireErrorSchema } from '../../wire/schemas/error.js';
import { isUncertain } from './may-be-done.js';

/** One attempt at a request. */
export interface Attempt {
  readonly verb: ApiVerb;
  readonly subject: string;
  /** The request as JSON. */
  readonly body: string;
  readonly timeoutMs: number;
}

interface Gathered {
  readonly attempt: Attempt;
  readonly resolve: (result: unknown) => void;
  readonly reject: (error: unknown) => void;
}

/**
 * Maximum total length of the requests in one batch, in characters. It is far below the smallest `max_payload` that
 * Quorate accepts for a NATS server.
 */
const batchLengthMax = 64 * 1024;

export class Batches {
  readonly #sendOne: (attempt: Attempt) => Promise<unknown>;
  #gathered: Gathered[] = [];
  #length = 0;

  /** `sendOne` sends one message, and resolves to the result in its answer. */
  constructor(sendOne: (attempt: Attempt) => Promise<unknown>) {
    this.#sendOne = sendOne;
  }

  /** Resolves to the result of the request, or rejects with its error. */
  send(attempt: Attempt): Promise<unknown> {
    if (!this.#fits(attempt)) this.#flush();
    if (!isBatched(attempt.verb)) return this.#sendOne(attempt);
    if (this.#gathered.length === 0) process.nextTick(() => this.#flush());
    this.#length += attempt.body.length;
    return new Promise((resolve, reject) => this.#gathered.push({ attempt, resolve, reject }));
  }

  #fits({ subject, body }: Attempt): boolean {
    const hasRoom = this.#gathered.length < batchRequestsMax && this.#length + body.length <= batchLengthMax;
    return hasRoom && subject === this.#gathered[0]?.attempt.subject;
  }

  #flush(): void {
    const batch = this.#gathered;
    const [first] = batch;
    if (first === undefined) return;
    this.#gathered = [];
    this.#length = 0;
    if (batch.length === 1) return this.#sendEach(batch);
    const body = `{"v":${protocolVersion},"requests":[${batch.map(({ attempt }) => attempt.body).join(',')}]}`;
    const timeoutMs = Math.min(...batch.map(({ attempt }) => attempt.timeoutMs));
    this.#sendOne({ ...first.attempt, body, timeoutMs })
      .then((result) => settle(batch, result as ApiBatchResult))
      .catch((error: unknown) => this.#failed(batch, error));
  }

  /**
   * Handles the failure of a whole batch. After an error that is not retryable, each request is sent separately,
   * so that it gets an answer of its own. If the batch may have been carried out, every caller
   * must learn that.
   */
  #failed(batch: readonly Gathered[], error: unknown): void {
    if (isRetryable(error) || (error instanceof QuorateError && isUncertain(error))) {
      for (const { reject } of batch) reject(error);
      return;
    }
    this.#sendEach(batch);
  }

  #sendEach(batch: readonly Gathered[]): void {
    for (const { attempt, resolve, reject } of batch) this.#sendOne(attempt).then(resolve, reject);
  }
}

function settle(batch: readonly Gathered[], { answers }: ApiBatchResult): void {
  for (const [place, { resolve, reject }] of batch.entries()) {
    const answer = answers[place];
    if (answer === undefined) reject(new QuorateError('timeout', 'the answer did not fit into the message'));
    else if (answer.ok) resolve(answer.result);
    else reject(QuorateError.fromWire(validate(wireErrorSchema, answer.error, 'internal', 'the answer is not valid')));
  }
}
