/**
 * Reads what a nats-server reveals before login: its first line, and its certificate if it uses TLS. This needs a plain socket,
 * because the client library exposes neither.
 */

import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { connect, isIP, type Socket } from 'node:net';
import { finished } from 'node:stream/promises';
import { type DetailedPeerCertificate, type SecureContext, connect as secure, TLSSocket } from 'node:tls';
import * as z from 'zod';
import { parseOrUndefined } from '../../util/try-or.js';
import { QuorateError } from '../../wire/errors.js';
import { isWebSocket, parseAddress } from '../address.js';
import { offersTls, trustIntermediates } from '../credentials/certificates.js';
import { WebSocketOpener } from '../dial/websocket-opener.js';
import { exceededLimitOf } from '../failure.js';
import { limitRemedies } from '../needs.js';
import type { ProxyNote } from '../proxy/note.js';
import type { ProxyEnv } from '../proxy/variables.js';
import { mayHideRefusal, refusalAfterGreeting } from './hang-up.js';

const infoSchema = z.object({
  server_id: z.string(),
  server_name: z.string().default(''),
  version: z.string(),
  max_payload: z.number(),
  auth_required: z.boolean().default(false),
  tls_required: z.boolean().default(false),
  tls_available: z.boolean().default(false),
  /** Name of the server's NATS cluster. */
  cluster: z.string().default(''),
  /** Addresses of all servers in that cluster, beginning with this one. A server may have several. */
  connect_urls: z.array(z.string()).default([]),
});
export type ServerInfo = z.infer<typeof infoSchema>;

export interface Certificate {
  /** Owner of the certificate, for the operator. */
  readonly subject: string;
  /** Milliseconds since 1970. */
  readonly expiresAt: number;
}

export interface ServerProbe {
  readonly info: ServerInfo;
  /** Null without TLS. The server's own certificate comes first, then those of the authorities that signed it. */
  readonly tls: {
    readonly certificates: readonly Certificate[];
    /** The same certificates in full. */
    readonly chain?: readonly X509Certificate[];
    /** Why the certificate is not trusted; null if it is. */
    readonly problem: string | null;
  } | null;
  /** Set if a proxy applies to the address. */
  readonly proxy?: ProxyNote | undefined;
}

/** Contents of the given certificate files. */
export interface TlsGiven {
  readonly ca?: string;
  readonly cert?: string;
  readonly key?: string;
  /** The files in parsed form, for repeated probes. */
  readonly secureContext?: SecureContext | undefined;
  readonly handshakeFirst?: boolean | undefined;
}

/** Maximum number of bytes to read for the INFO line. No server sends a longer one. */
const infoBytesMax = 64 * 1024;
const chainMax = 8;
const lookupTimeFactor = 4;

class Silence extends Error {}

/**
 * Reads the INFO line and the certificates of a server.
 * @throws Error with the reason if they cannot be read, or a QuorateError if the remedy is known.
 */
export async function probeServer(
  url: string,
  tls: TlsGiven | undefined,
  timeoutMs: number,
  proxyEnv?: ProxyEnv,
): Promise<ServerProbe> {
  if (isWebSocket(url)) return probeWebSocket(url, tls, timeoutMs, new WebSocketOpener(proxyEnv));
  try {
    return await probeSocket(url, tls, timeoutMs);
  } catch (error) {
    const refusal = mayHideRefusal(error) ? await refusalAfterGreeting(url) : null;
    if (exceededLimitOf(refusal) === 'connections')
      throw new QuorateError('nats-refused', 'maximum connections exceeded', limitRemedies.connections);
    const isFirst = tls?.handshakeFirst === true;
    // Client and server may disagree on whether the TLS handshake comes first, so try the other order. If only the
    // server expects TLS first, each side waits for the other until one gives up.
    const mayBeOrder = isFirst
      ? error instanceof Error && 'code' in error && error.code === 'ERR_SSL_WRONG_VERSION_NUMBER'
      : error instanceof Silence;
    const other =
      mayBeOrder && (await probeSocket(url, { ...tls, handshakeFirst: !isFirst }, timeoutMs).catch(() => false));
    if (other === false) throw error;
    throw new QuorateError(
      'nats-unreachable',
      `the server ${isFirst ? 'does not expect' : 'expects'} the TLS handshake first`,
      isFirst ? 'Leave out --tls-first.' : 'Give --tls-first.',
    );
  }
}

/** Reads only the INFO line, which takes a fraction of the traffic of a TLS handshake. Null if there is none. */
export function readGreeting(url: string, timeoutMs: number): Promise<ServerInfo | null> {
  const address = parseAddress(url);
  if (address === null) return Promise.resolve(null);
  const socket = connect({ host: address.host, port: address.port, signal: AbortSignal.timeout(timeoutMs) });
  return infoFrom(socket)
    .catch(() => null)
    .finally(() => socket.destroy());
}

async function probeSocket(url: string, tls: TlsGiven | undefined, timeoutMs: number): Promise<ServerProbe> {
  const address = parseAddress(url);
  if (address === null) throw new Error('it is not an address');
  const { host: hostname, port } = address;
  const socket = connect({ host: hostname, port });
  const sockets = [socket];
  const giveUp = (): void => void sockets.at(-1)?.destroy(new Silence(`no answer within ${timeoutMs} ms`));
  // A slow name server says nothing about the NATS server, whose time therefore begins after the lookup.
  let timer = setTimeout(giveUp, isIP(hostname) === 0 ? lookupTimeFactor * timeoutMs : timeoutMs);
  socket.once('lookup', () => {
    clearTimeout(timer);
    if (!socket.destroyed) timer = setTimeout(giveUp, timeoutMs);
  });
  const secured = async (): Promise<TLSSocket> => {
    const made = secureSocket(socket, hostname, tls);
    sockets.push(made);
    // A server may still refuse the client's certificate after the handshake.
    made.on('error', () => undefined);
    await once(made, 'secureConnect');
    return made;
  };
  try {
    await once(socket, 'connect');
    const first = tls?.handshakeFirst === true ? await secured() : null;
    const info = await infoFrom(first ?? socket);
    const examined = first ?? (offersTls(info) ? await secured() : null);
    const found = examined && tlsOf(examined);
    // Close in an orderly way, or the server misses the end of the handshake, and logs an error.
    if (examined !== null) await finished(examined.resume().end()).catch(() => undefined);
    return { info, tls: found };
  } finally {
    clearTimeout(timer);
    // Destroy the TLS socket first, because Node crashes if the underlying socket is destroyed while the TLS socket is
    // still reading.
    for (const each of sockets.toReversed()) each.destroy();
  }
}

async function probeWebSocket(
  url: string,
  tls: TlsGiven | undefined,
  timeoutMs: number,
  opener: WebSocketOpener,
): Promise<ServerProbe> {
  const socket = await opener.open(url, { tls: examining(tls), timeoutMs, maxPayload: infoBytesMax });
  socket.on('error', () => undefined);
  let found: ServerProbe['tls'] = null;
  socket.once('upgrade', (response) => {
    if (response.socket instanceof TLSSocket) found = tlsOf(response.socket);
  });
  const signal = AbortSignal.timeout(timeoutMs);
  try {
    const [greeting] = await once(socket, 'message', { signal });
    return { info: infoIn(String(greeting)), tls: found, proxy: opener.proxyNote };
  } catch (error) {
    throw opener.explain(signal.aborted ? new Silence(`no answer within ${timeoutMs} ms`) : error);
  } finally {
    socket.terminate();
  }
}

async function infoFrom(socket: Socket): Promise<ServerInfo> {
  const greeting = await new Promise<string>((resolve, reject) => {
    let heard = '';
    const onData = (chunk: Buffer): void => {
      heard += chunk.toString('utf8');
      if (!heard.includes('\r\n') && heard.length < infoBytesMax) return;
      socket.off('data', onData);
      resolve(heard);
    };
    socket.on('data', onData);
    socket.once('error', reject);
    socket.once('close', () => reject(new Silence('it closed the connection without an answer')));
  });
  return infoIn(greeting);
}

function infoIn(greeting: string): ServerInfo {
  const parsed = infoSchema.safeParse(parseOrUndefined(/^INFO (\{.*\})\s*\r\n/.exec(greeting)?.[1] ?? ''));
  if (parsed.success) return parsed.data;
  throw new Error('the answer is not from a nats-server');
}

/**
 * TLS options that accept an untrusted certificate. This is safe, because the certificate is only examined, and no data
 * is sent over the connection.
 */
const examining = ({ ca, cert, key, secureContext }: TlsGiven = {}) => ({
  ca,
  cert,
  key,
  secureContext,
  ...trustIntermediates(ca),
  rejectUnauthorized: false,
});

function secureSocket(socket: Socket, hostname: string, given: TlsGiven | undefined): TLSSocket {
  const servername = isIP(hostname) === 0 ? hostname : undefined;
  return secure({ socket, servername, host: hostname, ...examining(given) });
}

function tlsOf(socket: TLSSocket): NonNullable<ServerProbe['tls']> {
  const chain = chainOf(socket.getPeerCertificate(true));
  return {
    certificates: chain.map((each) => ({
      subject: String(each.subject?.CN ?? 'without a name'),
      expiresAt: Date.parse(each.valid_to),
    })),
    chain: chain.map(({ raw }) => new X509Certificate(raw)),
    problem: socket.authorized ? null : String(socket.authorizationError),
  };
}

function chainOf(first: DetailedPeerCertificate): readonly DetailedPeerCertificate[] {
  const chain: DetailedPeerCertificate[] = [];
  const seen = new Set<string>();
  for (let each = first; chain.length < chainMax && !seen.has(each.fingerprint256); each = each.issuerCertificate) {
    if (each.valid_to === undefined) break;
    seen.add(each.fingerprint256);
    chain.push(each);
    if (each.issuerCertificate === undefined) break;
  }
  return chain;
}
