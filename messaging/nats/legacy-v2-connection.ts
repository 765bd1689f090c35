/**
 * The connection to NATS of release 0.1.0, for programs that were written against it. It is a connection of version 2 of the
 * client library, whose statuses, errors, services and JetStream differ from those of its successor. Quorate itself never uses it,
 * so that library is loaded only when a program calls `connectNats`.
 */
import { isIP } from 'node:net';
import { checkServerIdentity, type PeerCertificate } from 'node:tls';
import type { NatsConnection, ConnectionOptions as NatsOptions } from 'nats-2';
import { asConnectionError, type ConnectionOptions, openConnection, toNatsOptions } from './connection.js';
import { hostOf } from './security.js';

export type { Msg, NatsConnection, Service, Subscription } from 'nats-2';
export { NatsEvents, natsHeaders } from './legacy-v2-values/index.js';

/** The library takes a server for dead after two pings without an answer. */
const pingIntervalMs = 2_000;

/**
 * @deprecated Use `openConnection`: this connection may take a minute to leave a NATS server that hangs.
 * @throws QuorateError `nats-unreachable`, `nats-refused` or `invalid-config`.
 */
export async function connectNats(options: ConnectionOptions): Promise<NatsConnection> {
  const { connect } = await import('nats-2');
  const waits = options.waitForServer === true;
  // Refused credentials must end the first attempt and no later one. Version 2 has no setting for that, so try them first.
  if (waits || options.waitMs !== undefined) await (await openConnection(options)).close();
  // The successor's types also allow forms that are not used here, such as asynchronous authenticators.
  const { tls, ...common } = toNatsOptions(options) as NatsOptions;
  return connect({
    ...common,
    tls: tls && Object.assign(tls, { checkServerIdentity: identityCheckFor(options.servers) }),
    waitOnFirstConnect: waits,
    ignoreAuthErrorAbort: waits,
    pingInterval: pingIntervalMs,
  }).catch((error: unknown) => {
    throw asConnectionError(error, options.servers, options);
  });
}

/** For an IP address, version 2 asks for a certificate of "localhost". Accept one of an address that was given, too. */
function identityCheckFor(servers: readonly string[]) {
  const addresses = servers.map(hostOf).filter((host) => isIP(host) !== 0);
  return (host: string, certificate: PeerCertificate): Error | undefined =>
    addresses.some((address) => checkServerIdentity(address, certificate) === undefined)
      ? undefined
      : checkServerIdentity(host, certificate);
}
