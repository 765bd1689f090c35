/** Attaches a note about the proxy to a connection error. The error keeps its class and its text, by which it is classified. */
import { QuorateError } from '../../wire/errors.js';
import { NoServerAnswers } from '../failure.js';

export type ProxyNote =
  | { readonly type: 'used'; readonly sentence: string }
  | { readonly type: 'failed'; readonly sentence: string; readonly remedy: string };

const notes = new WeakMap<object, ProxyNote>();

export function withProxyNote(error: unknown, note: ProxyNote): unknown {
  if (error instanceof Error) notes.set(error, note);
  return error;
}

export const proxyNoteOf = (error: unknown): ProxyNote | undefined =>
  error instanceof Error ? notes.get(error) : undefined;

export const afterProxyNote = (note: ProxyNote, text: string): string =>
  note.type === 'used' ? `${note.sentence}, ${text}` : `${note.sentence}; without a proxy, ${text}`;

/**
 * Adds the proxy note of `error` to `failure`, which is that error as users see it. The remedy of `failure` is kept unless the
 * proxy has failed and no server has answered directly.
 */
export function withProxyNamed(failure: QuorateError, error: unknown): QuorateError {
  const note = proxyNoteOf(error);
  if (note === undefined) return failure;
  const remedy = note.type === 'failed' && failure instanceof NoServerAnswers ? note.remedy : failure.remedy;
  const code = failure.code === 'nats-refused' ? 'nats-refused' : 'nats-unreachable';
  return new QuorateError(code, afterProxyNote(note, failure.message), { remedy, cause: error });
}
