import { isErrorCode, QuorateError, toQuorateError } from './errors.js';

/** The error for a change without an answer: it may have been made, and its request id tells. */
export function mayBeDone(error: unknown, requestId: string): QuorateError {
  const { code, message, details } = toQuorateError(error);
  const known = isErrorCode(code) ? code : 'timeout';
  return new QuorateError(known, `${message}; the request may still have been carried out`, {
    remedy: `Send it again with the same request id, ${requestId}: it is carried out only once.`,
    details: { ...details, requestId, mayBeDone: true },
    cause: error,
  });
}
