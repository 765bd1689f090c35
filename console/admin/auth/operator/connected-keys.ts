/** Finds keys that are recorded nowhere among the connections of the NATS servers. */
import * as z from 'zod';
import { parseJson } from '../../../../messaging/api-client.js';
import { userClaimsOf } from '../../../../messaging/nats/creds.js';
import { entryOfJwt } from '../../../../messaging/nats/user-jwt.js';
import type { KeyEntry } from '../../../../messaging/schemas/keys.js';
import type { Access } from '../access.js';
import { trustOf } from '../deployment.js';
import { entriesOf } from '../key-entries.js';
import { readAccount } from './account.js';
import { connectSystem, gather } from './system.js';

const pageMax = 256;
/** Selects the open connections, and the closed ones that a server remembers, which are the last 10,000. */
const openAndClosed = 2;
const pageSchema = z.object({
  data: z.object({ total: z.number(), connections: z.array(z.object({ jwt: z.string().default('') })).nullable() }),
});

/** Returns the keys that are neither revoked nor known to the folder, and whether every server listed its connections. */
export async function unknownKeys(
  access: Access,
): Promise<{ readonly entries: readonly KeyEntry[]; readonly isComplete: boolean }> {
  const connection = await connectSystem(access, access.servers).catch(() => null);
  if (connection === null) return { entries: [], isComplete: false };
  const held = access.store.read();
  const { account, revocations, signingKeys } = readAccount(trustOf(held).accountJwt);
  const jwts = new Set<string>();
  const request = { cluster: held.cluster, subject: `$SYS.REQ.ACCOUNT.${account}.CONNZ`, expected: held.hosts.length };
  for (let offset = 0, total = 1; offset < total; offset += pageMax) {
    const body = JSON.stringify({ auth: true, state: openAndClosed, offset, limit: pageMax });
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
  const known = new Set([...entriesOf(held).map(({ publicKey }) => publicKey), ...Object.keys(revocations)]);
  const scopes = signingKeys.filter((each) => typeof each !== 'string');
  const entries = [...jwts].flatMap((jwt) =>
    known.has(userClaimsOf(jwt)?.sub ?? '') ? [] : (entryOfJwt(jwt, scopes) ?? []),
  );
  return { entries, isComplete: request.expected === held.hosts.length };
}
