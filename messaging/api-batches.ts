/**
 * Sends the writes that a program makes in the same moment as one message, because a message costs client, NATS server and
 * leader more than a write in it. A write never waits for company, and requests leave in the order in which they were made.
 */
import { isRetryable, QuorateError, validate, wireErrorSchema } from './errors.js';
import { protocolVersion } from './protocol.js';
import { type ApiBatchResult, type ApiVerb, batchRequestsMax, isBatched } from './schemas/api.js';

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

/** Characters of the requests in one batch; far below `max_payload` of any NATS server that Quorate accepts. */
const batchLengthMax = 64 * 1024;

export class Batches {
  readonly #sendOne: (attempt: Attempt) => Promise<unknown>;
  #gathered: Gathered[] = [];
  #length = 0;
  #isUnderstood = true;

  /** `sendOne` sends one message, and resolves to the result in its answer. */
  constructor(sendOne: (attempt: Attempt) => Promise<unknown>) {
    this.#sendOne = sendOne;
  }

  /** Resolves to the result of the request, or rejects with its refusal. */
  send(attempt: Attempt): Promise<unknown> {
    if (!this.#fits(attempt)) this.#flush();
    if (!this.#isUnderstood || !isBatched(attempt.verb)) return this.#sendOne(attempt);
    if (this.#gathered.length === 0) process.nextTick(() => this.#flush());
    this.#length += attempt.body.length;
    return new Promise((resolve, reject) => this.#gathered.push({ attempt, resolve, reject }));
  }

  /** Another controller leads, which may be of a newer version. */
  leaderChanged(): void {
    this.#isUnderstood = true;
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

  /** After a final refusal of the whole batch the requests go alone, because older controllers refuse every batch as invalid. */
  #failed(batch: readonly Gathered[], error: unknown): void {
    if (isRetryable(error)) {
      for (const { reject } of batch) reject(error);
      return;
    }
    if (error instanceof QuorateError && error.code === 'invalid-request') this.#isUnderstood = false;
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
    else
      reject(
        QuorateError.fromWire(validate(wireErrorSchema, answer.error, 'internal', 'the answer is not understood')),
      );
  }
}
