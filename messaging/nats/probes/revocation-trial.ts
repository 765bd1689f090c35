/**
 * Tests whether one NATS server enforces a revocation. The seed of the revoked key is often not available, so a
 * throwaway key is revoked in the same push, and is used for the test. A refusal counts only if the same server accepts
 * a second, valid key from the same signer.
 */
import type { ConnectionOptions } from '../connection.js';
import { tryLogin } from './login-trial.js';

/** The texts of two creds files. Neither key is allowed to do anything that a controller would act on. */
export interface TrialKeys {
  readonly revoked: string;
  readonly valid: string;
}

export interface RevocationTrial {
  /** `applied`: the server refuses the revoked key and accepts the valid one. `away`: no test was possible. */
  readonly state: 'applied' | 'outdated' | 'away';
  /** The name of the server that was tested; null unless it has accepted one of the keys. */
  readonly name: string | null;
}

type Options = Pick<ConnectionOptions, 'name' | 'tls' | 'connectTimeoutMs'>;

/**
 * Maximum number of logins with the valid key. Behind a load balancer, it can take several to reach the same server
 * again.
 */
const loginsMax = 16;

export async function tryRevocation(server: string, keys: TrialKeys, options: Options): Promise<RevocationTrial> {
  const { outcome, name } = await tryLogin(server, { ...options, creds: keys.revoked });
  if (outcome !== 'refused') return { state: outcome === 'accepted' ? 'outdated' : 'away', name };
  for (let logins = 0; logins < loginsMax; logins += 1) {
    const valid = await tryLogin(server, { ...options, creds: keys.valid });
    if (valid.outcome === 'away') break;
    if (valid.name === name)
      return valid.outcome === 'accepted' ? { state: 'applied', name } : { state: 'outdated', name: null };
  }
  return { state: 'away', name: null };
}
