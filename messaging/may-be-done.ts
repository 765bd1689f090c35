import { isErrorCode, QuorateError, toQuorateError } from './errors.js';

/**
 * Builds the error for a change that got no answer. The change may have been applied, so the error names the request id
 * with which it can be retried safely.
 */
export function mayBeDone(error: unknown, requestId: string): QuorateError {
  const { code, message, details } = toQuorateError(error);
  const known = isErrorCode(code) ? code : 'timeout';
  return new QuorateError(known, `${message}; the request may still have been carried out`, {
    remedy: `Send it again with the same request id, ${requestId}: it is carried out only once.`,
    details: { ...details, requestId, mayBeDone: true },
    cause: error,
  });
}
