/** The roles whose signing keys are derived from others, so that an existing deployment gains them without a new secret. */
import type { SigningKey } from '@nats-io/jwt';
import { publicKeyOf } from '../../../messaging/nats/credentials/nkeys.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import type { AuthStore } from '../folder/store.js';
import { type AccountState, scopeOf } from './account.js';
import { signingSeed } from './signing-keys.js';

type SigningKeys = AccountState['signingKeys'];

const derivedRoles = ['own-router', 'deploy'] as const;
const inWords = { 'own-router': 'the scope own', deploy: 'the access deploy' };

const hasRole = (key: SigningKey | string, role: string): boolean => typeof key !== 'string' && key.role === role;

/** Adds the roles, or updates their permissions. */
export function withDerivedRoles(store: AuthStore, cluster: string, keys: SigningKeys): SigningKeys {
  return [
    ...keys.filter((key) => !derivedRoles.some((role) => hasRole(key, role))),
    ...derivedRoles.map((role) => scopeOf(cluster, role, publicKeyOf(signingSeed(store, role)) ?? '')),
  ];
}

/** @throws QuorateError `invalid-config` if NATS would refuse a key of this role */
export function requireDerivedRole(role: (typeof derivedRoles)[number], keys: SigningKeys): void {
  if (keys.some((key) => hasRole(key, role))) return;
  throw new QuorateError('invalid-config', `the NATS account has no role for keys with ${inWords[role]} yet`, {
    remedy: 'Add it with `quorate auth push` for this folder, and then repeat the command.',
  });
}
