/**
 * Controllers and commands before 0.10.0 drop the field `deploy` from the entries that they store, which leaves `read-only`.
 * NATS grants the access by the signer of the key's JWT, so the JWT restores the field.
 */
import { readTextFile } from '../../../messaging/files/text-file.js';
import { userClaimsOf } from '../../../messaging/nats/credentials/creds.js';
import { publicKeyOf } from '../../../messaging/nats/credentials/nkeys.js';
import { accessIn } from '../../../messaging/rules/registers/key-register.js';
import { tryOr } from '../../../messaging/util/try-or.js';
import type { KeyEntry } from '../../../messaging/wire/schemas/keys.js';
import { entriesOf } from '../key-entries.js';
import type { AuthStore } from '../store.js';
import { signingSeed } from './signing-keys.js';

/** The entries that have lost the field, corrected. @param jwts further JWTs, besides those in the folder */
export function restoredDeployKeys(store: AuthStore, jwts: readonly string[] = []): readonly KeyEntry[] {
  const readOnly = entriesOf(store.read()).filter((entry) => accessIn(entry) === 'read-only');
  const signer = tryOr(() => publicKeyOf(signingSeed(store, 'deploy')), null);
  const inFolder = readOnly
    .flatMap(({ name }) => [store.credsFile({ role: 'operator', name }), store.jwtFile({ role: 'operator', name })])
    .map((file) => tryOr(() => readTextFile(file), ''));
  const signed = new Set(
    [...inFolder, ...jwts].map(userClaimsOf).flatMap((claims) => (claims?.iss === signer ? claims.sub : [])),
  );
  return readOnly.filter(({ publicKey }) => signed.has(publicKey)).map((entry) => ({ ...entry, deploy: true }));
}
