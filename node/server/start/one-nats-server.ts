/**
 * Keeps a controller's connections on one NATS server, although a balancer deals them out. Otherwise a lost route would part
 * its Raft messages from its status, and the status would blame the wrong server.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { NatsConnection } from '../../../messaging/nats/connection.js';
import { moveConnection, serversOf } from '../../../messaging/nats/dial/move.js';
import { hangUp, redialsMax, type ServerSearch } from '../../../messaging/nats/search/trials.js';
import type { Connections } from '../context/index.js';
import type { Log } from '../log/index.js';

const lookEveryMs = 4_000;
/** A balancer may try a dead server for seconds. An attempt that is cut short uses up a turn, and shows no server. */
const moveMaxMs = 15_000;
/** Round robin comes back to a server within this many attempts. */
const plainAttempts = 6;
const attemptsMax = 9;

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
    const home = idOf(this.#connections.service);
    const resisting = new Set<NatsConnection>();
    for (const connection of this.#strays()) {
      await this.#fetch(connection).catch(() => undefined);
      if (this.#strays().includes(connection)) resisting.add(connection);
    }
    // A server may have stopped meanwhile. The places that this has led to have not been tried.
    const left = this.#strays();
    const wasTried = idOf(this.#connections.service) === home && left.every((each) => resisting.has(each));
    if (left.length === 0 || !wasTried) return;
    this.#givenUpAt = this.#servers();
    this.#log.warn('nats-scattered', 'the connections are on different NATS servers', {});
  }

  async #fetch(connection: NatsConnection): Promise<void> {
    const { service } = this.#connections;
    const server = service.getServer();
    const held: NatsConnection[] = [];
    try {
      for (let attempt = 0; attempt < attemptsMax && this.#strays().includes(connection); attempt += 1) {
        // Further connections to the other servers make the wanted one the least busy.
        const trials = Array.from({ length: attempt < plainAttempts ? 0 : redialsMax }, () =>
          this.#open({ server }).catch(() => null),
        );
        held.push(...(await Promise.all(trials)).filter((each) => each !== null));
        await Promise.allSettled(held.filter((each) => idOf(each) === idOf(service)).map((each) => each.close()));
        await moveConnection(connection, server, moveMaxMs);
      }
    } finally {
      for (const each of held) hangUp(each);
    }
  }

  /** The connections on another server than `service`. Between configured addresses, `returnHome` moves them instead. */
  #strays(): readonly NatsConnection[] {
    const { control, bulk, service } = this.#connections;
    const hasOneAddress = serversOf(service).length === 1;
    return [control, bulk].filter(
      (each) => idOf(each) !== idOf(service) && (hasOneAddress || each.getServer() === service.getServer()),
    );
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
