/** The JWT of the account in which a cluster runs: its signing keys with their permissions, and the revoked keys. */

import { isDeepStrictEqual } from 'node:util';
import type { Account, ClaimsData, SigningKey } from '@nats-io/jwt';
import { publicKeyOf, signJwt } from '../../../messaging/nats/credentials/nkeys.js';
import { type Speaker, templateOf } from '../../../messaging/nats/credentials/permissions.js';
import { mergeRevocations, type Revocations } from './revocations.js';
import { speakers } from './signing-keys.js';

export interface AccountState {
  /** Seconds since 1970. Given two JWTs of an account, the servers keep the one that was issued later. */
  readonly issuedAt: number;
  readonly signingKeys: readonly (SigningKey | string)[];
  readonly revocations: Revocations;
}

/** These limits must be set explicitly, because an account without limits rejects every connection. */
export const unlimited = { conn: -1, leaf: -1, subs: -1, data: -1, payload: -1, imports: -1, exports: -1 } as const;

/**
 * The connection types of ordinary clients. Leaf connections are excluded, because the link of a leaf node gives its
 * key's permissions to every client that can reach that leaf.
 */
export const clientConnections = ['STANDARD', 'WEBSOCKET'] as const;

/**
 * A signing key that is scoped to the permissions of one role. The scope has no `resp` permission, because that would
 * let a client publish on any subject that it receives as a reply subject.
 */
export function scopeOf(cluster: string, speaker: Speaker, key: string): SigningKey {
  const { publish, subscribe } = templateOf(cluster, speaker);
  const template = {
    pub: { allow: [...publish] },
    sub: { allow: [...subscribe] },
    subs: -1,
    data: -1,
    payload: -1,
    allowed_connection_types: [...clientConnections],
  };
  return { kind: 'user_scope', key, role: speaker, template };
}

/** The issue time of a JWT in the files for a server. It never replaces a JWT that was pushed. */
export const beforeAnyPush = 1;

export function signAccount(
  account: { readonly name: string; readonly publicKey: string },
  { signingKeys, revocations, issuedAt }: AccountState,
  operatorSeed: string,
): string {
  const limits = { ...unlimited, wildcards: true, disallow_bearer: true };
  const nats = { limits, signing_keys: signingKeys, revocations, type: 'account', version: 2 };
  const claims = { name: account.name, sub: account.publicKey, iss: publicKeyOf(operatorSeed), iat: issuedAt, nats };
  return signJwt(operatorSeed, claims);
}

/** Does not verify the signature. @throws Error if the JWT is damaged */
export function readAccount(jwt: string): AccountState & { readonly issuer: string; readonly account: string } {
  const payload = Buffer.from(jwt.split('.')[1] ?? '', 'base64url').toString('utf8');
  const { iat, iss, sub, nats }: ClaimsData<Account> = JSON.parse(payload);
  return {
    issuedAt: iat,
    issuer: iss,
    account: sub,
    signingKeys: nats.signing_keys ?? [],
    revocations: nats.revocations ?? {},
  };
}

/** The union of several versions of an account. A signing key has the permissions that the newest version gives it. */
export function mergeAccounts(accounts: readonly AccountState[]): AccountState {
  const oldestFirst = accounts.toSorted((a, b) => a.issuedAt - b.issuedAt);
  const keys = oldestFirst.flatMap(({ signingKeys }) => signingKeys);
  return {
    issuedAt: oldestFirst.at(-1)?.issuedAt ?? beforeAnyPush,
    signingKeys: [...new Map(keys.map((each) => [typeof each === 'string' ? each : each.key, each])).values()],
    revocations: mergeRevocations(accounts.map(({ revocations }) => revocations)),
  };
}

export function includesAll(held: AccountState, { signingKeys, revocations }: AccountState): boolean {
  return (
    signingKeys.every((key) => held.signingKeys.some((each) => isDeepStrictEqual(each, key))) &&
    Object.entries(revocations).every(([key, until]) => (held.revocations[key] ?? -1) >= until)
  );
}

/** Returns the same signing keys, with the permissions that this software version defines for their roles. */
export function withPresentScopes(cluster: string, keys: AccountState['signingKeys']): AccountState['signingKeys'] {
  return keys.map((each) => {
    const speaker = typeof each === 'string' ? undefined : speakers.find((name) => name === each.role);
    return typeof each === 'string' || speaker === undefined ? each : scopeOf(cluster, speaker, each.key);
  });
}

export function accountName(cluster: string): string {
  return `quorate-${cluster}`;
}
