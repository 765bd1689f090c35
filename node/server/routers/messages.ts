/**
 * Messages of routers: taken within limits, read for some milliseconds at a time, and answered only into the inbox of the
 * router that asked.
 */

import { QuorateError, toQuorateError } from '../../../messaging/errors.js';
import type { Msg, Subscription } from '../../../messaging/nats/connection.js';
import { isOwnInbox, subjectToken } from '../../../messaging/subjects.js';
import { SenderLimits } from '../limits/senders.js';
import { TurnQueue } from '../limits/turn-queue.js';
import type { OwnCounters, RouterServiceOptions } from './contract.js';
import { serviceLimits as limits } from './limits.js';

export interface RouterMessagesOptions
  extends Pick<RouterServiceOptions, 'connection' | 'subjects' | 'log' | 'onMismatch'> {
  readonly now: () => number;
  readonly counters: OwnCounters;
}

interface Said {
  readonly bytes: number;
  readonly read: () => void;
}

export class RouterMessages {
  readonly #options: RouterMessagesOptions;
  /** Limits for each router: on requests that need an answer, and on messages that do not. */
  readonly #askLimits: SenderLimits;
  readonly #tellLimits: SenderLimits;
  /** Messages of routers, read for some milliseconds at a time, because thousands arrive at once when NATS is back. */
  readonly #said: TurnQueue<Said>;
  #stopped = false;

  constructor(options: RouterMessagesOptions) {
    this.#options = options;
    const { now } = options;
    const { routersMax: sendersMax } = limits;
    this.#askLimits = new SenderLimits({ perSecondMax: limits.asksPerSecondMax, sendersMax, now });
    this.#tellLimits = new SenderLimits({ perSecondMax: limits.tellsPerSecondMax, sendersMax, now });
    this.#said = new TurnQueue({
      handle: (said) => this.#handle(said),
      // One queue for all routers, in order of arrival: each may send little, and repeats a message that was dropped.
      senderOf: () => 'routers',
      bytesOf: ({ bytes }) => bytes,
      perTurnMax: Number.POSITIVE_INFINITY,
      perTurnBytesMax: Number.POSITIVE_INFINITY,
      perTurnMsMax: limits.perTurnMsMax,
      waitingMax: limits.messagesWaitingMax,
      waitingOfSenderMax: limits.messagesWaitingMax,
      waitingBytesMax: limits.messageBytesWaitingMax,
      now,
    });
  }

  subscribe(subject: string, handle: (message: Msg) => void, queue?: string): Subscription {
    return this.#options.connection.subscribe(subject, {
      queue,
      callback: (error, message) => {
        if (error !== null || this.#stopped) return;
        // The router repeats a dropped message.
        const read = (): void => handle(message);
        if (!this.#said.push({ bytes: message.data.length, read })) this.#options.counters.overloaded += 1;
      },
    });
  }

  /** An invalid message must never end the controller. */
  #handle({ read }: Said): true {
    try {
      if (!this.#stopped) read();
    } catch (failure) {
      const refusal = toQuorateError(failure);
      if (refusal.code === 'internal')
        this.#options.log('router-message-failed', 'a router message could not be handled', {
          error: refusal.message,
        });
      else this.#options.counters.undecodable += 1;
    }
    return true;
  }

  /** Queues work behind the messages that have arrived. False if the queue is full. */
  afterArrived(read: () => void): boolean {
    return this.#said.push({ bytes: 0, read });
  }

  /** Does work at once, like that of a message: an error is counted or logged. */
  handle(read: () => void): void {
    this.#handle({ bytes: 0, read });
  }

  /** Drops messages over the router's limit; the router repeats them. */
  observe(message: Msg, work: () => void): void {
    if (this.#tellLimits.take(subjectToken(message.subject, 1)) > 0) this.#options.counters.overloaded += 1;
    else if (message.data.length > limits.messageBytesMax) this.#options.counters.undecodable += 1;
    else work();
  }

  /** Answers go only to the router's own inbox. */
  respond(message: Msg, answer: string | Uint8Array): void {
    const { subjects } = this.#options;
    if (isOwnInbox(subjects, message.reply, ['router'], subjectToken(message.subject, 1))) message.respond(answer);
    else this.#options.counters.undecodable += 1;
  }

  /** @throws QuorateError `overloaded` or `too-large`, before the message is parsed. */
  checkLimit(message: Msg): void {
    const retryAfterMs = this.#askLimits.take(subjectToken(message.subject, 1));
    if (retryAfterMs > 0) throw overloaded(retryAfterMs);
    if (message.data.length > limits.messageBytesMax) throw new QuorateError('too-large');
  }

  /** NATS permissions bind the subject, so the sender in the message must match it. */
  checkSender(message: Msg, router: string): void {
    const bound = subjectToken(message.subject, 1);
    if (bound === router) return;
    this.#options.counters.mismatched += 1;
    this.#options.onMismatch?.(router, bound);
    throw new QuorateError('invalid-request', 'the message names another router than its subject');
  }

  stop(): void {
    this.#stopped = true;
    this.#said.clear();
  }
}

export function overloaded(retryAfterMs: number): QuorateError {
  return new QuorateError('overloaded', undefined, {
    details: { retryAfterMs: Math.ceil(Math.min(retryAfterMs, limits.retryAfterMaxMs)) },
  });
}
