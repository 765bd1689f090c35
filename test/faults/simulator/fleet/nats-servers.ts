/** NATS servers with addresses, and the way in which the client library chooses among them. */

import { type ConnectionOptions, toNatsOptions } from '../../../../messaging/nats/connection.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import { dialledFor } from '../../../support/typed-addresses.js';
import type { Bus, BusConnection } from './bus.js';
import type { SimulatedProcess } from './virtual-time.js';

const reconnectWaitMs = 200;

/** The `HOST:PORT` of each server of a connection. As in the library, one unreadable address fails them all. */
export function poolOf(options: ConnectionOptions): string[] {
  try {
    return dialledFor(toNatsOptions(options).servers);
  } catch (error) {
    throw new QuorateError('nats-unreachable', String(error));
  }
}

export class NatsServers {
  /** The servers that the others of their bus announce to clients. */
  readonly announced = new Set<string>();
  /** Every connection that was opened. */
  readonly connections: BusConnection[] = [];
  readonly #running = new Map<string, Bus>();
  readonly #onLoss = new Map<BusConnection, () => void>();

  start(server: string, bus: Bus): void {
    this.#running.set(server, bus);
  }

  stop(servers: readonly string[] = [...this.#running.keys()]): void {
    for (const server of servers) this.#running.delete(server);
    for (const [connection, onLoss] of this.#onLoss) if (servers.includes(connection.getServer())) onLoss();
  }

  connect(options: ConnectionOptions, owner: SimulatedProcess): BusConnection {
    const given = poolOf(options);
    const server = given.find((each) => this.#running.has(each));
    const bus = this.#running.get(server ?? '');
    if (server === undefined || bus === undefined) throw new QuorateError('nats-unreachable');
    const connection = bus.connect({ owner, inbox: options.inbox ?? '', server });
    connection.info.server_id = server;
    connection.pool = given;
    const reconnect = (): void => {
      if (connection.isClosed()) return;
      const next = [...connection.pool, ...this.announced].find((each) => this.#running.has(each));
      if (next === undefined) return void bus.time.after(reconnectWaitMs, reconnect, owner);
      // A simulated connection cannot change its bus, so the router has to open another.
      if (this.#running.get(next) !== bus) return void connection.close();
      connection.server = next;
      connection.info.server_id = next;
      connection.setUp(true);
    };
    this.#onLoss.set(connection, () => {
      connection.setUp(false);
      bus.time.after(reconnectWaitMs, reconnect, owner);
    });
    this.connections.push(connection);
    return connection;
  }
}
