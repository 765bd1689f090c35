/** The JWT of the account in which a cluster runs: its signing keys with their permissions, and the revoked keys. */
import { type Account, decode, encodeAccount, type SigningKey } from '@nats-io/jwt';
import { type Speaker, templateOf } from '../../../messaging/nats/permissions.js';

export interface AccountState {
  /** Seconds since 1970. Of two JWTs, the servers keep the later one. */
  readonly issuedAt: number;
  readonly signingKeys: readonly (SigningKey | string)[];
  /** For each revoked key, the time up to which its JWTs are invalid, in seconds since 1970. */
  readonly revocations: Readonly<Record<string, number>>;
}

/** Without limits, an account refuses every connection. */
export const unlimited = { conn: -1, leaf: -1, subs: -1, data: -1, payload: -1, imports: -1, exports: -1 } as const;

/** Clients only. As the link of a leaf node, a key would lend its permissions to everyone who can reach that leaf. */
export const clientConnections = ['STANDARD', 'WEBSOCKET'] as const;

/** It has no `resp` permission, with which a client could publish on any subject that it is given as a reply subject. */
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
  return encodeAccount(account.name, account.publicKey, claims, { signer: operatorSeed });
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

export function accountName(cluster: string): string {
  return `quorate-${cluster}`;
}
