/** Tells a key with the access `deploy` from a user whose list of denials merely omits the subjects of that access. */
import type { ConnectionOptions as NatsOptions } from 'nats';
import { multiplexerOf } from '../requests/multiplexer.js';
import { holderOfCreds } from './creds.js';

/** No controller knows this verb, so a list of allowed subjects denies it, and a list of denied subjects allows it. */
export const unlistedVerb = 'access.probe';

/**
 * `quorate auth` issues creds and seeds, never passwords or tokens, and always lists what they are allowed.
 * @param isDenied asks NATS whether the connection is denied a verb
 */
export async function mayBeDeployKey(
  connection: object,
  isDenied: (verb: string) => Promise<boolean>,
): Promise<boolean> {
  const options = multiplexerOf(connection)?.options;
  if (options === undefined) {
    // A program has opened the connection itself, so only the library has its options.
    const { pass, token } = (connection as { options?: NatsOptions }).options ?? {};
    return (pass ?? token) === undefined && isDenied(unlistedVerb);
  }
  const { creds, credsFile, nkeySeedFile } = options;
  const holder = holderOfCreds(credsFile);
  if (holder !== null) return holder.speaker === 'deploy';
  return (creds ?? credsFile ?? nkeySeedFile) !== undefined && isDenied(unlistedVerb);
}
