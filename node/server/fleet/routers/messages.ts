/**
 * Receives messages from routers. It enforces rate and size limits, processes messages for only a few milliseconds at a
 * time, and sends each answer only to the inbox of the router that asked.
 */

import type { Msg, Subscription } from '../../../../messaging/nats/connection.js';
import { QuorateError, toQuorateError } from '../../../../messaging/wire/errors.js';
import { isOwnInbox, subjectToken } from '../../../../messaging/wire/subjects.js';
import { SenderLimits } from '../../limits/senders.js';
import { TurnQueue } from '../../limits/turn-queue.js';
import type { OwnCounters, RouterServiceOptions } from './contract.js';
import { serviceLimits as limits } from './limits.js';

export interface RouterMessagesOptions
  extends Pick<RouterServiceOptions, 'connection' | 'subjects' | 'log' | 'onMismatch'> {
  readonly now: () => number;
  readonly counters: OwnCounters;
}

interface Said {
  /** Requests have their own line, because a router repeats one that has waited behind heartbeats for too long. */
  readonly line: 'requests' | 'observed';
  readonly atMs: number;
  readonly bytes: number;
  readonly read: () => void;
}

export class RouterMessages {
  readonly #options: RouterMessagesOptions;
  /** Per-router rate limits: one for requests that this controller answers, and one for messages that it observes. */
  readonly #askLimits: SenderLimits;
  readonly #tellLimits: SenderLimits;
  /**
   * Queue of received messages. It is processed for a few milliseconds at a time, because thousands of messages arrive
   * at once when NATS comes back.
   */
  readonly #said: TurnQueue<Said>;
  #waitedMs = 0;
  #stopped = false;

  constructor(options: RouterMessagesOptions) {
    this.#options = options;
    const { now } = options;
    const { routersMax: sendersMax } = limits;
    this.#askLimits = new SenderLimits({ perSecondMax: limits.asksPerSecondMax, sendersMax, now });
    this.#tellLimits = new SenderLimits({ perSecondMax: limits.tellsPerSecondMax, sendersMax, now });
    this.#said = new TurnQueue({
      handle: ({ atMs, read }) => {
        this.#waitedMs = now() - atMs;
        this.handle(read);
        return true;
      },
      // Routers need no line each, because each router is rate-limited, and sends a dropped message again.
      senderOf: ({ line }) => line,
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

  /** How long the message that is being processed has waited in the queue. */
  get waitedMs(): number {
    return this.#waitedMs;
  }

  /** Subscribes to messages that every member observes. */
  subscribe(subject: string, handle: (message: Msg) => void): Subscription {
    return this.#subscribe('observed', subject, handle);
  }

  /** Subscribes to requests that this controller answers. */
  serve(subject: string, handle: (message: Msg) => void, queue?: string): Subscription {
    return this.#subscribe('requests', subject, handle, queue);
  }

  #subscribe(line: Said['line'], subject: string, handle: (message: Msg) => void, queue?: string): Subscription {
    return this.#options.connection.subscribe(subject, {
      queue,
      callback: (error, message) => {
        if (error !== null || this.#stopped) return;
        // If the queue is full, drop the message. The router sends it again.
        const said = { line, atMs: this.#options.now(), bytes: message.data.length, read: () => handle(message) };
        if (!this.#said.push(said)) this.#options.counters.overloaded += 1;
      },
    });
  }

  /** Processes a message now, and catches its errors, because an invalid message must never crash the controller. */
  handle(read: () => void): void {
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
  }

  /** Queues `read` behind the observed messages that have already arrived. Returns false if the queue is full. */
  afterArrived(read: () => void): boolean {
    return this.#said.push({ line: 'observed', atMs: this.#options.now(), bytes: 0, read });
  }

  /**
   * Runs `work` unless the message exceeds the router's rate limit or the size limit. The router sends a dropped
   * message again.
   */
  observe(message: Msg, work: () => void): void {
    if (this.#tellLimits.take(subjectToken(message.subject, 1)) > 0) this.#options.counters.overloaded += 1;
    else if (message.data.length > limits.messageBytesMax) this.#options.counters.undecodable += 1;
    else work();
  }

  /** Sends the answer, but only if the reply subject is the router's own inbox. */
  respond(message: Msg, answer: string | Uint8Array): void {
    const { subjects } = this.#options;
    if (isOwnInbox(subjects, message.reply, ['router'], subjectToken(message.subject, 1))) message.respond(answer);
    else this.#options.counters.undecodable += 1;
  }

  /**
   * Checks the rate and size limits. Call this before parsing the message.
   * @throws QuorateError `overloaded` or `too-large`
   */
  checkLimit(message: Msg): void {
    const retryAfterMs = this.#askLimits.take(subjectToken(message.subject, 1));
    if (retryAfterMs > 0) throw overloaded(retryAfterMs);
    if (message.data.length > limits.messageBytesMax) throw new QuorateError('too-large');
  }

  /** Throws if the sender in the message differs from the sender in the subject, which NATS permissions enforce. */
  checkSender(message: Msg, router: string): void {
    const bound = subjectToken(message.subject, 1);
    if (bound === router) return;
    this.#options.counters.mismatched += 1;
    this.#options.onMismatch?.(router, bound);
    throw new QuorateError('invalid-request', 'the router in the message differs from the router in its subject');
  }

  stop(): void {
    this.#stopped = true;
    this.#said.clear();
  }
}

/**
 * Whether a message on the subject of hellos is a request for a part, and if so, whether it names a controller. The two
 * have different rate limits, so they are told apart before they are parsed. Quotes within JSON strings are escaped, so
 * only keys can match.
 */
export function kindOfHello(message: Msg): 'hello' | 'part' | 'addressed part' {
  const text = message.data.length > limits.messageBytesMax ? '' : message.string();
  if (!/"want"\s*:/.test(text)) return 'hello';
  return /"controller"\s*:\s*"/.test(text) ? 'addressed part' : 'part';
}

export function overloaded(retryAfterMs: number): QuorateError {
  return new QuorateError('overloaded', undefined, {
    details: { retryAfterMs: Math.ceil(Math.min(retryAfterMs, limits.retryAfterMaxMs)) },
  });
}
