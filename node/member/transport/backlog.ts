/**
 * Counts the bytes given to a connection that the server has not yet received. The client library queues without a limit and
 * does not report the length of its queue. So this counter sends a ping from time to time: its answer proves that the server
 * has read everything before it.
 */
import type { NatsConnection } from '../../../messaging/nats/connection.js';

const askEveryBytes = 64 * 1024;

export class Backlog {
  readonly #connection: NatsConnection;
  #sentBytes = 0;
  #askedAtBytes = 0;
  #takenBytes = 0;
  #isAsking = false;

  constructor(connection: NatsConnection) {
    this.#connection = connection;
  }

  /** Bytes that the server has not yet received; 0 if only the last few may be missing. */
  get bytes(): number {
    return this.#isAsking ? this.#sentBytes - this.#takenBytes : 0;
  }

  add(bytes: number): void {
    this.#sentBytes += bytes;
    if (!this.#isAsking && this.#sentBytes - this.#askedAtBytes >= askEveryBytes) void this.#ask();
  }

  async #ask(): Promise<void> {
    this.#isAsking = true;
    this.#askedAtBytes = this.#sentBytes;
    // A lost connection also loses the queued bytes.
    const taken = await this.#connection.flush().then(
      () => this.#askedAtBytes,
      () => this.#sentBytes,
    );
    this.#takenBytes = taken;
    this.#isAsking = false;
  }
}
