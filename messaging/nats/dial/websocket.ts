/** Connections to the WebSocket port of nats-server, for networks that let only HTTPS through. */

import { lookup as lookUpHost } from 'node:dns';
import type { LookupFunction } from 'node:net';
import { type NatsConnection, type ConnectionOptions as NatsOptions, wsconnect } from 'nats';
import { QuorateError } from '../../wire/errors.js';
import { isWebSocket } from '../address.js';
import { trustIntermediates } from '../credentials/certificates.js';
import type { WebSocketOpener } from './websocket-opener.js';

/**
 * Timeout for closing the socket. A hung server never confirms the close, and the library reconnects only after the
 * socket has closed.
 */
const closeMaxMs = 250;

/** @throws QuorateError `invalid-config` if only some of the servers are WebSockets. */
export function usesWebSockets(servers: readonly string[]): boolean {
  const one = servers.find(isWebSocket);
  const other = servers.find((server) => !isWebSocket(server));
  if (one === undefined || other === undefined) return one !== undefined;
  throw new QuorateError('invalid-config', `${one} is a WebSocket address and ${other} is not`, {
    remedy: 'Give either only ws:// and wss:// addresses, or none of them.',
  });
}

export async function connectWebSocket(
  { tls, ...options }: NatsOptions,
  opener: WebSocketOpener,
  pinnedIp: () => string | undefined,
): Promise<NatsConnection> {
  // As with TCP, TLS settings or a single TLS address make TLS mandatory for every server.
  const plain = tls === undefined ? undefined : [options.servers ?? []].flat().find((each) => each.startsWith('ws://'));
  if (plain !== undefined)
    throw new QuorateError('invalid-config', `${plain} has no TLS, but other settings ask for it`, {
      remedy: 'Give wss:// addresses, or leave out the settings for TLS.',
    });
  // The library reports every failure as "connection closed", so keep the socket's own error and report that instead.
  let socketError: Error | undefined;
  const explained = (error: unknown) => opener.explain(socketError ?? error) as Error;
  const { waitOnFirstConnect: goesOn, timeout: timeoutMs = Number.POSITIVE_INFINITY } = options;
  const connecting = wsconnect({
    ...options,
    waitOnFirstConnect:
      typeof goesOn === 'function' ? (failure) => goesOn({ ...failure, error: explained(failure.error) }) : goesOn,
    wsFactory: async (url) => {
      const lookup: LookupFunction = (host, given, done) => lookUpHost(pinnedIp() ?? host, given, done);
      const files = { ...trustIntermediates(tls?.ca), ca: tls?.ca, cert: tls?.cert, key: tls?.key };
      const socket = await opener.open(url, { tls: files, lookup, timeoutMs, closeTimeout: closeMaxMs });
      socketError = undefined;
      socket.on('error', (error) => {
        // Ignore the error that results when the library itself closes a socket that did not open in time.
        if (!error.message.includes('closed before the connection')) socketError = error;
      });
      return { socket: socket as unknown as globalThis.WebSocket };
    },
  });
  return connecting.catch((error: unknown) => Promise.reject(explained(error)));
}
