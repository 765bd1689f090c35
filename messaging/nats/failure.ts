/**
 * Classifies errors of the NATS client library. They are identified by name, not with `instanceof`, because an
 * application may pass a connection that was made by another version of the library.
 */

import { QuorateError } from '../wire/errors.js';

export type NatsFailure =
  | 'no-responders'
  | 'timeout'
  | 'too-large'
  /** The client is authenticated, but its permissions do not allow the action. */
  | 'not-permitted'
  /** The server does not accept the credentials, or no longer does. */
  | 'unknown-credentials'
  | 'other';

/**
 * Maps the class name of an error to its failure. Errors of version 2 of the `nats` client are mapped by their code.
 */
const failures: Readonly<Record<string, NatsFailure>> = {
  NoResponders: 'no-responders',
  TimeoutError: 'timeout',
  PermissionViolationError: 'not-permitted',
  AuthorizationError: 'unknown-credentials',
  UserAuthenticationExpiredError: 'unknown-credentials',
  503: 'no-responders',
  TIMEOUT: 'timeout',
  MAX_PAYLOAD_EXCEEDED: 'too-large',
  PERMISSIONS_VIOLATION: 'not-permitted',
  AUTHORIZATION_VIOLATION: 'unknown-credentials',
  AUTHENTICATION_EXPIRED: 'unknown-credentials',
};

export function natsFailureOf(error: unknown): NatsFailure {
  if (!(error instanceof Error)) return 'other';
  // An overloaded server closes the connection before it reads the credentials, so they may be valid.
  if (error.name === 'AuthorizationError' && /timeout/i.test(error.message)) return 'other';
  // The library has no error class for this case.
  if (error.name === 'InvalidArgumentError' && error.message.includes('max_payload')) return 'too-large';
  const code = 'code' in error ? String(error.code) : '';
  // A failed request wraps the server's error.
  return failures[error.name] ?? failures[code] ?? natsFailureOf(error.cause);
}

export const isUnanswered = (error: unknown): boolean => ['no-responders', 'timeout'].includes(natsFailureOf(error));

/** Whether the client or the server gave up waiting. The server reports a late login only as text, in the innermost cause. */
export function hasTimedOut(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  if (natsFailureOf(error) === 'timeout') return true;
  return error.cause === undefined ? /\btime(out|d out)\b/i.test(error.message) : hasTimedOut(error.cause);
}

/** A limit of the server, the account or the user. */
export type NatsLimit = 'connections' | 'subscriptions' | 'payload';

/** The limit that the server reports as exceeded; undefined for any other error. The library passes on only the server's text. */
export function exceededLimitOf(error: unknown): NatsLimit | undefined {
  if (!(error instanceof Error)) return undefined;
  if (/maximum (account active )?connections exceeded/i.test(error.message)) return 'connections';
  if (/maximum subscriptions exceeded/i.test(error.message)) return 'subscriptions';
  return /maximum payload violation/i.test(error.message) ? 'payload' : undefined;
}

/**
 * For a permission violation, returns the denied operation (publish or subscribe) and its subject. Undefined for any
 * other error.
 */
export function denialOf(error: Error): { readonly operation: string; readonly subject: string } | undefined {
  if (error.name !== 'PermissionViolationError' || !('operation' in error && 'subject' in error)) return undefined;
  return { operation: String(error.operation), subject: String(error.subject) };
}

/** The subject on which a request was not allowed; undefined for any other failure. */
export function deniedSubjectOf(error: unknown): string | undefined {
  if (!(error instanceof Error)) return undefined;
  const denial = denialOf(error);
  return denial?.operation === 'publish' ? denial.subject : deniedSubjectOf(error.cause);
}

/** Whether a request failed because its reply subject may not be subscribed to. NATS still delivers such a request. */
export function isInboxRefused(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  // Version 2 of the library describes the denial in `permissionContext`.
  const denial = 'permissionContext' in error ? error.permissionContext : denialOf(error);
  if (denial instanceof Object && 'operation' in denial) return denial.operation === 'subscription';
  return isInboxRefused(error.cause);
}

export const refusedInboxRemedy =
  'Use the cluster and the name that the credentials belong to. The inbox prefix of the connection must be quorate.CLUSTER.inbox.ROLE.NAME, and the credentials must allow subscribing below it.';

/** No server has answered at all. Other errors with this code come from a server that hangs up or is not trusted. */
export class NoServerAnswers extends QuorateError {}
