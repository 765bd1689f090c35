/**
 * The API server on NATS. It receives single and batched requests, enforces the limits for each sender, and sends the
 * answers. `dispatch.ts` validates each request, and `handlers.ts` implements the verbs.
 */

import { parseJson } from '../../../messaging/api-client.js';
import { QuorateError, toQuorateError, validate, type WireError } from '../../../messaging/errors.js';
import type { Msg, Subscription } from '../../../messaging/nats/connection.js';
import { natsFailureOf } from '../../../messaging/nats/failure.js';
import { protocolVersion } from '../../../messaging/protocol.js';
import {
  type ApiBatchAnswer,
  type ApiBatchResult,
  apiBatchSchema,
  apiRequestSchema,
  isBatched,
} from '../../../messaging/schemas/api.js';
import { anyControllerQueue, isOwnInbox, type Role, subjectRest, subjectToken } from '../../../messaging/subjects.js';
import type { Context } from '../context/index.js';
import { encodeAnswer } from '../limits/answers.js';
import { SenderLimits } from '../limits/senders.js';
import { TurnQueue } from '../limits/turn-queue.js';
import { type Asked, type DispatchOptions, dispatch, isVerb } from './dispatch.js';

/** A result to encode and send. */
interface Due {
  readonly message: Msg;
  /** The verb of the request, or `batch` for a batch. */
  readonly verb: string;
  readonly result: unknown;
}

/** Roles that may use the API. */
const askers: readonly Role[] = ['operator', 'controller', 'registrar'];
/** Maximum number of requests in progress. Further requests are refused as `overloaded`. */
export const requestsMax = 20_000;
/** Maximum number of queued requests from one sender, which leaves room for other senders. */
export const requestsOfSenderMax = requestsMax / 2;
/** Default rate limit for one sender: about two thirds of the rate at which a controller can answer. */
export const requestsPerSecondMaxDefault = 20_000;
/**
 * Maximum rate of refusals sent to a sender that is over its limit. Beyond this rate, its requests are dropped
 * silently.
 */
const refusalsPerSecondMax = 1_000;
/** Maximum number of senders that the rate limits track. */
const sendersMax = 10_000;
/** Maximum number of requests started in one turn of the event loop. */
const requestsPerTurnMax = 256;
/**
 * Time budget per turn for starting requests, and separately for answering them. It is a tenth of the shortest election
 * timeout.
 */
const perTurnMsMax = 10;
const requestBytesPerTurnMax = 1024 * 1024;
const requestBytesWaitingMax = 64 * 1024 * 1024;
/** Retry delay for a request that finds the queue full. The queued requests have been answered by then. */
const retryAfterFullMs = 1_000;
/** NATS's default `max_payload`, used until the server has announced its own limit. */
const maxPayloadDefault = 1024 * 1024;

export type LeaderSubject = 'untested' | 'works' | 'denied';

export class ApiServer {
  readonly #context: Context;
  readonly #admit: ((from: string) => void) | undefined;
  readonly #subscriptions: Subscription[] = [];
  #handlers: DispatchOptions['handlers'] | undefined;
  #leader: Subscription | undefined;
  #leaderSubject: LeaderSubject = 'untested';
  #any: Subscription | undefined;
  /** Number of requests that have been started and not answered yet. */
  #running = 0;
  #stopped = false;
  readonly #limits: SenderLimits;
  readonly #refusals: SenderLimits;
  readonly #queue: TurnQueue<Msg>;
  readonly #answers: TurnQueue<Due>;
  readonly counters = { requests: 0, refused: 0 };
  /** Refused requests by error code. */
  readonly refusedBy: Record<string, number> = {};

  /** @param admit throws if the requests of this sender must be refused */
  constructor(context: Context, admit?: (from: string) => void) {
    this.#admit = admit;
    this.#context = context;
    const now = () => context.clock.monotonicMs();
    const perSecondMax = context.config.requestsPerSecondMax ?? requestsPerSecondMaxDefault;
    this.#limits = new SenderLimits({ perSecondMax, sendersMax, now });
    this.#refusals = new SenderLimits({ perSecondMax: refusalsPerSecondMax, sendersMax, now });
    const waiting = { waitingMax: requestsMax, waitingOfSenderMax: requestsOfSenderMax, perTurnMsMax, now };
    this.#queue = new TurnQueue({
      handle: (message) => this.#begin(message),
      senderOf,
      bytesOf: ({ data }) => data.length,
      perTurnMax: requestsPerTurnMax,
      perTurnBytesMax: requestBytesPerTurnMax,
      waitingBytesMax: requestBytesWaitingMax,
      ...waiting,
    });
    const unlimited = Number.POSITIVE_INFINITY;
    this.#answers = new TurnQueue({
      handle: (due) => this.#answer(due),
      senderOf: ({ message }) => senderOf(message),
      // No byte limits are needed here, because `requestsMax` already bounds the number of started requests.
      bytesOf: () => 0,
      perTurnMax: unlimited,
      perTurnBytesMax: unlimited,
      waitingBytesMax: unlimited,
      ...waiting,
      waitingOfSenderMax: requestsMax,
    });
  }

  /** Number of requests that are queued or in progress. */
  get running(): number {
    return this.#running + this.#queue.depth;
  }

  /**
   * Subscribes to the requests for this controller and for all controllers. Has no effect if the server has already
   * started.
   */
  start(handlers: DispatchOptions['handlers']): void {
    if (this.#subscriptions.length > 0) return;
    this.#handlers = handlers;
    const { subjects, nodeId } = this.#context;
    this.#subscriptions.push(this.#subscribe(subjects.apiTo(nodeId)), this.#subscribe(subjects.apiTo('all')));
  }

  /**
   * Subscribes to or unsubscribes from requests addressed to any member. A controller outside the cluster must not
   * receive them, because it would refuse requests that a member could answer.
   */
  setServing(serving: boolean): void {
    if (serving === (this.#any !== undefined)) return;
    if (serving) {
      this.#any = this.#subscribe(this.#context.subjects.apiTo('any'), anyControllerQueue);
    } else {
      this.#any?.drain().catch(() => undefined);
      this.#any = undefined;
    }
  }

  /**
   * Whether the subscription on which writes arrive is known to work. It is tracked because NATS does not report which
   * subscription it refused for a limit.
   */
  get leaderSubject(): LeaderSubject {
    return this.#leaderSubject;
  }

  connectionLost(): void {
    if (this.#leaderSubject === 'works') this.#leaderSubject = 'untested';
  }

  /** Subscribes to or unsubscribes from requests addressed to the leader. */
  setLeading(leading: boolean): void {
    if (leading === (this.#leader !== undefined)) return;
    this.#leaderSubject = 'untested';
    if (leading) {
      this.#leader = this.#context.connection.subscribe(this.#context.subjects.apiTo('leader'), {
        callback: (error, message) => {
          if (error === null) {
            this.#leaderSubject = 'works';
            this.#take(message);
          } else if (natsFailureOf(error) === 'not-permitted') this.#leaderSubject = 'denied';
        },
      });
    } else {
      // Drain the subscription, so that requests that have already arrived get a refusal instead of no answer.
      this.#leader?.drain().catch(() => undefined);
      this.#leader = undefined;
    }
  }

  stop(): void {
    this.setLeading(false);
    this.setServing(false);
    for (const subscription of this.#subscriptions) subscription.unsubscribe();
    this.#subscriptions.length = 0;
    // Refuse the waiting requests now, because the model is about to be closed.
    this.#stopped = true;
    const waiting = [...this.#queue.clear(), ...this.#answers.clear().map(({ message }) => message)];
    for (const message of waiting) this.#refuse(message, new QuorateError('stopping'));
  }

  #dispatch(body: unknown, asked: Asked): unknown {
    if (this.#handlers === undefined) throw new QuorateError('behind', 'this controller is still starting');
    this.#admit?.(asked.from);
    return dispatch(body, asked, { handlers: this.#handlers, protocol: this.#context.protocol });
  }

  #subscribe(subject: string, queue?: string): Subscription {
    return this.#context.connection.subscribe(subject, {
      queue,
      callback: (error, message) => {
        if (error === null) this.#take(message);
      },
    });
  }

  /** Applies the limits before the message is parsed, so that a flood costs little. */
  #take(message: Msg): void {
    this.counters.requests += 1;
    const from = senderOf(message);
    const retryAfterMs = this.#limits.take(from);
    if (retryAfterMs > 0) this.#refuseFlood(message, from, retryAfterMs);
    else if (!this.#queue.push(message)) this.#refuseFlood(message, from, retryAfterFullMs);
  }

  /**
   * Refuses a request over the limit. Only some refusals are sent, because they would otherwise be a flood themselves.
   */
  #refuseFlood(message: Msg, from: string, retryAfterMs: number): void {
    this.counters.refused += 1;
    this.refusedBy['overloaded'] = (this.refusedBy['overloaded'] ?? 0) + 1;
    if (this.#refusals.take(from) > 0) return;
    const error = new QuorateError('overloaded', undefined, { details: { retryAfterMs } }).toWire();
    this.#respond(message, JSON.stringify({ v: protocolVersion, ok: false, node: this.#context.nodeId, error }));
  }

  #begin(message: Msg): boolean {
    this.#running += 1;
    this.#handle(message)
      .then((due) => {
        // Send a finished result immediately. Only a `Reading`, which is done in steps, goes through the queue.
        if (typeof due.result !== 'function') this.#answer(due);
        else if (!this.#answers.push(due)) throw new QuorateError('overloaded');
      })
      .catch((error: unknown) => {
        this.#running -= 1;
        this.#refuse(message, error);
      });
    return true;
  }

  /** Sends the answer once the whole result has been read. Returns false until then. */
  #answer({ message, verb, result }: Due): boolean {
    const { nodeId: node, connection, log } = this.#context;
    try {
      if (this.#stopped && typeof result === 'function') throw new QuorateError('stopping');
      const read: unknown = typeof result === 'function' ? result() : result;
      if (read === undefined) return false;
      const bytesMax = connection.info?.max_payload ?? maxPayloadDefault;
      this.#respond(message, encodeAnswer(verb, read, { node, bytesMax }));
      if (log.writes('debug')) log.debug('answered a request', requestIn(message));
    } catch (error) {
      this.#refuse(message, error);
    }
    this.#running -= 1;
    return true;
  }

  async #handle(message: Msg): Promise<Due> {
    if (this.#running > requestsMax)
      throw new QuorateError('overloaded', undefined, { details: { retryAfterMs: retryAfterFullMs } });
    const asked = askedBy(message);
    const body = parseJson(message);
    const isBatch = typeof body === 'object' && body !== null && 'requests' in body && !('requestId' in body);
    if (isBatch) return { message, verb: 'batch', result: await this.#handleBatch(body, asked) };
    return { message, verb: asked.verb, result: await this.#dispatch(body, asked) };
  }

  /**
   * Handles a batch. The message was already counted as one request, so the remaining requests are counted against the
   * same limits here.
   */
  async #handleBatch(body: unknown, asked: Asked): Promise<ApiBatchResult> {
    const { requests } = validate(apiBatchSchema, body, 'invalid-request', 'the batch');
    if (!isVerb(asked.verb) || !isBatched(asked.verb))
      throw new QuorateError('invalid-request', `${asked.verb} takes one request in a message, not a batch`);
    const others = requests.length - 1;
    const retryAfterMs = this.#limits.takeMore(asked.from, others);
    if (retryAfterMs > 0) throw new QuorateError('overloaded', undefined, { details: { retryAfterMs } });
    this.counters.requests += others;
    this.#running += others;
    const answers = await Promise.all(requests.map((request) => this.#answerInBatch(request, asked)));
    this.#running -= others;
    return { answers };
  }

  async #answerInBatch(request: unknown, asked: Asked): Promise<ApiBatchAnswer> {
    const { log } = this.#context;
    try {
      const result = await this.#dispatch(request, asked);
      if (log.writes('debug')) log.debug('answered a request', describe(request, asked));
      return { ok: true, result };
    } catch (cause) {
      return { ok: false, error: this.#refusal(cause, asked, () => describe(request, asked)) };
    }
  }

  #refuse(message: Msg, cause: unknown): void {
    const error = this.#refusal(cause, askedBy(message), () => requestIn(message));
    this.#respond(message, JSON.stringify({ v: protocolVersion, ok: false, node: this.#context.nodeId, error }));
  }

  /** Counts and logs a refusal. */
  #refusal(cause: unknown, asked: Asked, request: () => ReturnType<typeof describe>): WireError {
    const error = forWhomItWasMeant(asked, toQuorateError(cause));
    this.counters.refused += 1;
    this.refusedBy[error.code] = (this.refusedBy[error.code] ?? 0) + 1;
    const { log } = this.#context;
    if (error.code === 'internal')
      log.error('request-failed', 'a request failed', {
        ...request(),
        error: error.message,
        stack: (error.cause as Error | undefined)?.stack,
      });
    else if (log.writes('debug')) log.debug('refused a request', { ...request(), errorCode: error.code });
    return error.toWire();
  }

  #respond(message: Msg, answer: Uint8Array | string): void {
    const { subjects } = this.#context;
    if (!isOwnInbox(subjects, message.reply, askers, senderOf(message))) return;
    try {
      message.respond(answer);
    } catch (error) {
      // Responding fails if the connection is closed.
      this.#context.log.warn('answer-not-sent', 'an answer could not be sent', {
        ...requestIn(message),
        error: String(error),
      });
    }
  }
}

/** Name of the sender, from the subject token that NATS permissions enforce. */
const senderOf = ({ subject }: Msg): string => subjectToken(subject, 2);

function askedBy(message: Msg): Asked {
  return { to: subjectToken(message.subject, 1), from: senderOf(message), verb: subjectRest(message.subject, 3) };
}

/** Description of a request for the log. */
function describe(body: unknown, { verb, from }: Asked) {
  return { requestId: apiRequestSchema.safeParse(body).data?.requestId, verb, from };
}

const requestIn = (message: Msg) => describe(parseJson(message), askedBy(message));

/**
 * Turns `not-a-member` and `removed` into `not-leader` if the request was addressed to the leader. The client may then
 * retry, because this controller's removal does not affect the current leader.
 */
function forWhomItWasMeant({ to }: Asked, error: QuorateError): QuorateError {
  const isForLeader = to === 'leader';
  return isForLeader && notAMember.has(error.code) ? new QuorateError('not-leader', error.message) : error;
}

const notAMember: ReadonlySet<string> = new Set(['not-a-member', 'removed']);
