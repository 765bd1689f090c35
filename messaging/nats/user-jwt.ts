/** Signs the JWTs of users for NATS's operator mode. The signing key's scope in the account decides what a user may do. */
import { encodeUser } from '@nats-io/jwt';
import { isIdentifier } from '../identifiers.js';
import { speakerTag } from './creds.js';
import { signerOf } from './nkeys.js';
import type { Speaker } from './permissions.js';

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
  { name, publicKey, speaker, expiresAt }: ScopedUser,
  { account, seed }: Signer,
): Promise<string> {
  if (!isIdentifier(name)) throw new RangeError(`not a subject token: ${JSON.stringify(name)}`);
  const exp = expiresAt === undefined ? undefined : Math.ceil(expiresAt / 1_000);
  const user = speaker === undefined ? {} : { tags: [speakerTag(speaker)] };
  return encodeUser(name, publicKey, account, user, { signer: signerOf(seed), scopedUser: true, exp });
}
