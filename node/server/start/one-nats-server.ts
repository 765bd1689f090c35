/**
 * Keeps a controller's connections on one NATS server, although a balancer deals them out. Otherwise a lost route would part
 * its Raft messages from its status, and the status would blame the wrong server.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { NatsConnection } from '../../../messaging/nats/connection.js';
import { moveConnection } from '../../../messaging/nats/dial/move.js';
import { hangUp, redialsMax, type ServerSearch } from '../../../messaging/nats/search/trials.js';
import type { Connections } from '../context/index.js';
import type { Log } from '../log/index.js';

const lookEveryMs = 4_000;
const moveMaxMs = 2_000;
/** Round robin comes back to a server within this many attempts. */
const plainAttempts = 5;

const idOf = ({ info }: NatsConnection): string | undefined => info?.server_id;

export class ConnectionGatherer {
  readonly #connections: Connections;
  readonly #open: ServerSearch['open'];
  readonly #log: Log;
  /** The servers on which the last attempt has left the connections. Reconnecting loses messages, so it is not repeated. */
  #givenUpAt = '';

  constructor(connections: Connections, open: ServerSearch['open'], log: Log) {
    this.#connections = connections;
    this.#open = open;
    this.#log = log;
  }

  /** Runs until the connections are closed. @param handOver transfers leadership before connections move */
  async run(handOver: () => Promise<void>): Promise<void> {
    while (!this.#connections.service.isClosed()) {
      await sleep(lookEveryMs * (1 + Math.random()), undefined, { ref: false });
      if (this.#strays().length === 0 || this.#servers() === this.#givenUpAt || !(await this.#areAllUp())) continue;
      await handOver();
      await this.gather();
    }
  }

  /** Never rejects. */
  async gather(): Promise<void> {
    for (const connection of this.#strays()) await this.#fetch(connection).catch(() => undefined);
    this.#givenUpAt = this.#servers();
    if (this.#strays().length > 0)
      this.#log.warn('nats-scattered', 'the connections are on different NATS servers', {});
  }

  async #fetch(connection: NatsConnection): Promise<void> {
    const server = connection.getServer();
    const held: (NatsConnection | null)[] = [];
    try {
      for (let attempt = 0; attempt < plainAttempts + redialsMax && this.#strays().includes(connection); attempt += 1) {
        // Further connections make a balancer that picks the least busy server pick another.
        if (attempt >= plainAttempts) held.push(await this.#open({ server }));
        await moveConnection(connection, server, moveMaxMs);
      }
    } finally {
      for (const each of held) if (each !== null) hangUp(each);
    }
  }

  /** The connections that the address of `service` has led to another server. */
  #strays(): readonly NatsConnection[] {
    const { control, bulk, service } = this.#connections;
    return [control, bulk].filter((each) => each.getServer() === service.getServer() && idOf(each) !== idOf(service));
  }

  #servers(): string {
    return Object.values(this.#connections).map(idOf).join();
  }

  /** A connection that is down still names its last server. */
  async #areAllUp(): Promise<boolean> {
    const answers = await Promise.allSettled(
      Object.values(this.#connections).map((each: NatsConnection) => each.rtt()),
    );
    return answers.every(({ status }) => status === 'fulfilled');
  }
}
