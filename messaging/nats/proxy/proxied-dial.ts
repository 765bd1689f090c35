/**
 * One attempt to reach a server for which a proxy is set. The proxy is tried first. If it fails or is slow, a direct connection
 * is tried too, and the first socket that is ready wins. The proxy resolves the server's name, so a site needs no DNS for it.
 */
import { EventEmitter, once } from 'node:events';
import type { ClientRequest } from 'node:http';
import { connect, isIP, type LookupFunction, type Socket } from 'node:net';
import { connect as secure, type ConnectionOptions as TlsOptions } from 'node:tls';
import { type ProxyNote, withProxyNote } from './note.js';
import { type HttpProxy, type ProxyChoice, proxyFormRemedy } from './variables.js';

export interface Target {
  readonly host: string;
  readonly port: number;
  /** Undefined for `ws://`. */
  readonly tls: TlsOptions | undefined;
  /** Used only for the direct connection. */
  readonly lookup: LookupFunction | undefined;
}

/** The direct connection starts after a third of the attempt's time limit, or after this time if that is sooner. */
const headStartMaxMs = 3_000;
const answerLengthMax = 80;

type ProxyState =
  | { readonly type: 'waiting' }
  | { readonly type: 'failed'; readonly problem: string; readonly remedy: string }
  /** `error` is set if the TLS handshake with the server has failed in the tunnel. */
  | { readonly type: 'tunnel'; readonly error?: unknown };

export class ProxiedDial {
  readonly #choice: ProxyChoice;
  readonly #target: Target;
  readonly #ways = { proxy: new Way(), direct: new Way() };
  #state: ProxyState = { type: 'waiting' };
  #winner: 'proxy' | 'direct' | undefined;

  constructor(choice: ProxyChoice, target: Target) {
    this.#choice = choice;
    this.#target = target;
  }

  /** Resolves with a socket that is ready for the WebSocket handshake. Rejects with the error of the direct connection. */
  async connect(timeoutMs: number): Promise<Socket> {
    const directTurn = Promise.withResolvers<void>();
    const timer = setTimeout(directTurn.resolve, Math.min(headStartMaxMs, timeoutMs / 3));
    const proxied = this.#throughProxy().then((socket) => ({ socket, way: 'proxy' }) as const);
    proxied.catch(() => directTurn.resolve());
    const direct = directTurn.promise.then(async () => ({ socket: await this.#directly(), way: 'direct' }) as const);
    try {
      const { socket, way } = await Promise.any([proxied, direct]).catch(() => direct);
      this.#winner = way;
      return socket;
    } finally {
      clearTimeout(timer);
      this.cancel();
    }
  }

  /** Closes every socket that has not won. */
  cancel(): void {
    for (const [name, way] of Object.entries(this.#ways)) if (name !== this.#winner) way.close();
  }

  /** What the proxy has done so far. */
  get note(): ProxyNote {
    const state = this.#state;
    const { variable, proxy } = this.#choice;
    if (proxy === null)
      return { type: 'failed', sentence: `${variable} is not the address of an HTTP proxy`, remedy: proxyFormRemedy };
    const named = `the proxy ${proxy.origin}`;
    if (state.type === 'failed') return { type: 'failed', sentence: `${named} ${state.problem}`, remedy: state.remedy };
    if (state.type === 'waiting')
      return { type: 'failed', sentence: `${named} has not answered in time`, remedy: this.#addressRemedy };
    if (this.#winner !== 'direct') return { type: 'used', sentence: `through ${named}` };
    return {
      type: 'failed',
      sentence: `${named} has opened a tunnel, but the TLS handshake has not succeeded in it`,
      remedy: `If the proxy inspects TLS, have it exempt ${this.#target.host}.`,
    };
  }

  /** Returns the error that best explains why this attempt has ended with `error`. */
  explain(error: unknown): unknown {
    const inTunnel = this.#state.type === 'tunnel' && this.#winner === undefined ? this.#state.error : undefined;
    return withProxyNote(inTunnel ?? error, this.note);
  }

  get #addressRemedy(): string {
    return `Check that the proxy runs, that it reaches ${this.#target.host}, and its address in ${this.#choice.variable}.`;
  }

  async #throughProxy(): Promise<Socket> {
    const { signal } = this.#ways.proxy;
    const { proxy } = this.#choice;
    if (proxy === null) throw new Error('there is no proxy');
    const tunnel = await openTunnel(proxy, this.#target, signal).catch((error: unknown) => {
      if (!signal.aborted) this.#state = { type: 'failed', ...this.#failureOf(error) };
      throw error;
    });
    this.#state = { type: 'tunnel' };
    return this.#ways.proxy.secured(tunnel, this.#target).catch((error: unknown) => {
      if (!signal.aborted) this.#state = { type: 'tunnel', error };
      throw error;
    });
  }

  #failureOf(error: unknown): { readonly problem: string; readonly remedy: string } {
    if (!(error instanceof Refusal)) {
      // If a name has several addresses, Node's error has only a code.
      const { message, code }: NodeJS.ErrnoException = Object(error);
      return { problem: `cannot be used: ${printable(message || String(code))}`, remedy: this.#addressRemedy };
    }
    const { host, port } = this.#target;
    const remedy = [401, 407].includes(error.status)
      ? `Give the proxy's user and password in ${this.#choice.variable}, as http://USER:PASSWORD@HOST:PORT. Only Basic authentication is supported.`
      : error.status >= 500
        ? `Check that the NATS server runs, and that the proxy can resolve ${host} and reach its port ${port}.`
        : `Have the proxy allow CONNECT to port ${port} of ${host}. Many proxies allow only port 443.`;
    return { problem: `answered "${error.message}"`, remedy };
  }

  async #directly(): Promise<Socket> {
    const { signal } = this.#ways.direct;
    const { host, port, lookup } = this.#target;
    signal.throwIfAborted();
    const socket = connect({ host, port, lookup, signal });
    await once(socket, 'connect');
    return this.#ways.direct.secured(socket, this.#target);
  }
}

/** The sockets of one route to the server: through the proxy, or direct. */
class Way {
  readonly #stop = new AbortController();
  /** Aborting this signal destroys the TCP socket below TLS. */
  readonly signal = this.#stop.signal;
  #secured: Socket | undefined;

  close(): void {
    // Node crashes if the underlying socket is destroyed while the TLS socket is still reading.
    this.#secured?.destroy();
    this.#stop.abort();
  }

  async secured(socket: Socket, { host, tls }: Target): Promise<Socket> {
    // The losing socket has no other error listener, and an unhandled error would end the process.
    socket.on('error', () => undefined);
    this.signal.throwIfAborted();
    if (tls === undefined) return socket;
    const made = secure({ ...tls, socket, host, servername: isIP(host) === 0 ? host : undefined });
    this.#secured = made.on('error', () => undefined);
    await once(made, 'secureConnect', { signal: this.signal });
    return made;
  }
}

class Refusal extends Error {
  readonly status: number;

  constructor(status: number, text: string) {
    super(printable(`${status} ${text}`));
    this.status = status;
  }
}

const printable = (text: string): string =>
  text
    .replaceAll(/[^ -~]+/g, ' ')
    .trim()
    .slice(0, answerLengthMax);

/** `ws://` needs a tunnel too, because proxies do not forward the WebSocket upgrade of an ordinary request. */
async function openTunnel({ origin, login }: HttpProxy, { host, port }: Target, signal: AbortSignal): Promise<Socket> {
  const { HttpsProxyAgent } = await import('https-proxy-agent');
  signal.throwIfAborted();
  // The login goes into a header and not into the URL, because the library prints the URL if DEBUG is set.
  const secret = login && Buffer.from(`${login.user}:${login.password}`).toString('base64');
  const headers = secret === undefined ? {} : { 'Proxy-Authorization': `Basic ${secret}` };
  const agent = new HttpsProxyAgent(origin, { headers, signal });
  // Use a dummy request. The library would replay a refusal to the real one, which may still succeed over the direct connection.
  const request = new EventEmitter();
  let refusal: Error | undefined;
  request.once('proxyConnect', ({ statusCode, statusText }: { statusCode: number; statusText: string }) => {
    if (Number.isNaN(statusCode)) refusal = new Error('its answer is not HTTP');
    else if (statusCode !== 200) refusal = new Refusal(statusCode, statusText);
  });
  const socket = await agent.connect(request as ClientRequest, { host, port, secureEndpoint: false });
  if (refusal === undefined) return socket;
  socket.destroy();
  throw refusal;
}
