/**
 * Lets a controller test whether a server has all revocations, without access to NATS's system account.
 *
 * NATS revokes the JWTs of a key up to a given issue time. Each push revokes one key, the witness, up to a "time" that
 * counts the revoked keys: the revocation level. A server that accepts the witness with the issue time N therefore has
 * a level below N. The witness is derived from the routers' signing key, which the controllers already hold.
 */

import { formatCreds } from '../../nats/credentials/creds.js';
import { deriveUserKey, type KeyPair, publicKeyOf, signJwt } from '../../nats/credentials/nkeys.js';
import type { KeyEntry } from '../../wire/schemas/keys.js';
import { isRevoked } from './key-register.js';

/** `entryOfJwt` ignores this name, because it is not an identifier, and so no router can have it. */
const witnessName = 'revocation~witness';

export const witnessOf = (routerSigningSeed: string): KeyPair => deriveUserKey(routerSigningSeed, 'quorate witness');

/** Creds that a server refuses if it has at least this level. */
export function witnessCreds(routerSigningSeed: string, account: string, level: number): string {
  const { publicKey, seed } = witnessOf(routerSigningSeed);
  const nats = { issuer_account: account, type: 'user', version: 2 };
  const claims = { name: witnessName, sub: publicKey, iss: publicKeyOf(routerSigningSeed), iat: level, nats };
  return formatCreds({ jwt: signJwt(routerSigningSeed, claims), seed });
}

/** The lowest level of a push that has all revocations of these entries. */
export function levelOfEntries(entries: readonly KeyEntry[]): number {
  const lasting = entries.filter(({ kind, expiresAt }) => kind === 'key' && expiresAt === undefined);
  return [...Map.groupBy(lasting, ({ publicKey }) => publicKey).values()].filter((same) => same.every(isRevoked))
    .length;
}
