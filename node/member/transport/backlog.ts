/**
 * Counts the bytes that were published on a connection and that the server has not received yet. The client library
 * queues without a limit, and does not report the length of its queue. This counter therefore sends a ping from time to
 * time; the reply proves that the server has read everything sent before it.
 */
import type { NatsConnection } from '../../../messaging/nats/connection.js';

const askEveryBytes = 64 * 1024;

export class Backlog {
  readonly #connection: NatsConnection;
  readonly #onTaken: (() => void) | undefined;
  #sentBytes = 0;
  #askedAtBytes = 0;
  #takenBytes = 0;
  #isAsking = false;

  /** @param onTaken is called whenever `bytes` has fallen */
  constructor(connection: NatsConnection, onTaken?: () => void) {
    this.#onTaken = onTaken;
    this.#connection = connection;
  }

  /** Bytes that the server is not known to have received. Reported as 0 while no ping is outstanding. */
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
    // If the flush fails, the connection is lost and its queue with it, so no bytes remain outstanding.
    const taken = await this.#connection.flush().then(
      () => this.#askedAtBytes,
      () => this.#sentBytes,
    );
    this.#takenBytes = taken;
    this.#isAsking = false;
    this.#onTaken?.();
  }
}
