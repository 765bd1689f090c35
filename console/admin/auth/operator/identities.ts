/** Issues the creds of controllers, operators and routers. This requires no change on the NATS servers. */

import { existsSync } from 'node:fs';
import { validate } from '../../../../messaging/errors.js';
import { readCreds } from '../../../../messaging/nats/credential-files.js';
import { formatCreds } from '../../../../messaging/nats/creds.js';
import { createKeyPair } from '../../../../messaging/nats/nkeys.js';
import { speakerOf } from '../../../../messaging/nats/permissions.js';
import { signScopedUser } from '../../../../messaging/nats/user-jwt.js';
import { shellOperands } from '../../../../messaging/util/shell-word.js';
import { readTextFile } from '../../../../messaging/util/text-file.js';
import {
  type Identity,
  inOperatorMode,
  known,
  type ManagedRole,
  nameSchemaOf,
  type OperatorDeployment,
  principalOf,
  withIdentity,
} from '../deployment.js';
import { FolderError } from '../folder-flags.js';
import { fileNames } from '../nats-config.js';
import type { AuthStore } from '../store.js';
import type { FileText } from './server-files.js';
import { signingSeed } from './signing-keys.js';

type Who = Pick<Identity, 'role' | 'name' | 'access'>;

export function signIdentity(
  store: AuthStore,
  { trust }: OperatorDeployment,
  who: Who,
  publicKey: string,
): Promise<string> {
  const speaker = speakerOf(principalOf(who));
  const signer = { account: trust.account, seed: signingSeed(store, speaker) };
  return signScopedUser({ name: who.name, publicKey, speaker }, signer);
}

/** Creates a key, replaces the identity's creds file, and returns the public key. */
export async function issueCreds(store: AuthStore, deployment: OperatorDeployment, who: Who): Promise<string> {
  const { publicKey, seed } = createKeyPair();
  const jwt = await signIdentity(store, deployment, who, publicKey);
  store.write(store.credsFile(who), formatCreds({ jwt, seed }));
  return publicKey;
}

/**
 * Adds an identity with a new key, and returns the path of its creds file.
 * @throws QuorateError `already-exists`, `invalid-request`
 */
export async function addIdentity(
  store: AuthStore,
  who: Who & { readonly role: ManagedRole },
  now: number,
): Promise<string> {
  validate(nameSchemaOf(who.role), who.name, 'invalid-request', `the name of the ${who.role}`);
  await store.change(now, async (held) => {
    const identity = { role: who.role, name: who.name, access: who.access, publicKey: '', createdAt: now };
    // This call throws if the name is taken, before the creds file of the existing identity is overwritten.
    withIdentity(held, identity);
    const publicKey = await issueCreds(store, inOperatorMode(held, 'a creds file'), who);
    return withIdentity(held, { ...identity, publicKey });
  });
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
