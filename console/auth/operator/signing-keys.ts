/** The signing keys in the folder `signing/`. Each key can create users of its own role only. */
import { join } from 'node:path';
import { readTextFile } from '../../../messaging/files/text-file.js';
import { createKeyPair, deriveSeed, publicKeyOf } from '../../../messaging/nats/credentials/nkeys.js';
import { ownScopeSigningSeed } from '../../../messaging/nats/credentials/own-scope.js';
import type { Speaker } from '../../../messaging/nats/credentials/permissions.js';
import { witnessOf } from '../../../messaging/rules/registers/revocation-level.js';
import { QuorateError } from '../../../messaging/wire/errors.js';

/** The part of `AuthStore` that is needed here. The store itself reads signing keys when it opens an old folder. */
export interface KeyFolder {
  readonly directory: string;
  write(path: string, text: string): void;
}

/** The roles whose signing keys are stored. Those of `own-router` and `deploy` are derived. */
export const speakers = [
  'controller',
  'router',
  'admin',
  'read-only',
  'registrar',
  'enrolment',
] as const satisfies readonly Speaker[];

/** `operator` signs accounts, `system` the users of the system account, and `leaf` the links of leaf nodes. */
export type SigningKeyName = Speaker | 'operator' | 'system' | 'leaf';

export function signingKeyFile(store: KeyFolder, name: SigningKeyName): string {
  return join(store.directory, 'signing', `${name}.seed`);
}

/** Creates and stores a signing key, and returns its public key. */
export function createSigningKey(store: KeyFolder, name: SigningKeyName): string {
  const { seed, publicKey } = createKeyPair(name === 'operator' ? 'operator' : 'account');
  store.write(signingKeyFile(store, name), `${seed}\n`);
  return publicKey;
}

/** @throws QuorateError `invalid-config` */
export function signingSeed(store: KeyFolder, name: SigningKeyName): string {
  if (name === 'own-router') return ownScopeSigningSeed(signingSeed(store, 'router'));
  if (name === 'deploy') return deriveSeed(signingSeed(store, 'admin'), 'quorate deploy');
  const remedy = `Restore it from a backup of ${store.directory}.`;
  const seed = readTextFile(signingKeyFile(store, name), { what: 'the signing key', remedy }).trim();
  if (/^S[AO]/.test(seed) && publicKeyOf(seed) !== null) return seed;
  throw new QuorateError('invalid-config', `there is no signing key in ${signingKeyFile(store, name)}`, { remedy });
}

export const witnessKey = (store: KeyFolder): string => witnessOf(signingSeed(store, 'router')).publicKey;
