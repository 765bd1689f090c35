/**
 * Sends a request, and waits for its answer. A JetStream stream that records the subject acknowledges the message on the
 * reply subject, usually before the responder answers, so the first reply is not always the answer.
 */
import { TimeoutError } from 'nats';
import * as z from 'zod';
import { parseOrUndefined } from '../util/try-or.js';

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
export async function requestAnswer<Body, Message extends Reply>(
  connection: Requester<Body, Message>,
  subject: string,
  body: Body,
  timeoutMs: number,
): Promise<Message> {
  const replies = await connection.requestMany(subject, body, { maxWait: timeoutMs, strategy: isStreamAck });
  for await (const reply of replies) if (!isStreamAck(reply)) return reply;
  throw new TimeoutError();
}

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
