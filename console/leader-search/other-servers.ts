/** Reads the statuses at a command's other configured addresses, over connections that stay open until `close`. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { ApiClient } from '../../messaging/clients/api/client.js';
import type { NatsConnection } from '../../messaging/nats/connection.js';
import type { ServerAnswer } from './leader-choice.js';
import { collectStatuses } from './statuses.js';

interface Visitor {
  readonly connection: NatsConnection;
  readonly client: ApiClient;
}

interface Visit {
  readonly opening: Promise<Visitor | null>;
  readonly beganAtMs: number;
  hasFailed?: boolean;
}

const dialAgainMs = 10_000;

export class OtherServers {
  readonly #open: (server: string) => Promise<Visitor>;
  readonly #visits = new Map<string, Visit>();

  constructor(open: (server: string) => Promise<Visitor>) {
    this.#open = open;
  }

  /** Never rejects. A server that has not accepted the connection after `connectMs` is asked in a later call. */
  read(servers: readonly string[], connectMs: number): Promise<readonly ServerAnswer[]> {
    return Promise.all(
      servers.map(async (server) => {
        const { opening, beganAtMs } = this.#visit(server);
        const leftMs = Math.max(1, beganAtMs + connectMs - performance.now());
        const visitor = await Promise.race([opening, sleep(leftMs, null, { ref: false })]);
        return { server, statuses: visitor === null ? [] : await collectStatuses(visitor.client).catch(() => []) };
      }),
    );
  }

  close(): void {
    for (const { opening } of this.#visits.values())
      opening.then((visitor) => visitor?.connection.close()).catch(() => {});
    this.#visits.clear();
  }

  #visit(server: string): Visit {
    const held = this.#visits.get(server);
    const beganAtMs = performance.now();
    if (held !== undefined && !(held.hasFailed && beganAtMs - held.beganAtMs >= dialAgainMs)) return held;
    const visit: Visit = { opening: this.#open(server).catch(() => null), beganAtMs };
    void visit.opening.then(async (visitor) => {
      await visitor?.connection.closed();
      visit.hasFailed = true;
    });
    this.#visits.set(server, visit);
    return visit;
  }
}
