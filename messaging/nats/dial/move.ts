/**
 * Directs a connection of `connect` to one of its servers, or to one IP address of a server's name. A connection that moves
 * keeps its subscriptions, and its other servers for later.
 */
import type { NatsConnection, ConnectionOptions as NatsOptions } from 'nats';
import { pollUntil } from '../../util/poll.js';
import { addressOf, hostOf, isWebSocket, parseAddress, withPort } from '../address.js';
import { addServers } from './announced.js';
import type { WebSocketOpener } from './websocket-opener.js';

/** One of the addresses of a name. */
export interface Pin {
  readonly ip: string;
  /** Whether the servers use TLS even if the client has no settings for it. */
  readonly isTls: boolean;
}

const arrivalPollMs = 10;
const courses = new WeakMap<NatsConnection, Course>();

/** Where one connection dials next. */
export class Course {
  /** The `HOST:PORT` of the next attempt, if that is decided. */
  next: string | undefined;
  /** The library dials a pinned address as a server of its own. This maps it back to the server with the name. */
  readonly pinned = new Map<string, Pin & { readonly server: string }>();
  /** A WebSocket must dial the name, so only its next lookup is pinned. */
  webSocketIp: string | undefined;
  webSockets: WebSocketOpener | undefined;

  /** Returns the server that the library must know for the next attempt. */
  aim(server: string, pin: Pin | undefined): string {
    const address = parseAddress(server);
    this.next = addressOf(server);
    this.webSocketIp = pin?.ip;
    if (pin === undefined || address === null || isWebSocket(server)) return server;
    this.next = withPort(pin.ip, address.port);
    this.pinned.set(this.next, { ...pin, server: address.hostAndPort });
    return this.next;
  }

  /** Returns options that follow this course. `pin` concerns the first attempt at the first server. */
  applyTo(options: NatsOptions, pin: Pin | undefined): NatsOptions {
    const [first = ''] = [options.servers ?? []].flat();
    const course = this;
    return {
      ...options,
      ...(pin && { servers: [this.aim(first, pin)] }),
      reconnectToServer(this: NatsOptions, pool, greeting) {
        const target = pool.find(({ listen }) => listen === course.next);
        course.next = undefined;
        if (target === undefined) course.webSocketIp = undefined;
        const choice = target ?? options.reconnectToServer?.(pool, greeting) ?? null;
        const pinned = course.pinned.get(
          (choice !== null && 'server' in choice ? choice.server : choice)?.listen ?? '',
        );
        // The certificate must be valid for the name. The library reads these settings from `this` at each attempt.
        const named = pinned &&
          (pinned.isTls || options.tls) && { ...options.tls, servername: hostOf(pinned.server).replace(/\.$/, '') };
        if (course.pinned.size > 0) this.tls = named || options.tls;
        return choice;
      },
    };
  }

  attach(connection: NatsConnection): NatsConnection {
    courses.set(connection, this);
    return connection;
  }
}

/** The `HOST:PORT` of the connection's server, with the name that was given for it. */
export function serverOf(connection: NatsConnection, listen = connection.getServer()): string {
  return courses.get(connection)?.pinned.get(listen)?.server ?? listen;
}

/** Whether the connection goes through a proxy. */
export const isTunnelled = (connection: NatsConnection): boolean =>
  courses.get(connection)?.webSockets?.proxyNote?.type === 'used';

/** The `HOST:PORT` of each configured server. */
export function serversOf(connection: NatsConnection): readonly string[] {
  return [
    ...new Set(
      connection.getServers().flatMap(({ listen, gossiped }) => (gossiped ? [] : serverOf(connection, listen))),
    ),
  ];
}

/** The configured servers, and those that NATS announces. */
export function knownServersOf(connection: NatsConnection): readonly string[] {
  return [
    ...serversOf(connection),
    ...connection.getServers().flatMap(({ listen, gossiped }) => (gossiped ? listen : [])),
  ];
}

/** Resolves when the connection works again, which may be on another server if `server` has failed, or after `timeoutMs`. */
export async function moveConnection(
  connection: NatsConnection,
  server: string,
  timeoutMs: number,
  pin?: Pin,
): Promise<void> {
  const course = courses.get(connection);
  const target = course?.aim(server, pin);
  if (target !== undefined && !connection.getServers().some(({ listen }) => listen === addressOf(target)))
    addServers(connection, [target]);
  await connection.reconnect();
  const works = () =>
    connection.rtt().then(
      () => true,
      () => false,
    );
  await pollUntil(() => connection.isClosed() || (course?.next === undefined && works()), {
    timeoutMs,
    everyMs: arrivalPollMs,
  });
}

/** The `HOST:PORT` of each configured server, except the current one. Taking the first each time visits them all. */
export function otherServersOf(connection: NatsConnection): readonly string[] {
  const all = serversOf(connection).toSorted();
  const current = serverOf(connection);
  return [...all.filter((each) => each > current), ...all.filter((each) => each < current)];
}
