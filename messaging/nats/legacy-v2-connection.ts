/**
 * The connection to NATS of release 0.1.0, for programs that were written against it. It is a connection of version 2 of the
 * client library, whose statuses, errors, services and JetStream differ from those of its successor. Quorate itself never uses it,
 * so that library is loaded only when a function of this file is called.
 */
import { createRequire } from 'node:module';
import { isIP } from 'node:net';
import { checkServerIdentity, type PeerCertificate } from 'node:tls';
import type { Events, headers, NatsConnection, ConnectionOptions as NatsOptions } from 'nats-2';
import { asConnectionError, type ConnectionOptions, openConnection, toNatsOptions } from './connection.js';
import { hostOf } from './security.js';

export type { Msg, NatsConnection, Service, Subscription } from 'nats-2';

/** The library's enum `Events`, with its type, so that it can be compared with the statuses of a connection. */
export const NatsEvents = {
  Disconnect: 'disconnect',
  Reconnect: 'reconnect',
  Update: 'update',
  LDM: 'ldm',
  Error: 'error',
} as typeof Events;
export type NatsEvents = Events;
// biome-ignore lint/style/noNamespace: the members of an enum are types too, and only a namespace can declare those
export declare namespace NatsEvents {
  type Disconnect = Events.Disconnect;
  type Reconnect = Events.Reconnect;
  type Update = Events.Update;
  type LDM = Events.LDM;
  type Error = Events.Error;
}

/** The library's function `headers`. It is synchronous, so it cannot use `import()`. */
export const natsHeaders: typeof headers = (...given) => {
  const library: { readonly headers: typeof headers } = createRequire(import.meta.url)('nats-2');
  return library.headers(...given);
};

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
