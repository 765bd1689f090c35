/** Reads and writes the account's JWT in the resolvers of the NATS servers. */

import { randomUUID } from 'node:crypto';
import * as z from 'zod';
import { parseJson } from '../../../messaging/clients/api/client.js';
import type { Msg, NatsConnection } from '../../../messaging/nats/connection.js';
import { isJwtSignedBy } from '../../../messaging/nats/credentials/nkeys.js';
import { pollUntil } from '../../../messaging/util/poll.js';
import type { Access } from '../access.js';
import type { Applied } from '../effect.js';
import { type Trust, trustOf } from '../folder/deployment.js';
import { type AccountState, readAccount } from './account.js';
import { connectSystem, gather, pushInbox, updateSubject } from './system.js';

export interface Lookup {
  /** Names of the servers that were read. */
  readonly servers: readonly string[];
  /** The account on each of these servers, unless the server has lost it. */
  readonly accounts: readonly AccountState[];
  /** The earliest of their clocks, in milliseconds since 1970. */
  readonly time: number;
  /** Whether every server that accepted a connection was read. */
  readonly isComplete: boolean;
}

const confirmationPoll = { timeoutMs: 3_000, everyMs: 5 };
const listSchema = z.object({
  server: z.object({ name: z.string(), time: z.coerce.date() }),
  data: z.array(z.string()).nullish(),
});
const updatedSchema = z.object({ server: z.object({ name: z.string() }), data: z.object({ code: z.literal(200) }) });
/** A leaf node can answer too, so its text must not control the terminal. */
const printable = z.string().transform((text) => text.replace(/\p{C}/gu, ' ').slice(0, 400));
const failedSchema = z.object({ server: z.object({ name: printable }), error: z.object({ description: printable }) });

export class Resolvers {
  /** A connection to each address that could be reached, so that a server without routes also receives a push. */
  readonly connections: ReadonlyMap<string, NatsConnection>;
  /** The server at each address, when it was reached. A connection forgets that name when it is lost. */
  readonly #names: ReadonlyMap<string, string | undefined>;
  readonly #access: Access;
  readonly #trust: Trust;
  readonly #issuer: string;
  readonly #seen = new Map<string, AccountState>();
  /** One connection for each group of servers that have routes to each other. */
  #groups: readonly NatsConnection[] = [];
  /** The servers and leaf nodes that have confirmed the last JWT that was sent. */
  #confirmed: ReadonlySet<string> = new Set();
  /** The reason of each server that has answered that JWT with an error. */
  #failed: ReadonlyMap<string, string> = new Map();
  #servers: readonly string[] = [];

  constructor(access: Access, connections: ReadonlyMap<string, NatsConnection>) {
    this.connections = connections;
    this.#names = new Map([...connections].map(([address, { info }]) => [address, info?.server_name]));
    this.#access = access;
    this.#trust = trustOf(access.deployment);
    this.#issuer = readAccount(this.#trust.accountJwt).issuer;
    // A JWT that is pushed between a lookup and this process's push is overwritten, so no later lookup would find it.
    for (const connection of connections.values())
      connection.subscribe(updateSubject, {
        callback: (error, message) => void (error === null && this.#read(message)),
      });
  }

  serverAt(address: string): string | undefined {
    return this.connections.get(address)?.info?.server_name ?? this.#names.get(address);
  }

  /** Every version of the account that was looked up, or that any process has pushed since the connections were opened. */
  seen(): readonly AccountState[] {
    return [...this.#seen.values()];
  }

  /** The result is unknown if no server could be read. */
  async lookUp(): Promise<Lookup | 'unknown'> {
    const groups = new Map<NatsConnection, Omit<Lookup, 'isComplete'>>();
    const servers = new Set<string>();
    const isRead = (address: string): boolean => servers.has(this.serverAt(address) ?? '');
    for (const [address, connection] of this.connections) {
      if (isRead(address)) continue;
      const found = await this.#lookUpThrough(connection);
      if (found === 'unknown') continue;
      groups.set(connection, found);
      for (const name of found.servers) servers.add(name);
    }
    this.#groups = [...groups.keys()];
    this.#servers = [...servers];
    if (groups.size === 0) return 'unknown';
    return {
      servers: this.#servers,
      accounts: [...groups.values()].flatMap(({ accounts }) => accounts),
      time: Math.min(...[...groups.values()].map(({ time }) => time)),
      isComplete: [...this.connections.keys()].every(isRead),
    };
  }

  /** Sends the JWT to the servers of the last lookup and to their leaf nodes, and waits for these servers. */
  async send(jwt: string): Promise<void> {
    const confirmed = new Set<string>();
    const failed = new Map<string, string>();
    this.#confirmed = confirmed;
    this.#failed = failed;
    const reply = `${pushInbox(this.#access.deployment.cluster)}.${randomUUID()}`;
    for (const connection of this.#groups.filter((each) => !each.isClosed())) {
      connection.subscribe(reply, {
        callback: (error, answer) => {
          if (error !== null) return;
          const body = parseJson(answer);
          const failure = failedSchema.safeParse(body).data;
          if (failure === undefined) confirmed.add(updatedSchema.safeParse(body).data?.server.name ?? '');
          else failed.set(failure.server.name, failure.error.description);
        },
      });
      connection.publish(updateSubject, jwt, { reply });
    }
    await pollUntil(() => this.#servers.every((name) => confirmed.has(name) || failed.has(name)), confirmationPoll);
  }

  storeErrors(): NonNullable<Applied['storeErrors']> {
    return [...this.#failed].map(([server, reason]) => ({ server, reason }));
  }

  async untilConfirmedBy(names: readonly string[]): Promise<boolean> {
    return (await pollUntil(() => names.every((name) => this.#confirmed.has(name)), confirmationPoll)) === true;
  }

  /** The answers to a lookup do not name their servers, so it first asks which servers have the account. */
  async #lookUpThrough(connection: NatsConnection): Promise<Omit<Lookup, 'isComplete'> | 'unknown'> {
    const { account } = this.#trust;
    const { cluster, hosts } = this.#access.deployment;
    const lists = await gather(
      connection,
      { cluster, subject: '$SYS.REQ.CLAIMS.LIST', expected: hosts.length },
      (answer) => listSchema.safeParse(parseJson(answer)).data,
    );
    const holders = lists.filter(({ data }) => data?.includes(account)).length;
    const request = {
      cluster,
      subject: `$SYS.REQ.ACCOUNT.${account}.CLAIMS.LOOKUP`,
      expected: holders,
      isRequired: true,
    };
    const jwts =
      holders === 0 ? [] : await gather(connection, request, (answer) => (answer.data.length > 0 ? answer : undefined));
    if (lists.length === 0 || jwts.length < holders) return 'unknown';
    return {
      servers: lists.map(({ server }) => server.name),
      accounts: jwts.flatMap((answer) => this.#read(answer) ?? []),
      time: Math.min(...lists.map(({ server }) => server.time.getTime())),
    };
  }

  /** Servers also store a JWT of another signer, which they never use. */
  #read(message: Msg): AccountState | undefined {
    const jwt = message.string();
    if (!this.#seen.has(jwt) && isJwtSignedBy(this.#issuer, jwt)) {
      const found = readAccount(jwt);
      if (found.account === this.#trust.account) this.#seen.set(jwt, found);
    }
    return this.#seen.get(jwt);
  }
}

export async function withResolvers<T>(access: Access, work: (resolvers: Resolvers) => Promise<T>): Promise<T> {
  const connect = async (server: string) => [server, await connectSystem(access, [server])] as const;
  const attempts = await Promise.allSettled([...new Set(access.servers)].map(connect));
  const connections = new Map(attempts.flatMap((each) => (each.status === 'fulfilled' ? [each.value] : [])));
  try {
    return await work(new Resolvers(access, connections));
  } finally {
    await Promise.all([...connections.values()].map((each) => each.close()));
  }
}
