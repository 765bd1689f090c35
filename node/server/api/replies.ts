/**
 * Sends the API's answers and refusals. The NATS library buffers without a limit, so the reading of large answers
 * pauses while too many bytes have not reached the server.
 */
import { parseJson } from '../../../messaging/clients/api/client.js';
import type { Msg } from '../../../messaging/nats/connection.js';
import { deployVerbIn } from '../../../messaging/wire/deploy-verbs.js';
import { QuorateError, toQuorateError, type WireError } from '../../../messaging/wire/errors.js';
import { protocolVersion } from '../../../messaging/wire/protocol.js';
import { apiRequestSchema } from '../../../messaging/wire/schemas/api.js';
import { isOwnInbox, type Role, subjectRest, subjectToken } from '../../../messaging/wire/subjects.js';
import { Backlog } from '../../member/transport/backlog.js';
import type { Context } from '../context/index.js';
import { encodeAnswer } from '../limits/answers.js';
import type { Recipients } from '../limits/reads.js';
import { TurnQueue } from '../limits/turn-queue.js';
import type { Asked } from './dispatch.js';

/** A result to encode and send, or a `Reading` that produces it. */
export interface Due {
  readonly from: string;
  readonly recipients: Recipients<Msg>;
  /** The verb of the request, or `batch` for a batch. */
  readonly verb: string;
  readonly result: unknown;
}

/** Roles that may use the API. */
const askers: readonly Role[] = ['operator', 'controller', 'registrar'];
/** NATS's default `max_payload`, used until the server has announced its own limit. */
const maxPayloadDefault = 1024 * 1024;
/** Queued answers wait while this many bytes are on their way to the NATS server. */
export const unsentBytesMax = 4 * 1024 * 1024;
/**
 * Time budget per turn for starting requests, and separately for answering them. It is a tenth of the shortest election
 * timeout.
 */
export const perTurnMsMax = 10;

export class Replies {
  readonly #context: Context;
  readonly #countRefusal: (code: string) => void;
  readonly #backlog: Backlog;
  readonly #queue: TurnQueue<Due>;
  #stopped = false;

  constructor(context: Context, countRefusal: (code: string) => void) {
    this.#context = context;
    this.#countRefusal = countRefusal;
    this.#backlog = new Backlog(context.connection, () => this.#queue.resume());
    // The queue needs no limits of its own, because it holds only requests that were admitted.
    const unlimited = Number.POSITIVE_INFINITY;
    this.#queue = new TurnQueue({
      handle: (due) => this.answer(due),
      senderOf: ({ from }) => from,
      bytesOf: () => 0,
      isPaused: () => !this.#stopped && this.unsentBytes >= unsentBytesMax,
      perTurnMax: unlimited,
      perTurnBytesMax: unlimited,
      perTurnMsMax,
      waitingMax: unlimited,
      waitingOfSenderMax: unlimited,
      waitingBytesMax: unlimited,
      now: () => context.clock.monotonicMs(),
    });
  }

  get unsentBytes(): number {
    return this.#backlog.bytes;
  }

  /** Answers when the event loop has time, and the connection has room. */
  queue(due: Due): void {
    this.#queue.push(due);
  }

  /** Sends the answer once the whole result has been read. Returns false until then. */
  answer({ recipients, verb, result }: Due): boolean {
    const { nodeId: node, connection, log } = this.#context;
    try {
      if (recipients.areGone()) throw new QuorateError('timeout');
      if (this.#stopped && typeof result === 'function') throw new QuorateError('stopping');
      const read: unknown = typeof result === 'function' ? result() : result;
      if (read === undefined) return false;
      const answer = encodeAnswer(verb, read, { node, bytesMax: connection.info?.max_payload ?? maxPayloadDefault });
      for (const message of recipients.take()) {
        this.#respond(message, answer);
        if (log.writes('debug')) log.debug('answered a request', requestIn(message));
      }
    } catch (error) {
      for (const message of recipients.take()) this.refuse(message, error);
    }
    return true;
  }

  /** Refuses the queued readings now, because the model is about to be closed. */
  stop(): void {
    this.#stopped = true;
    for (const due of this.#queue.clear()) this.answer(due);
  }

  refuse(message: Msg, cause: unknown): void {
    const error = this.refusal(cause, askedBy(message), () => requestIn(message));
    this.sendError(message, error);
  }

  sendError(message: Msg, error: WireError): void {
    this.#respond(message, JSON.stringify({ v: protocolVersion, ok: false, node: this.#context.nodeId, error }));
  }

  /** Counts and logs a refusal. */
  refusal(cause: unknown, asked: Asked, request: () => ReturnType<typeof describe>): WireError {
    const error = forWhomItWasMeant(asked, toQuorateError(cause));
    this.#countRefusal(error.code);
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
      this.#backlog.add(Buffer.byteLength(answer));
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
export const senderOf = ({ subject }: Msg): string => subjectToken(subject, 2);

export function askedBy(message: Msg): Asked {
  const rest = subjectRest(message.subject, 3);
  const verb = deployVerbIn(rest) ?? rest;
  return { to: subjectToken(message.subject, 1), from: senderOf(message), verb, isDeployKey: verb !== rest };
}

/** Description of a request for the log. */
export function describe(body: unknown, { verb, from }: Asked) {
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
