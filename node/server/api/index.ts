/**
 * The API server on NATS. It receives single and batched requests, and enforces the limits. `dispatch.ts` validates
 * each request, `handlers.ts` implements the verbs, and `replies.ts` sends the answers.
 */

import { parseJson } from '../../../messaging/clients/api/client.js';
import type { Msg, Subscription } from '../../../messaging/nats/connection.js';
import { natsFailureOf } from '../../../messaging/nats/failure.js';
import { withClusterName } from '../../../messaging/rules/remedy-placeholders.js';
import { compiled } from '../../../messaging/util/compiled-schema.js';
import { QuorateError, validate } from '../../../messaging/wire/errors.js';
import {
  type ApiBatchAnswer,
  type ApiBatchResult,
  apiBatchSchema,
  apiRequestSchema,
  isBatched,
} from '../../../messaging/wire/schemas/api.js';
import { anyControllerQueue } from '../../../messaging/wire/subjects.js';
import type { Context } from '../context/index.js';
import { Reads, type Recipients, readsRunningMax } from '../limits/reads.js';
import { SenderLimits } from '../limits/senders.js';
import { TurnQueue } from '../limits/turn-queue.js';
import { type Asked, type DispatchOptions, dispatch, isVerb } from './dispatch.js';
import { askedBy, describe, perTurnMsMax, Replies, senderOf } from './replies.js';

interface Received {
  readonly message: Msg;
  /** Time of arrival on the monotonic clock. */
  readonly atMs: number;
}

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
export const refusalsPerSecondMax = 1_000;
/** Maximum number of senders that the rate limits track. */
const sendersMax = 10_000;
/** Maximum number of requests started in one turn of the event loop. */
export const requestsPerTurnMax = 256;
export const requestBytesPerTurnMax = 1024 * 1024;
export const requestBytesWaitingMax = 64 * 1024 * 1024;
/** Retry delay for a request that finds the queue full. The queued requests have been answered by then. */
const retryAfterFullMs = 1_000;
/** Maximum size of the requests in progress and the unsent answers together. Further requests are refused. */
export const inFlightBytesMax = 48 * 1024 * 1024;

export type LeaderSubject = 'untested' | 'works' | 'denied';

export interface ApiGuards {
  /** Throws if the requests of this sender must be refused. */
  admit(from: string): void;
  /** Requests to the leader wait for this promise. Status requests wait too, because commands read the gates from the status. */
  whenGatesRaised(): Promise<void> | undefined;
}

export class ApiServer {
  readonly #context: Context;
  readonly #guards: ApiGuards | undefined;
  readonly #subscriptions: Subscription[] = [];
  #handlers: DispatchOptions['handlers'] | undefined;
  #leader: Subscription | undefined;
  #leaderSubject: LeaderSubject = 'untested';
  #any: Subscription | undefined;
  /** Number of requests that have been started and not answered yet. */
  #running = 0;
  #runningBytes = 0;
  readonly #limits: SenderLimits;
  readonly #refusals: SenderLimits;
  readonly #queue: TurnQueue<Received>;
  readonly #reads: Reads<Msg>;
  readonly #replies: Replies;
  readonly counters = { requests: 0, refused: 0 };
  /** Refused requests by error code. */
  readonly refusedBy: Record<string, number> = {};

  constructor(context: Context, guards?: ApiGuards) {
    this.#guards = guards;
    this.#context = context;
    const now = () => context.clock.monotonicMs();
    const perSecondMax = context.config.requestsPerSecondMax ?? requestsPerSecondMaxDefault;
    this.#limits = new SenderLimits({ perSecondMax, sendersMax, now });
    this.#refusals = new SenderLimits({ perSecondMax: refusalsPerSecondMax, sendersMax, now });
    this.#queue = new TurnQueue({
      handle: (received) => this.#begin(received),
      senderOf: ({ message }) => senderOf(message),
      bytesOf: ({ message }) => message.data.length,
      perTurnMax: requestsPerTurnMax,
      perTurnBytesMax: requestBytesPerTurnMax,
      waitingBytesMax: requestBytesWaitingMax,
      waitingMax: requestsMax,
      waitingOfSenderMax: requestsOfSenderMax,
      perTurnMsMax,
      now,
    });
    this.#replies = new Replies(context, (code) => this.#countRefusal(code));
    this.#reads = new Reads(context.clock, (message, error) => this.#replies.refuse(message, error));
  }

  /** Number of requests that are queued or in progress. */
  get running(): number {
    return this.#running + this.#queue.depth + this.#reads.waiting;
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
    for (const { message } of this.#queue.clear()) this.#replies.refuse(message, new QuorateError('stopping'));
    this.#reads.stop();
    this.#replies.stop();
  }

  #dispatch(body: unknown, asked: Asked): unknown {
    if (this.#handlers === undefined) throw new QuorateError('behind', 'this controller is still starting');
    this.#guards?.admit(asked.from);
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
    else if (!this.#queue.push({ message, atMs: this.#context.clock.monotonicMs() }))
      this.#refuseFlood(message, from, retryAfterFullMs);
  }

  /**
   * Refuses a request over the limit. Only some refusals are sent, because they would otherwise be a flood themselves.
   */
  #refuseFlood(message: Msg, from: string, retryAfterMs: number): void {
    this.#countRefusal('overloaded');
    if (this.#refusals.take(from) > 0) return;
    this.#replies.sendError(message, new QuorateError('overloaded', undefined, { details: { retryAfterMs } }).toWire());
  }

  #begin({ message, atMs }: Received): true {
    const asked = askedBy(message);
    const { verb, from } = asked;
    const isFull = this.#running >= requestsMax || this.#runningBytes + this.#replies.unsentBytes >= inFlightBytesMax;
    // Operators need the status most when the controller is full.
    if (isFull && verb !== 'status.get') {
      this.#refuseFlood(message, from, retryAfterFullMs);
      return true;
    }
    const body = parseJson(message);
    const bytes = message.data.length;
    const start = (recipients: Recipients<Msg>): void => void this.#run(body, asked, this.#counted(recipients, bytes));
    const read = readsRunningMax.has(verb) ? compiled(apiRequestSchema).safeParse(body).data : undefined;
    if (read === undefined) {
      start({ areGone: () => false, take: () => [message] });
    } else {
      const { requestId, params, timeoutMs = Number.POSITIVE_INFINITY } = read;
      this.#reads.admit({ message, bytes, verb, from, requestId, params, deadlineMs: atMs + timeoutMs, start });
    }
    return true;
  }

  /** Counts a request as running until it is answered. */
  #counted({ areGone, take }: Recipients<Msg>, bytes: number): Recipients<Msg> {
    this.#running += 1;
    this.#runningBytes += bytes;
    return {
      areGone,
      take: () => {
        this.#running -= 1;
        this.#runningBytes -= bytes;
        return take();
      },
    };
  }

  async #run(body: unknown, asked: Asked, recipients: Recipients<Msg>): Promise<void> {
    const isBatch = typeof body === 'object' && body !== null && 'requests' in body && !('requestId' in body);
    const whenGatesRaised = asked.to === 'leader' ? this.#guards?.whenGatesRaised() : undefined;
    if (whenGatesRaised !== undefined) await whenGatesRaised;
    try {
      const result = await (isBatch ? this.#handleBatch(body, asked) : this.#dispatch(body, asked));
      const due = { from: asked.from, recipients, verb: isBatch ? 'batch' : asked.verb, result };
      // The answers to writes and the status never wait behind large reads.
      if (typeof result === 'function' || readsRunningMax.has(asked.verb)) this.#replies.queue(due);
      else this.#replies.answer(due);
    } catch (error) {
      for (const message of recipients.take())
        this.#replies.refuse(message, withClusterName(error, this.#context.cluster));
    }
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
      return {
        ok: false,
        error: this.#replies.refusal(withClusterName(cause, this.#context.cluster), asked, () =>
          describe(request, asked),
        ),
      };
    }
  }

  #countRefusal(code: string): void {
    this.counters.refused += 1;
    this.refusedBy[code] = (this.refusedBy[code] ?? 0) + 1;
  }
}
