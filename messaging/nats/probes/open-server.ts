/** Detects a NATS server on which anyone in the network can send messages to Quorate without a login. */
import { randomUUID } from 'node:crypto';
import { urlOf } from '../address.js';
import { type ConnectionOptions, connect, type NatsConnection, toNatsOptions } from '../connection.js';
import { hasLogin, isLoopback } from '../credentials/security.js';
import { natsFailureOf } from '../failure.js';

/**
 * Tests whether the server accepts messages to Quorate without a login. A server that asks for no login may still put anonymous
 * clients into another account. So if this connection has a login, an anonymous client tries to send it a message.
 * @param options the options with which the connection was made
 * @returns `unknown` if the anonymous client has failed for a reason other than a refusal
 */
export async function isOpenToNetwork(
  connection: NatsConnection,
  options: ConnectionOptions,
): Promise<boolean | 'unknown'> {
  const { info } = connection;
  if (info === undefined || info.auth_required || info.tls_verify || isLoopback(info.host)) return false;
  if (!hasLogin(options)) return true;
  const subject = `${options.inbox ?? '_INBOX'}.${randomUUID()}`;
  const subscription = connection.subscribe(subject, { callback: () => undefined });
  try {
    await connection.flush();
    await sendAnonymously(subject, connection.getServer(), options);
    await connection.flush();
    return subscription.getReceived() > 0;
  } catch (error) {
    return natsFailureOf(error) === 'unknown-credentials' ? false : 'unknown';
  } finally {
    subscription.unsubscribe();
  }
}

async function sendAnonymously(subject: string, server: string, options: ConnectionOptions): Promise<void> {
  const { name, connectTimeoutMs, tls, proxyEnv } = options;
  const given = toNatsOptions({ name, connectTimeoutMs, tls, proxyEnv, servers: [urlOf(server, options.servers)] });
  const anonymous = await connect({ ...given, reconnect: false, ignoreClusterUpdates: true });
  anonymous.publish(subject);
  await anonymous.flush().finally(() => anonymous.close());
}

export const openServerText = (server: string): string =>
  `the NATS server ${server} listens beyond loopback and needs no login, so anyone who reaches it can read and change everything`;

export const untestedServerText = (server: string): string =>
  `the NATS server ${server} asks for no login, and a client without one could not test what it may do there`;

export const openServerRemedy =
  'Bind it to loopback, as `nats-server -a 127.0.0.1` does, or give it keys with `quorate auth init`.';
