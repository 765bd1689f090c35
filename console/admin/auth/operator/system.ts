/** Requests to the NATS servers themselves, in the system account. */
import * as z from 'zod';
import { parseJson } from '../../../../messaging/api-client.js';
import type { Msg, NatsConnection } from '../../../../messaging/nats/connection.js';
import { userClaimsOf } from '../../../../messaging/nats/creds.js';
import { subjectsOf } from '../../../../messaging/subjects.js';
import { type Access, connectWith, registrar } from '../access.js';
import { inOperatorMode, type Trust } from '../deployment.js';
import { systemUser } from './create.js';

export const updateSubject = '$SYS.REQ.CLAIMS.UPDATE';

const answersMaxMs = 1_000;
/** The servers of one cluster are expected to answer within this time of each other. */
const answersApartMs = 50;
const confirmationsMaxMs = 3_000;

export function leafServerName(leaf: string): string {
  return `leaf-${leaf}`;
}

/** The prefix of the subjects on which servers answer. */
export function pushInbox(cluster: string): string {
  return subjectsOf(cluster).inbox(registrar.role, registrar.name);
}

export function connectSystem(access: Access, servers: readonly string[]): Promise<NatsConnection> {
  const credsFile = access.store.credsFile(systemUser);
  return connectWith(access, { servers, credsFile, inbox: pushInbox(access.deployment.cluster) });
}

async function gather(connection: NatsConnection, subject: string, body: string): Promise<readonly Msg[]> {
  const all: Msg[] = [];
  try {
    const options = { strategy: 'stall', stall: answersApartMs, maxWait: answersMaxMs } as const;
    for await (const message of await connection.requestMany(subject, body, options)) all.push(message);
  } catch {
    // Ignore the error, because the servers are tested afterwards.
  }
  return all;
}

/** The JWTs of the account that the servers have stored. */
export async function lookUp(connection: NatsConnection, { account }: Trust): Promise<readonly string[]> {
  const answers = await gather(connection, `$SYS.REQ.ACCOUNT.${account}.CLAIMS.LOOKUP`, '');
  return [...new Set(answers.map((message) => message.string()))];
}

const loadedSchema = z.object({
  server: z.object({ name: z.string() }),
  data: z.object({ jwt: z.string() }).nullish(),
});

/**
 * The JWT of the account that each server is using, by server name. It is null for a server that has not had a client
 * of the account yet.
 */
export async function jwtsInUse(
  connection: NatsConnection,
  { account }: Trust,
): Promise<ReadonlyMap<string, string | null>> {
  const answers = await gather(connection, `$SYS.REQ.ACCOUNT.${account}.INFO`, '');
  const loaded = answers.flatMap((answer) => loadedSchema.safeParse(parseJson(answer)).data ?? []);
  return new Map(loaded.map(({ server, data }) => [server.name, data?.jwt ?? null]));
}

const updatedSchema = z.object({ server: z.object({ name: z.string() }), data: z.object({ code: z.literal(200) }) });

/** Sends the JWT to all servers and leaf nodes. Returns those of the named servers that have confirmed it. */
export async function send(
  connection: NatsConnection,
  jwt: string,
  names: readonly string[],
): Promise<readonly string[]> {
  const missing = new Set(names);
  try {
    for await (const answer of await connection.requestMany(updateSubject, jwt, { maxWait: confirmationsMaxMs })) {
      missing.delete(updatedSchema.safeParse(parseJson(answer)).data?.server.name ?? '');
      if (missing.size === 0) break;
    }
  } catch {
    // Ignore the error, because a server that lacks the JWT is sent it again during its test.
  }
  return names.filter((name) => !missing.has(name));
}

const connectionsPageMax = 256;
const connectionsSchema = z.object({
  data: z.object({
    total: z.number(),
    connections: z.array(z.object({ jwt: z.string().default('') })).nullable(),
  }),
});

/** The public keys of the clients that are connected under this name, on the servers that answer. */
export async function connectedKeys(access: Access, name: string): Promise<readonly string[]> {
  const { account } = inOperatorMode(access.deployment, 'a list of connections').trust;
  const connection = await connectSystem(access, access.servers).catch(() => null);
  if (connection === null) return [];
  const keys = new Set<string>();
  try {
    for (let offset = 0, total = 1; offset < total; offset += connectionsPageMax) {
      const body = JSON.stringify({ auth: true, offset, limit: connectionsPageMax });
      const answers = await gather(connection, `$SYS.REQ.ACCOUNT.${account}.CONNZ`, body);
      const pages = answers.flatMap((answer) => connectionsSchema.safeParse(parseJson(answer)).data?.data ?? []);
      total = Math.max(0, ...pages.map((page) => page.total));
      // Read the name from the JWT instead of `name_tag`, which newer servers set to the name of the account.
      for (const user of pages.flatMap((page) => page.connections ?? []).map(({ jwt }) => userClaimsOf(jwt)))
        if (user?.name === name) keys.add(user.sub);
    }
  } finally {
    await connection.close();
  }
  return [...keys];
}
