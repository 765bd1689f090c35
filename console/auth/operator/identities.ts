/** Issues the creds of controllers, operators and routers. This requires no change on the NATS servers. */

import { existsSync } from 'node:fs';
import { readTextFile } from '../../../messaging/files/text-file.js';
import { readCreds } from '../../../messaging/nats/credentials/credential-files.js';
import { formatCreds } from '../../../messaging/nats/credentials/creds.js';
import { createKeyPair } from '../../../messaging/nats/credentials/nkeys.js';
import { speakerOf } from '../../../messaging/nats/credentials/permissions.js';
import { heldBy, isRevoked, isValidKey, nextOrder } from '../../../messaging/rules/registers/key-register.js';
import { signScopedUser } from '../../../messaging/rules/registers/user-jwt.js';
import { shellOperands } from '../../../messaging/util/shell-word.js';
import { QuorateError, validate } from '../../../messaging/wire/errors.js';
import type { KeyEntry } from '../../../messaging/wire/schemas/keys.js';
import {
  type Deployment,
  type Identity,
  known,
  nameSchemaOf,
  principalOf,
  trustOf,
  withIdentity,
} from '../folder/deployment.js';
import { FolderError, keyIsTaken, routerHasKey } from '../folder/folder-flags.js';
import { entriesOf, withEntries } from '../folder/key-entries.js';
import type { AuthStore } from '../folder/store.js';
import type { WantedScope } from '../key-manager.js';
import { fileNames } from '../static/nats-config.js';
import { readAccount } from './account.js';
import { requireDerivedRole } from './derived-roles.js';
import type { RecordedKey } from './register.js';
import { nextScope } from './router-scope.js';
import type { FileText } from './server-files.js';
import { signingSeed } from './signing-keys.js';

type Who = Pick<Identity, 'role' | 'name' | 'access' | 'deploy'> & { readonly scope?: WantedScope };

/** Signs the JWT of a key that is recorded. */
export function signIdentity(store: AuthStore, who: Who, publicKey: string): Promise<string> {
  const held = store.read();
  const order = heldBy(entriesOf(held), who).find((each) => each.publicKey === publicKey);
  const speaker = order?.scope === 'own' ? 'own-router' : speakerOf(principalOf(who));
  const signer = { account: trustOf(held).account, seed: signingSeed(store, speaker) };
  return signScopedUser({ name: who.name, publicKey, speaker, order }, signer);
}

/** Hands out a recorded key: writes its creds file or, for a key that was created elsewhere, its JWT. */
export async function writeKeyFile(
  store: AuthStore,
  who: Who,
  { publicKey, seed }: { readonly publicKey: string; readonly seed?: string },
): Promise<void> {
  const jwt = await signIdentity(store, who, publicKey);
  if (seed === undefined) store.write(store.jwtFile(who), `${jwt}\n`);
  else store.write(store.credsFile(who), formatCreds({ jwt, seed }));
}

/** Records the next key of an identity in the folder, unless `check` throws. */
export async function recordKey(
  store: AuthStore,
  { role, name, access, deploy, scope: wanted }: Pick<KeyEntry, Exclude<keyof Who, 'scope'>> & Pick<Who, 'scope'>,
  publicKey: string,
  now: number,
  check?: (held: Deployment) => void,
): Promise<RecordedKey> {
  const key = { role, name, access, ...(deploy && { deploy }), publicKey, kind: 'key', issuedAt: now } as const;
  await store.change(now, (held) => {
    check?.(held);
    const earlier = heldBy(entriesOf(held), key);
    const scope = role === 'router' ? nextScope(earlier, wanted) : undefined;
    if (scope !== undefined) requireDerivedRole('own-router', readAccount(trustOf(held).accountJwt).signingKeys);
    return withEntries(held, [{ ...key, ...(scope && { scope }), ...nextOrder(earlier) }]);
  });
  return key;
}

export function keyWasRevoked(): QuorateError {
  return new QuorateError('invalid-request', 'this key was revoked', { remedy: 'Create a new key.' });
}

/** @throws QuorateError `already-exists`, `invalid-request` */
export function recordIdentity(store: AuthStore, who: Who, publicKey: string, now: number): Promise<RecordedKey> {
  if (who.role !== 'registrar')
    validate(nameSchemaOf(who.role), who.name, 'invalid-request', `the name of the ${who.role}`);
  // Fail now if the key could not be signed, so that the name stays free.
  signingSeed(store, speakerOf(principalOf(who)));
  return recordKey(store, who, publicKey, now, (held) => {
    if (who.deploy) requireDerivedRole('deploy', readAccount(trustOf(held).accountJwt).signingKeys);
    const entries = entriesOf(held);
    const other = entries.find((each) => each.publicKey === publicKey);
    if (publicKey in readAccount(trustOf(held).accountJwt).revocations || (other !== undefined && isRevoked(other)))
      throw keyWasRevoked();
    if (other !== undefined) throw keyIsTaken(other);
    // This call throws if the name is taken.
    withIdentity(held, { role: who.role, name: who.name, publicKey, createdAt: now });
    if (heldBy(entries, who).some(isValidKey)) throw routerHasKey(who.name);
  });
}

/**
 * Adds an identity with a new key, without contacting the cluster, and returns the path of its creds file.
 * @throws QuorateError `already-exists`, `invalid-request`
 */
export async function addIdentity(store: AuthStore, who: Who, now: number): Promise<string> {
  const pair = createKeyPair();
  await recordIdentity(store, who, pair.publicKey, now);
  await writeKeyFile(store, who, pair);
  return store.credsFile(who);
}

/** The files that a controller needs. @throws QuorateError `not-found` if its seed is not in this folder. */
export function controllerFiles(store: AuthStore, id: string): readonly FileText[] {
  const credsFile = store.credsFile(known(store.read(), 'controller', id));
  if (!existsSync(credsFile))
    throw new FolderError(
      'not-found',
      `the seed of controller ${id} is only on its host`,
      ({ dirAndNats }) =>
        `Create a second key here: \`quorate auth rotate controller ${shellOperands(id, ` --keep-old${dirAndNats}`)}\`.`,
    );
  return [
    { name: 'controller.creds', text: readCreds(credsFile), secret: true },
    { name: 'router-signing.seed', text: `${signingSeed(store, 'router')}\n`, secret: true },
    { name: fileNames.authority, text: readTextFile(store.authorityFile), secret: false },
  ];
}
