/**
 * Finds the inbox for a connection that was opened with a key, but without `inbox`. A key from Quorate may subscribe only to its
 * private inbox, whose subject contains the cluster's name. The key does not hold that name, but the API client knows it.
 */
import { createInbox, type NatsConnection, TimeoutError } from 'nats';
import type { Subjects } from '../../wire/subjects.js';
import { multiplexerOf, waitOrDefault } from '../requests/multiplexer.js';
import { holderOfCreds } from './creds.js';

const allowsDefault = new WeakMap<NatsConnection, Promise<boolean>>();

/** Undefined if the connection's own inbox will do. The result is a promise only if the server has to be asked. */
export function inboxOfKey(
  given: object,
  subjects: Subjects,
  operator: string,
  timeoutMs: number,
): string | undefined | Promise<string | undefined> {
  const multiplexer = multiplexerOf(given);
  if (multiplexer === undefined) return undefined;
  const { inbox, creds, credsFile, nkeySeedFile } = multiplexer.options;
  if (inbox !== undefined || (creds ?? credsFile ?? nkeySeedFile) === undefined) return undefined;
  const holder = holderOfCreds(credsFile);
  const own = subjects.inbox(holder?.speaker === 'controller' ? 'controller' : 'operator', holder?.name ?? operator);
  if (holder !== null) return own;
  // A seed does not say who issued it, so its permissions decide.
  return allowsDefaultInbox(multiplexer.connection, timeoutMs).then((isAllowed) => (isAllowed ? undefined : own));
}

async function allowsDefaultInbox(connection: NatsConnection, timeoutMs: number): Promise<boolean> {
  const answer = allowsDefault.get(connection) ?? tryDefaultInbox(connection);
  allowsDefault.set(connection, answer);
  answer.catch(() => allowsDefault.delete(connection));
  const late = Promise.withResolvers<never>();
  const timer = setTimeout(() => late.reject(new TimeoutError()), waitOrDefault(timeoutMs));
  return Promise.race([answer, late.promise]).finally(() => clearTimeout(timer));
}

async function tryDefaultInbox(connection: NatsConnection): Promise<boolean> {
  const trial = connection.subscribe(`${createInbox()}.*`, { callback: () => undefined });
  try {
    await connection.flush();
    return !trial.isClosed();
  } finally {
    trial.unsubscribe();
  }
}
