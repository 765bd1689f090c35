/**
 * Tests whether one NATS server enforces a revocation. The seed of a revoked key is often not at hand, so the same push revokes a
 * key that was made for the test. A refusal counts only if the server accepts a second key of the same signer.
 */
import { toQuorateError } from '../errors.js';
import { type ConnectionOptions, openConnection } from './connection.js';

/** The texts of two creds files. Neither key is allowed to do anything that a controller would act on. */
export interface TrialKeys {
  readonly revoked: string;
  readonly valid: string;
}

export interface RevocationTrial {
  /** `applied`: the server refuses the revoked key and accepts the other. `away`: no test was possible. */
  readonly state: 'applied' | 'outdated' | 'away';
  /** The server's own name; null unless it has accepted one of the keys. */
  readonly name: string | null;
}

type Options = Pick<ConnectionOptions, 'name' | 'tls' | 'connectTimeoutMs'>;

export async function tryRevocation(server: string, keys: TrialKeys, options: Options): Promise<RevocationTrial> {
  const withRevoked = await connectOnce(server, keys.revoked, options);
  if (withRevoked === 'away') return { state: 'away', name: null };
  if (withRevoked !== 'refused') return { state: 'outdated', name: withRevoked.name };
  const withValid = await connectOnce(server, keys.valid, options);
  if (withValid === 'away') return { state: 'away', name: null };
  return withValid === 'refused' ? { state: 'outdated', name: null } : { state: 'applied', name: withValid.name };
}

async function connectOnce(
  server: string,
  creds: string,
  options: Options,
): Promise<{ readonly name: string } | 'refused' | 'away'> {
  try {
    const connection = await openConnection({ ...options, servers: [server], creds });
    const name = connection.info?.server_name ?? server;
    await connection.close();
    return { name };
  } catch (error) {
    return toQuorateError(error).code === 'nats-refused' ? 'refused' : 'away';
  }
}
