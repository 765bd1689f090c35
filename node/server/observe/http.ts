/**
 * Serves `/livez`, `/readyz` and `/metrics` over HTTP, for probes and Prometheus. The server listens on loopback by default,
 * reads only the method and path of a request, and changes nothing. There is no authentication: the answers hold no secrets,
 * and the network decides who can reach the port.
 */
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { boundedCache } from '../../../messaging/util/caches.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import type { HttpWanted } from '../config.js';

/** The response of a route. If the route throws, the response has status 500. */
export interface HttpAnswer {
  readonly status: number;
  readonly type: string;
  readonly body: string;
}
export type HttpRoutes = Readonly<Record<string, (query: URLSearchParams) => HttpAnswer>>;

/**
 * By default, the server listens on the first free port from `defaultPort` up, so that several controllers can share a
 * machine.
 */
export const defaultHost = '127.0.0.1';
export const defaultPort = 4280;
export const defaultPortsMax = 20;

/**
 * Maximum number of connections. A further connection displaces the one that has been idle longest, so that idle
 * clients cannot lock out a probe.
 */
export const connectionsMax = 128;
const requestTimeoutMs = 5_000;
const keepAliveMs = 65_000;
const headerBytesMax = 8 * 1024;

export interface HttpServer {
  /** The bound address, for example `127.0.0.1:4280`. */
  readonly address: string;
  close(): Promise<void>;
}

/**
 * Starts the HTTP server. Returns null if HTTP is off, or if none of the default ports is free, which the caller logs
 * but which does not prevent the start.
 * @throws QuorateError `address-in-use` or `invalid-config` if an explicit address cannot be used
 */
export async function openHttp(wanted: HttpWanted, routes: HttpRoutes): Promise<HttpServer | null> {
  switch (wanted.type) {
    case 'off':
      return null;
    case 'address':
      return await listen(wanted.host, wanted.port, routes);
    case 'default':
      for (let port = defaultPort; port < defaultPort + defaultPortsMax; port += 1) {
        try {
          return await listen(defaultHost, port, routes);
        } catch (error) {
          if (!(error instanceof QuorateError) || error.code !== 'address-in-use') throw error;
        }
      }
      return null;
  }
}

function listen(host: string, port: number, routes: HttpRoutes): Promise<HttpServer> {
  // Importing node:http would also load Node's HTTP client, which makes every start slower.
  const { createServer } = process.getBuiltinModule('node:http');
  const server = createServer(
    {
      maxHeaderSize: headerBytesMax,
      requestTimeout: requestTimeoutMs,
      headersTimeout: requestTimeoutMs,
      keepAliveTimeout: keepAliveMs,
      connectionsCheckingInterval: requestTimeoutMs,
    },
    (request, response) => answer(request, response, routes),
  );
  limitConnections(server);
  return new Promise((resolve, reject) => {
    server.once('error', (error: NodeJS.ErrnoException) => reject(asListenError(error, host, port)));
    server.listen(port, host, () => {
      // Ignore later errors, which affect only a single socket.
      server.on('error', () => undefined);
      resolve({ address: addressOf(server, host), close: () => close(server) });
    });
  });
}

function limitConnections(server: Server): void {
  const open = boundedCache<Socket, true>(connectionsMax, (idlest) => idlest.destroy());
  server.on('connection', (socket) => {
    open.set(socket, true);
    socket.once('close', () => open.delete(socket));
  });
  server.on('request', ({ socket }) => open.set(socket, true));
}

function asListenError(error: NodeJS.ErrnoException, host: string, port: number): QuorateError {
  const where = hostAndPort(host, port);
  if (error.code === 'EADDRINUSE')
    return new QuorateError('address-in-use', `another process listens on ${where}`, { cause: error });
  return new QuorateError('invalid-config', `HTTP cannot be served on ${where}: ${error.message}`, {
    remedy: 'Give an address of this machine with --http HOST:PORT, or `--http off`.',
    cause: error,
  });
}

function addressOf(server: Server, host: string): string {
  const bound = server.address();
  return hostAndPort(host, bound !== null && typeof bound === 'object' ? bound.port : 0);
}

const hostAndPort = (host: string, port: number): string =>
  host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;

function close(server: Server): Promise<void> {
  return new Promise((resolve) => {
    server.close(() => resolve());
    server.closeAllConnections();
  });
}

function answer(request: IncomingMessage, response: ServerResponse, routes: HttpRoutes): void {
  const { status, type, body } = answerTo(request, routes);
  const bytes = Buffer.from(body);
  response.writeHead(status, {
    'content-type': type,
    'content-length': bytes.length,
    'cache-control': 'no-store',
    'x-content-type-options': 'nosniff',
    ...(status === 405 ? { allow: 'GET, HEAD' } : {}),
  });
  response.end(request.method === 'HEAD' ? undefined : bytes);
  // The body of a request is ignored.
  request.resume();
}

function answerTo({ method, url = '/' }: IncomingMessage, routes: HttpRoutes): HttpAnswer {
  const address = URL.parse(url, 'http://controller');
  const route = address === null || !Object.hasOwn(routes, address.pathname) ? undefined : routes[address.pathname];
  if (address === null || route === undefined)
    return text(404, `not found; the available paths are ${Object.keys(routes).join(', ')}\n`);
  if (method !== 'GET' && method !== 'HEAD') return text(405, 'only GET and HEAD are supported\n');
  try {
    return route(address.searchParams);
  } catch (error) {
    return text(500, `failed: ${error instanceof Error ? error.message : String(error)}\n`);
  }
}

export function text(status: number, body: string): HttpAnswer {
  return { status, type: 'text/plain; charset=utf-8', body };
}
