/** Signs the JWTs of users for NATS's operator mode. The signing key's scope in the account decides what a user may do. */
import { encodeUser } from '@nats-io/jwt';
import { speakerTag, userClaimsOf } from '../../nats/credentials/creds.js';
import { isJwtSignedBy, signerOf } from '../../nats/credentials/nkeys.js';
import type { Speaker } from '../../nats/credentials/permissions.js';
import { isIdentifier } from '../../wire/identifiers.js';
import { type KeyEntry, keyEntrySchema } from '../../wire/schemas/keys.js';
import { firstOrder, type KeyOrder } from './key-register.js';

export interface ScopedUser {
  readonly name: string;
  readonly publicKey: string;
  /**
   * The user's role. It is stored as a tag, from which the command line recognises the role of a creds file. It grants
   * no permissions.
   */
  readonly speaker?: Speaker;
  /** Milliseconds since 1970. If absent, the JWT never expires. */
  readonly expiresAt?: number;
  /** Stored as a tag, so that the key's entry can be rebuilt from the JWT if the register has lost it. */
  readonly order?: KeyOrder;
}

export interface Signer {
  /** Public key of the account. */
  readonly account: string;
  /** Seed of one of its signing keys. */
  readonly seed: string;
}

/**
 * Signs a user's JWT. The name is validated here, because NATS inserts it into subjects unchecked, so a user called `*`
 * could act as anyone.
 * @throws RangeError if the name is not a single subject token
 */
export function signScopedUser(
  { name, publicKey, speaker, expiresAt, order }: ScopedUser,
  { account, seed }: Signer,
): Promise<string> {
  if (!isIdentifier(name)) throw new RangeError(`not a subject token: ${JSON.stringify(name)}`);
  const exp = expiresAt === undefined ? undefined : Math.ceil(expiresAt / 1_000);
  const orderTags = order === undefined ? [] : [`quorate-order:${order.generation}.${order.serial}`];
  const user = speaker === undefined ? {} : { tags: [speakerTag(speaker), ...orderTags] };
  return encodeUser(name, publicKey, account, user, { signer: signerOf(seed), scopedUser: true, exp });
}

const holdersBySpeaker: Readonly<Record<string, Partial<KeyEntry>>> = {
  controller: { role: 'controller' },
  router: { role: 'router', enrolled: true },
  'own-router': { role: 'router', enrolled: true, scope: 'own' },
  admin: { role: 'operator', access: 'admin' },
  deploy: { role: 'operator', access: 'read-only', deploy: true },
  'read-only': { role: 'operator', access: 'read-only' },
} satisfies Partial<Record<Speaker, Partial<KeyEntry>>>;

/** Rebuilds the entry of a key from its JWT. Returns undefined unless one of these signing keys has signed the JWT. */
export function entryOfJwt(
  jwt: string,
  signers: readonly { readonly key: string; readonly role: string }[],
): KeyEntry | undefined {
  const claims = userClaimsOf(jwt);
  const signer = signers.find(({ key }) => key === claims?.iss);
  if (claims === null || signer === undefined || !isJwtSignedBy(signer.key, jwt)) return undefined;
  const { name, sub, iat, nats } = claims;
  const tag = /quorate-order:(\d+)\.(\d+)/.exec(nats.tags?.join() ?? '');
  const order = tag === null ? firstOrder : { generation: Number(tag[1]), serial: Number(tag[2]) };
  const key = { kind: 'key', name, publicKey: sub, account: nats.issuer_account, issuedAt: iat * 1_000 };
  return keyEntrySchema.safeParse({ ...holdersBySpeaker[signer.role], ...key, ...order }).data;
}
