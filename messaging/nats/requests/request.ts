/**
 * Sends a request, and waits for its answer. A JetStream stream that records the subject acknowledges the message on the
 * reply subject, usually before the responder answers, so the first reply is not always the answer.
 */

import { type Msg, type Payload, TimeoutError } from 'nats';
import * as z from 'zod';
import { parseOrUndefined } from '../../util/try-or.js';
import { multiplexerOf } from './multiplexer.js';

interface Reply {
  readonly subject: string;
  readonly data?: Uint8Array;
}

/** The part of a connection that collects the replies to a request, while `strategy` returns true. */
export interface Requester<Body, Message> {
  requestMany(
    subject: string,
    body: Body,
    options: { maxWait: number; strategy?: (reply: Reply) => boolean },
  ): Promise<AsyncIterable<Message>>;
}

/** Like the library's `request`, with the same errors, but skips the acknowledgement of a stream. */
export async function requestAnswer<Body extends Payload, Message extends Reply>(
  connection: Requester<Body, Message>,
  subject: string,
  body: Body,
  timeoutMs: number,
  inbox?: string,
): Promise<Message | Msg> {
  const multiplexer = multiplexerOf(connection);
  if (multiplexer === undefined) {
    const replies = await connection.requestMany(subject, body, { maxWait: timeoutMs, strategy: isStreamAck });
    for await (const reply of replies) if (isAnswer(reply)) return reply;
  } else {
    const answer = await multiplexer.send(subject, body, timeoutMs, isAnswer, inbox);
    if (answer !== undefined) return answer;
  }
  throw new TimeoutError();
}

/** Calls `heard` with each answer that arrives within `waitMs`. */
export async function collectAnswers<Message extends Reply>(
  connection: Requester<string, Message>,
  subject: string,
  body: string,
  { waitMs, inbox }: { readonly waitMs: number; readonly inbox: string | undefined },
  heard: (answer: Message | Msg) => void,
): Promise<void> {
  const take = (reply: Message | Msg): false => {
    if (isAnswer(reply)) heard(reply);
    return false;
  };
  const multiplexer = multiplexerOf(connection);
  if (multiplexer !== undefined) await multiplexer.send(subject, body, waitMs, take, inbox);
  else for await (const reply of await connection.requestMany(subject, body, { maxWait: waitMs })) take(reply);
}

const isAnswer = (reply: Reply): boolean => !isStreamAck(reply);

/** A stream that cannot store the message sends the same fields, after an `error`. */
const ackSchema = z.object({ stream: z.string(), seq: z.number() });
const ackStart = /^\{"(stream|error)"/;
const ackStartBytes = '{"stream"'.length;

/** The name of the stream that sent this reply; undefined for any other reply. */
export function acknowledgingStream({ data }: Reply): string | undefined {
  // Look at the first bytes only, so that real answers are not parsed twice.
  if (data === undefined || !ackStart.test(String.fromCharCode(...data.subarray(0, ackStartBytes)))) return undefined;
  return ackSchema.safeParse(parseOrUndefined(new TextDecoder().decode(data))).data?.stream;
}

export function isStreamAck(reply: Reply): boolean {
  return acknowledgingStream(reply) !== undefined;
}
