/** Decides whether a change that ended with an error may nevertheless have been carried out. */

import { isInboxRefused, refusedInboxRemedy } from '../../nats/failure.js';
import {
  type ErrorCode,
  errorTable,
  isErrorCode,
  QuorateError,
  toQuorateError,
  type WireError,
} from '../../wire/errors.js';

const otherLeader = 'During a change of leader, the new leader may have received the same request.';

/** The errors after which a change may have been carried out, each with the reason. The manual lists this table. */
export const uncertainErrors: Readonly<Partial<Record<ErrorCode, string>>> = {
  timeout: 'Only the answer may have been lost.',
  'nats-unreachable': 'The connection may have ended after the request was sent.',
  'leadership-lost': 'The change was already in the log, and the next leader may commit it.',
  stopping: 'The change may already be in the log, or the next leader may have received the same request.',
  transferring: otherLeader,
  'not-leader': otherLeader,
  'no-leader': otherLeader,
  overloaded: otherLeader,
};

/** Errors that come from the way to the model, although a retry does not help. */
const unservedErrors: readonly string[] = [
  'removed',
  'not-a-member',
  'nats-refused',
  'key-revoked',
  'unsupported-version',
  'internal',
];

/** Whether a change may have been carried out despite this error. `details.mayBeDone` takes precedence over the code. */
export function isUncertain({ code, details }: Pick<WireError, 'code' | 'details'>): boolean {
  const known = details?.['mayBeDone'];
  return typeof known === 'boolean' ? known : Object.hasOwn(uncertainErrors, code);
}

/**
 * Whether the outcome of a change is unknown after a further attempt with its request id has failed. Only a refusal by the
 * model ends an earlier doubt, because the model would have repeated the first outcome.
 */
export function isUncertainAfter(wasUncertain: boolean, error: Pick<WireError, 'code' | 'details'>): boolean {
  const { code } = error;
  const isUnserved = !isErrorCode(code) || errorTable[code].retry || unservedErrors.includes(code);
  return isUncertain(error) || (wasUncertain && isUnserved);
}

/** Marks the failure of an attempt that was sent, but whose inbox was refused or whose answer was not a controller's. */
export function asUncertain(error: unknown): QuorateError {
  const { code, message, remedy, details, cause } = toQuorateError(error);
  return new QuorateError(isErrorCode(code) ? code : 'internal', message, {
    remedy,
    details: { ...details, mayBeDone: true },
    cause,
  });
}

/**
 * Builds the error for a change whose outcome is unknown. It names the request id with which the change can be retried
 * safely.
 */
export function mayBeDone(error: unknown, requestId: string): QuorateError {
  const { code, message, details } = toQuorateError(error);
  const known = isErrorCode(code) ? code : 'timeout';
  return new QuorateError(known, `${message.replace(/\.$/, '')}; the request may still have been carried out`, {
    remedy: `${remedyOfCause(code, error)}Send it again with the same request id, ${requestId}: it is carried out only once.`,
    details: { ...details, requestId, mayBeDone: true },
    cause: error,
  });
}

/** The remedy that must come before another attempt, followed by a space. Empty if waiting is enough. */
export function remedyOfCause(code: string, error: unknown): string {
  if (isInboxRefused(error)) return `${refusedInboxRemedy} `;
  const mustAct = isErrorCode(code) && (code === 'storage-full' || !errorTable[code].retry);
  return mustAct ? `${errorTable[code].remedy} ` : '';
}
