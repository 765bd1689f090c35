/**
 * Finds out why a server refused a client and closed the socket at once, as it does at its connection limit. The client
 * is then often still writing its login, and sees only a broken socket instead of the server's error.
 */
import { connect } from 'node:net';
import { isWebSocket, parseAddress } from '../address.js';

/** How long to wait for an error. A server that refuses sends it immediately after its greeting. */
const listenMs = 200;
const greetingBytesMax = 64 * 1024;

export function isHangUp(error: unknown): boolean {
  return error instanceof Error && /\b(EPIPE|ECONNRESET)\b|^connection closed$|socket disconnected/.test(error.message);
}

/** A server sends its refusal in plain text, which a client that has begun the TLS handshake reads as a damaged record. */
export function mayHideRefusal(error: unknown): boolean {
  return (
    isHangUp(error) || (error instanceof Error && /packet length too long|wrong version number/.test(error.message))
  );
}

/** Connects without writing anything, and returns the error that the server sends after its greeting; null if there is none. */
export function refusalAfterGreeting(server: string): Promise<Error | null> {
  const address = parseAddress(server);
  // A WebSocket port sends nothing before a request, and may be reachable only through a proxy.
  if (address === null || isWebSocket(server)) return Promise.resolve(null);
  return new Promise((resolve) => {
    let heard = '';
    const socket = connect({ host: address.host, port: address.port, timeout: listenMs });
    socket.on('data', (bytes) => {
      heard += bytes.toString();
      if (heard.length > greetingBytesMax) socket.destroy();
    });
    socket.on('timeout', () => socket.destroy());
    socket.on('error', () => undefined);
    socket.on('close', () => {
      const reason = /^-ERR '([ -~]+)'\r?$/m.exec(heard)?.[1];
      resolve(reason === undefined ? null : new Error(reason));
    });
  });
}
