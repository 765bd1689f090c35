import { QuorateError } from '../../../messaging/wire/errors.js';
import type { Refusal } from '../../raft/index.js';

/** Converts a refusal from the core into an error with a protocol error code. */
export function asError(refusal: Refusal<string>): QuorateError {
  const details = refusal.leader === undefined ? undefined : { leader: refusal.leader };
  switch (refusal.code) {
    case 'not-leader':
      return new QuorateError(refusal.leader === undefined ? 'no-leader' : 'not-leader', refusal.message, { details });
    case 'overloaded':
    case 'transferring':
    case 'too-large':
    case 'removed':
    case 'change-pending':
    case 'storage-full':
      return new QuorateError(refusal.code, refusal.message, { details });
    case 'unknown':
      return new QuorateError('leadership-lost', refusal.message, { details });
    case 'no-commit-in-term':
      return new QuorateError('no-leader', refusal.message, { details });
    default:
      return new QuorateError('invalid-request', refusal.message, { details });
  }
}
