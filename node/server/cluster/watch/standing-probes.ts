/**
 * Pings each NATS server on a connection that stays open, instead of probing it with a new one. A server remembers only
 * its last 10,000 closed connections, among which `quorate auth` looks for keys that are recorded nowhere.
 */

import { addressOf } from '../../../../messaging/nats/address.js';
import type { NatsConnection } from '../../../../messaging/nats/connection.js';
import { announcedBy } from '../../../../messaging/nats/dial/announced.js';
import type { Inspection } from '../../../../messaging/nats/probes/server-inspector.js';
import { isExpiring } from '../../../../messaging/rules/health/judge/certificates.js';
import type { Clock } from '../../../member/clock.js';

type Connection = Pick<NatsConnection, 'info' | 'flush' | 'close' | 'isClosed'>;

interface Sources {
  readonly clock: Pick<Clock, 'now' | 'monotonicMs' | 'after'>;
  inspect(server: string): Promise<Inspection>;
  /** Opens a connection that does not reconnect. */
  connect(server: string): Promise<Connection>;
}

interface Standing {
  readonly connection: Connection;
  /** The routes as they were announced, and since when. */
  routes: { readonly text: string; readonly sinceMs: number };
  last: { readonly found: Inspection; readonly atMs: number };
}

const pingMaxMs = 3_000;
/** Only a new connection shows a certificate that the server has reloaded. */
const inspectEveryMs = 3_600_000;
const inspectEveryMsWhileExpiring = 60_000;
const loginAgainMs = 60_000;

export class StandingProbes {
  readonly #sources: Sources;
  readonly #standing = new Map<string, Standing>();
  readonly #loginAtMs = new Map<string, number>();

  constructor(sources: Sources) {
    this.#sources = sources;
  }

  /** Never rejects. `announced` are the peers of the controller's own server. */
  async inspect(server: string, announced: readonly string[]): Promise<Inspection> {
    const { clock, inspect } = this.#sources;
    const address = addressOf(server);
    const held = this.#standing.get(address);
    if (held === undefined || held.connection.isClosed()) return this.#begin(server);
    if (!(await this.#answers(held.connection))) {
      this.#drop(address);
      return inspect(server);
    }
    const atMs = clock.monotonicMs();
    const text = JSON.stringify([announced.toSorted(), announcedBy(held.connection).toSorted()]);
    if (text !== held.routes.text) held.routes = { text, sinceMs: atMs };
    const { state, maxPayloadBytes, certificateExpiresAt, authorityExpiresAt } = held.last.found.status;
    const isDue = [certificateExpiresAt, authorityExpiresAt].some(
      (at) => at !== undefined && isExpiring(at, clock.now()),
    );
    // Routes take a moment to settle, so the interval doubles from their last change.
    const everyMs = Math.min(
      held.last.atMs - held.routes.sinceMs,
      isDue ? inspectEveryMsWhileExpiring : inspectEveryMs,
    );
    if (state !== 'up' || maxPayloadBytes !== undefined || atMs - held.last.atMs >= everyMs)
      held.last = { found: await inspect(server), atMs };
    return held.last.found;
  }

  /** Closes the connections to all other servers. */
  keepOnly(addresses: readonly string[]): void {
    for (const address of [...this.#standing.keys(), ...this.#loginAtMs.keys()])
      if (!addresses.includes(address)) this.#drop(address);
  }

  async #begin(server: string): Promise<Inspection> {
    const { clock, inspect, connect } = this.#sources;
    const address = addressOf(server);
    const found = await inspect(server);
    const atMs = clock.monotonicMs();
    if (found.status.state !== 'up' || atMs < (this.#loginAtMs.get(address) ?? 0)) return found;
    const connection = await connect(server).catch(() => null);
    if (connection === null) this.#loginAtMs.set(address, atMs + loginAgainMs);
    else this.#standing.set(address, { connection, routes: { text: '', sinceMs: atMs }, last: { found, atMs } });
    return found;
  }

  #answers(connection: Connection): Promise<boolean> {
    return new Promise((resolve) => {
      const cancel = this.#sources.clock.after(pingMaxMs, () => resolve(false));
      void connection
        .flush()
        .then(
          () => resolve(true),
          () => resolve(false),
        )
        .finally(cancel);
    });
  }

  #drop(address: string): void {
    void this.#standing
      .get(address)
      ?.connection.close()
      .catch(() => undefined);
    this.#standing.delete(address);
    this.#loginAtMs.delete(address);
  }
}
