/** Signs the JWTs of users for NATS's operator mode. The signing key's scope in the account decides what a user may do. */
import { encodeUser } from '@nats-io/jwt';
import { isIdentifier } from '../identifiers.js';
import { signerOf } from './nkeys.js';

export interface ScopedUser {
  readonly name: string;
  readonly publicKey: string;
  /** Milliseconds since 1970; absent: never. */
  readonly expiresAt?: number;
}

export interface Signer {
  /** Public key of the account. */
  readonly account: string;
  /** Seed of one of its signing keys. */
  readonly seed: string;
}

/** @throws RangeError if the name is not one token. NATS puts it into subjects unchecked: a user `*` would act as everyone. */
export function signScopedUser({ name, publicKey, expiresAt }: ScopedUser, { account, seed }: Signer): Promise<string> {
  if (!isIdentifier(name)) throw new RangeError(`not a subject token: ${JSON.stringify(name)}`);
  const exp = expiresAt === undefined ? undefined : Math.ceil(expiresAt / 1_000);
  return encodeUser(name, publicKey, account, {}, { signer: signerOf(seed), scopedUser: true, exp });
}
