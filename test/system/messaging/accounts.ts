/** A NATS operator with one account, as `nsc` makes them, and creds files for its user. */
import { nkeys } from 'nats';

const unlimited = { subs: -1, data: -1, payload: -1 };

export interface Account {
  /** Configuration of a nats-server that knows the account. */
  readonly config: string;
  /** Content of a creds file. `expiresAt`: seconds since 1970. */
  creds(options?: { readonly expiresAt?: number; readonly limits?: Partial<typeof unlimited> }): string;
}

export function createAccount(given: Partial<typeof unlimited> & { readonly conn?: number } = {}): Account {
  const [operator, account, user] = [nkeys.createOperator(), nkeys.createAccount(), nkeys.createUser()];
  const limits = { ...unlimited, imports: -1, exports: -1, wildcards: true, conn: -1, leaf: -1, ...given };
  const seed = new TextDecoder().decode(user.getSeed());
  return {
    config: [
      `operator: ${jwt(operator, operator, { type: 'operator' })}`,
      'resolver: MEMORY',
      `resolver_preload: { ${account.getPublicKey()}: ${jwt(operator, account, { type: 'account', limits })} }`,
    ].join('\n'),
    creds(options = {}) {
      const userJwt = jwt(account, user, { type: 'user', ...unlimited, ...options.limits }, options.expiresAt);
      return `-----BEGIN NATS USER JWT-----\n${userJwt}\n------END NATS USER JWT------\n\n-----BEGIN USER NKEY SEED-----\n${seed}\n------END USER NKEY SEED------\n`;
    },
  };
}

/** A JWT as NATS signs them: ed25519 over header and claims. */
function jwt(issuer: nkeys.KeyPair, subject: nkeys.KeyPair, nats: object, exp?: number): string {
  const encoded = (value: unknown): string => Buffer.from(JSON.stringify(value)).toString('base64url');
  const iat = Math.floor(Date.now() / 1_000);
  const [iss, sub] = [issuer.getPublicKey(), subject.getPublicKey()];
  const claims = { jti: `${sub}-${iat}`, iat, exp, iss, name: 'test', sub, nats: { ...nats, version: 2 } };
  const signed = `${encoded({ typ: 'JWT', alg: 'ed25519-nkey' })}.${encoded(claims)}`;
  return `${signed}.${Buffer.from(issuer.sign(new TextEncoder().encode(signed))).toString('base64url')}`;
}
