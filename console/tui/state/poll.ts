/**
 * The polling state that is common to all data that the console requests repeatedly, because controllers do not publish
 * it.
 */
import type { WireError } from '../../../messaging/wire/errors.js';
import { pollTimeoutMs, refusedRetryMs, retryMs } from './limits.js';
import type { Effect, Request } from './messages.js';

export interface Poll {
  /** Number of answers that have not arrived yet. */
  readonly pending: number;
  /** When the last poll succeeded; null if none has. */
  readonly readAt: number | null;
  /** The next poll does not start before this time. */
  readonly notBefore: number;
  /** Why the last poll failed; null if it succeeded. */
  readonly error: WireError | null;
}

export const unread: Poll = { pending: 0, readAt: null, notBefore: 0, error: null };

export function isDue({ pending, notBefore }: Poll, now: number): boolean {
  return pending === 0 && now >= notBefore;
}

export function pollRequest(request: Request): Effect {
  return { type: 'request', timeoutMs: pollTimeoutMs, request };
}

/** Records an answer. The next poll starts after `pauseMs`. */
export function answered<Data extends Poll>(data: Data, now: number, pauseMs: number): Data {
  return { ...data, pending: Math.max(0, data.pending - 1), readAt: now, notBefore: now + pauseMs, error: null };
}

/** Records a failure, and keeps what was read before. */
export function failed<Data extends Poll>(data: Data, now: number, error: WireError, pauseMs = retryMs): Data {
  return { ...data, pending: Math.max(0, data.pending - 1), notBefore: now + pauseMs, error };
}

/** A missing permission will not change soon, and the NATS server logs every attempt. */
export function pauseAfter({ code }: WireError): number {
  return code === 'nats-refused' ? refusedRetryMs : retryMs;
}

/** Only a `complete` list proves that something does not exist. A `partial` one lacks an answer that is no longer awaited. */
export type Completeness =
  { readonly state: 'complete' | 'pending' } | { readonly state: 'partial'; readonly cause: string };

export function completenessOf({ readAt, error }: Poll): Completeness {
  if (error !== null) return { state: 'partial', cause: error.message };
  return { state: readAt === null ? 'pending' : 'complete' };
}
