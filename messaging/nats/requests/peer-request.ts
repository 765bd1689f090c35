/** A request to a controller, made with the key of a controller. */

import { parseOrUndefined } from '../../util/try-or.js';
import { QuorateError, validate } from '../../wire/errors.js';
import { wireErrorSchema } from '../../wire/schemas/error.js';
import { asRequestError, type NatsConnection } from '../connection.js';
import { requestAnswer } from './request.js';

/** The first byte of a reply between controllers, which marks it as a success or an error. */
export const answerOk = 0;
export const answerRefused = 1;

export async function requestPeer(
  connection: Pick<NatsConnection, 'requestMany'>,
  subject: string,
  body: Uint8Array,
  { what, timeoutMs }: { readonly what: string; readonly timeoutMs: number },
): Promise<Uint8Array> {
  let answer: Uint8Array;
  try {
    answer = (await requestAnswer(connection, subject, body, timeoutMs)).data;
  } catch (error) {
    throw asRequestError(error, what);
  }
  if (answer[0] === answerOk) return answer.subarray(1);
  const refusal = parseOrUndefined(new TextDecoder().decode(answer.subarray(1)));
  throw QuorateError.fromWire(validate(wireErrorSchema, refusal, 'internal', `the answer to ${what} is not valid`));
}
