/**
 * Opens every WebSocket, directly or through a proxy. The package `ws` provides the socket, because Node's own WebSocket
 * accepts neither a certificate authority nor a client certificate.
 */
import type { LookupFunction, Socket } from 'node:net';
import type { ConnectionOptions as TlsOptions } from 'node:tls';
import type { ClientOptions, WebSocket } from 'ws';
import { asksForTls, parseAddress } from '../address.js';
import type { ProxyNote } from '../proxy/note.js';
import { ProxiedDial } from '../proxy/proxied-dial.js';
import { type ProxyEnv, proxyFor } from '../proxy/variables.js';

interface Attempt extends Pick<ClientOptions, 'maxPayload'> {
  readonly tls: TlsOptions;
  /** The time after which the caller gives up. */
  readonly timeoutMs: number;
  readonly lookup?: LookupFunction;
  readonly closeTimeout?: number;
}

/** Serves one connection, and remembers what the proxy did in its last attempt. */
export class WebSocketOpener {
  readonly #env: ProxyEnv;
  #dial: ProxiedDial | undefined;

  constructor(env: ProxyEnv = process.env) {
    this.#env = env;
  }

  async open(url: string, { tls, timeoutMs, lookup, ...settings }: Attempt): Promise<WebSocket> {
    const { WebSocket } = await import('ws');
    const [choice, address] = [proxyFor(url, this.#env), parseAddress(url)];
    this.#dial = undefined;
    if (choice === undefined || address === null)
      return new WebSocket(url, { ...tls, ...settings, lookup } as ClientOptions);
    const { host, port } = address;
    const dial = new ProxiedDial(choice, { host, port, lookup, tls: asksForTls(url) ? tls : undefined });
    this.#dial = dial;
    // Node allows `createConnection` to deliver its socket through a callback, but the types of `ws` do not.
    const createConnection = (_options: unknown, done: (error: unknown, socket?: Socket) => void): void =>
      void dial.connect(timeoutMs).then((socket) => done(null, socket), done);
    const socket = new WebSocket(url, { ...settings, createConnection } as unknown as ClientOptions);
    return socket.once('close', () => dial.cancel());
  }

  /** Undefined if no proxy was set for the last attempt. */
  get proxyNote(): ProxyNote | undefined {
    return this.#dial?.note;
  }

  /** Returns the error to report if the last attempt has ended with `error`. */
  explain(error: unknown): unknown {
    return this.#dial?.explain(error) ?? error;
  }
}
