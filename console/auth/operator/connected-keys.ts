/** Reads from the NATS servers which keys their clients and leaf nodes use. */
import * as z from 'zod';
import { parseJson } from '../../../messaging/clients/api/client.js';
import { userClaimsOf } from '../../../messaging/nats/credentials/creds.js';
import { entryOfJwt } from '../../../messaging/rules/registers/user-jwt.js';
import type { KeyEntry } from '../../../messaging/wire/schemas/keys.js';
import type { Access } from '../access.js';
import { trustOf } from '../folder/deployment.js';
import { entriesOf } from '../folder/key-entries.js';
import { readAccount } from './account.js';
import { connectSystem, gather } from './system.js';

const pageMax = 256;
/** NATS's filters for connections. A server remembers the last 10,000 closed ones. */
const states = { open: 0, openAndClosed: 2 } as const;
const pageSchema = z.object({
  data: z.object({ total: z.number(), connections: z.array(z.object({ jwt: z.string().default('') })).nullable() }),
});

async function listJwts(
  access: Access,
  state: number,
): Promise<{ readonly jwts: readonly string[]; readonly isComplete: boolean }> {
  const connection = await connectSystem(access, access.servers).catch(() => null);
  if (connection === null) return { jwts: [], isComplete: false };
  const held = access.store.read();
  const { account } = trustOf(held);
  const jwts = new Set<string>();
  const request = { cluster: held.cluster, subject: `$SYS.REQ.ACCOUNT.${account}.CONNZ`, expected: held.hosts.length };
  for (let offset = 0, total = 1; offset < total; offset += pageMax) {
    const body = JSON.stringify({ auth: true, state, offset, limit: pageMax });
    const pages = await gather(
      connection,
      { ...request, body },
      (answer) => pageSchema.safeParse(parseJson(answer)).data?.data,
    );
    request.expected = Math.min(request.expected, pages.length);
    total = Math.max(0, ...pages.map((page) => page.total));
    for (const { jwt } of pages.flatMap((page) => page.connections ?? [])) jwts.add(jwt);
  }
  await connection.close();
  return { jwts: [...jwts], isComplete: request.expected === held.hosts.length };
}

/** A user is `absent` only if every server has listed its connections. */
export type Presence = 'connected' | 'absent' | 'unknown';

/** Lists the open connections once, and returns a function that looks up a user by its public key or its name. */
export async function connectedUsers(access: Access): Promise<(keyOrName: string) => Presence> {
  const { jwts, isComplete } = await listJwts(access, states.open);
  const users = jwts.flatMap((jwt) => userClaimsOf(jwt) ?? []);
  const seen = new Set(users.flatMap(({ sub, name }) => [sub, name]));
  return (keyOrName) => (seen.has(keyOrName) ? 'connected' : isComplete ? 'absent' : 'unknown');
}

/** Returns the keys that are neither revoked nor known to the folder, all JWTs seen, and whether every server listed its connections. */
export async function unknownKeys(
  access: Access,
): Promise<{ readonly entries: readonly KeyEntry[]; readonly jwts: readonly string[]; readonly isComplete: boolean }> {
  const { jwts, isComplete } = await listJwts(access, states.openAndClosed);
  const held = access.store.read();
  const { revocations, signingKeys } = readAccount(trustOf(held).accountJwt);
  const known = new Set([...entriesOf(held).map(({ publicKey }) => publicKey), ...Object.keys(revocations)]);
  const scopes = signingKeys.filter((each) => typeof each !== 'string');
  const entries = jwts.flatMap((jwt) =>
    known.has(userClaimsOf(jwt)?.sub ?? '') ? [] : (entryOfJwt(jwt, scopes) ?? []),
  );
  return { entries, jwts, isComplete };
}
