/** The JWT of the account in which a cluster runs: its signing keys with their permissions, and the revoked keys. */
import { type Account, decode, encodeAccount, type SigningKey } from '@nats-io/jwt';
import { signerOf } from '../../../../messaging/nats/nkeys.js';
import { type Speaker, templateOf } from '../../../../messaging/nats/permissions.js';
import { speakers } from './signing-keys.js';

export interface AccountState {
  /** Seconds since 1970. Given two JWTs of an account, the servers keep the one that was issued later. */
  readonly issuedAt: number;
  readonly signingKeys: readonly (SigningKey | string)[];
  /** For each revoked key, the time up to which its JWTs are invalid, in seconds since 1970. */
  readonly revocations: Readonly<Record<string, number>>;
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

export function signAccount(
  account: { readonly name: string; readonly publicKey: string },
  { signingKeys, revocations }: Omit<AccountState, 'issuedAt'>,
  operatorSeed: string,
): Promise<string> {
  const claims = {
    limits: { ...unlimited, wildcards: true, disallow_bearer: true },
    signing_keys: [...signingKeys],
    revocations: { ...revocations },
  };
  return encodeAccount(account.name, account.publicKey, claims, { signer: signerOf(operatorSeed) });
}

/** @throws Error if the JWT is damaged, or its signature is wrong. */
export function readAccount(jwt: string): AccountState & { readonly issuer: string; readonly account: string } {
  const { iat, iss, sub, nats } = decode<Account>(jwt);
  return {
    issuedAt: iat,
    issuer: iss,
    account: sub,
    signingKeys: nats.signing_keys ?? [],
    revocations: nats.revocations ?? {},
  };
}

/**
 * A revocation invalidates only the JWTs that were issued before its time. This time is in the year 9999, so it revokes
 * the key permanently.
 */
const forever = 253_402_300_799;
/**
 * The revocation time that marks a probe key, with which a push is tested. The probe's seed is discarded after the
 * test, so the next push drops this revocation.
 */
const probeMark = forever - 1;

/** With more revocations than this, the account's JWT no longer fits into a message of 1 MB. */
export const revocationsMax = 10_000;

/**
 * Merges the revocations of all these JWTs and adds `keys`, so that a push never undoes a revocation by another push.
 */
export function mergeRevocations(
  accounts: readonly Pick<AccountState, 'revocations'>[],
  keys: readonly string[],
  probe?: string,
): AccountState['revocations'] {
  const merged = new Map<string, number>();
  for (const { revocations } of accounts)
    for (const [key, until] of Object.entries(revocations))
      if (until !== probeMark) merged.set(key, Math.max(until, merged.get(key) ?? 0));
  for (const key of keys) merged.set(key, forever);
  if (probe !== undefined) merged.set(probe, probeMark);
  return Object.fromEntries(merged);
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
