/** Reads the statuses at the other servers behind a command's addresses, over connections that stay open until `close`. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { ApiClient } from '../../../messaging/clients/api/client.js';
import type { NatsConnection } from '../../../messaging/nats/connection.js';
import {
  type Candidate,
  hangUp,
  redialsMax,
  type ServerSearch,
  searchServers,
  type Trial,
} from '../../../messaging/nats/search/trials.js';
import type { ServerAnswer } from './leader-choice.js';
import { collectStatuses } from './statuses.js';

export interface OtherServersOptions extends Pick<ServerSearch, 'from' | 'open' | 'lookup'> {
  readonly addresses: () => readonly string[];
  readonly clientOf: (connection: NatsConnection) => ApiClient;
  /** Reconnects `from` at this address. */
  readonly redial: (candidate: Candidate) => Promise<void>;
}

type Visit = Trial & { readonly client: ApiClient };

const searchAgainMs = 10_000;
/** Further connections to a server only make a balancer pick another one, and are limited to this many in total. */
const visitsMax = 2 * redialsMax;

const nameOf = ({ info }: NatsConnection): string => info?.server_name || info?.server_id || '';
const idOf = ({ info }: NatsConnection): string => info?.server_id ?? '';

export class OtherServers {
  readonly #options: OtherServersOptions;
  #visits: Visit[] = [];
  #search: { readonly done: Promise<void>; readonly beganAtMs: number } | undefined;

  constructor(options: OtherServersOptions) {
    this.#options = options;
  }

  /** A command with one address begins a search only if it finds no leader. */
  get mayReadBesideLeader(): boolean {
    return this.#search !== undefined || this.#options.addresses().length > 1;
  }

  /** The names of the servers through which the command looks, its own first. Empty unless that is in a NATS cluster. */
  get viewed(): readonly string[] {
    const { from } = this.#options;
    return from.info?.cluster === undefined
      ? []
      : [from, ...this.#distinct().map(({ connection }) => connection)].map(nameOf);
  }

  /** Never rejects. A server that has not accepted the connection after `connectMs` is asked in a later call. */
  async read(connectMs: number): Promise<readonly ServerAnswer[]> {
    const nowMs = performance.now();
    if (this.#search === undefined || nowMs - this.#search.beganAtMs >= searchAgainMs)
      this.#search = { done: this.#dial(), beganAtMs: nowMs };
    const { done, beganAtMs } = this.#search;
    await Promise.race([done, sleep(Math.max(1, beganAtMs + connectMs - nowMs), null, { ref: false })]);
    return Promise.all(
      this.#distinct().map(async ({ connection, client }) => ({
        server: idOf(connection),
        statuses: await collectStatuses(client).catch(() => []),
      })),
    );
  }

  /** Moves the command's connection to the server of an answer. A balancer may take several attempts to pick it. */
  async moveTo(server: string, timeoutMs: number): Promise<void> {
    const { from, redial } = this.#options;
    const untilMs = performance.now() + timeoutMs;
    const visits = this.#visits.filter(({ connection }) => idOf(connection) === server);
    const way = visits.find(({ mayBeBalancer }) => !mayBeBalancer) ?? visits[0];
    // Without these connections, that server is the least busy one.
    await Promise.allSettled(visits.map(({ connection }) => connection.close()));
    for (
      let left = way?.mayBeBalancer ? redialsMax : 1;
      way && left > 0 && idOf(from) !== server && performance.now() < untilMs;
      left -= 1
    )
      await redial(way);
    // The server that was left is now one of the others.
    if (this.#search !== undefined) this.#search = { ...this.#search, beganAtMs: -Infinity };
  }

  close(): void {
    for (const { connection } of this.#visits.splice(0)) hangUp(connection);
    this.#search = undefined;
  }

  #distinct(): readonly Visit[] {
    const open = this.#visits.filter(
      ({ connection }) => !connection.isClosed() && idOf(connection) !== idOf(this.#options.from),
    );
    return [...new Map(open.map((visit) => [idOf(visit.connection), visit])).values()];
  }

  #dial(): Promise<void> {
    const { addresses, clientOf } = this.#options;
    this.#visits = this.#visits.filter(({ connection }) => !connection.isClosed());
    const isHeld = ({ server, pin }: Candidate): boolean =>
      this.#visits.some(
        (each) =>
          each.server === server &&
          each.pin?.ip === pin?.ip &&
          (!each.mayBeBalancer || this.#visits.length >= visitsMax),
      );
    const open = async (candidate: Candidate) => (isHeld(candidate) ? null : this.#options.open(candidate));
    return searchServers({ ...this.#options, servers: addresses(), open, atOnce: true }, (trial) => {
      if (this.#search === undefined) return true;
      trial.keep();
      this.#visits.push({ ...trial, client: clientOf(trial.connection) });
      return false;
    });
  }
}
