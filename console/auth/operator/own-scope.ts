/** The role of routers whose keys have the scope `own`, in the account of a deployment. */
import type { SigningKey } from '@nats-io/jwt';
import { publicKeyOf } from '../../../messaging/nats/credentials/nkeys.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import type { AuthStore } from '../store.js';
import { type AccountState, scopeOf } from './account.js';
import { signingSeed } from './signing-keys.js';

type SigningKeys = AccountState['signingKeys'];

const isOwnScopeRole = (key: SigningKey | string): boolean => typeof key !== 'string' && key.role === 'own-router';

/** Adds the role, or updates its permissions. */
export function withOwnScopeRole(store: AuthStore, cluster: string, keys: SigningKeys): SigningKeys {
  const key = publicKeyOf(signingSeed(store, 'own-router')) ?? '';
  return [...keys.filter((each) => !isOwnScopeRole(each)), scopeOf(cluster, 'own-router', key)];
}

/** @throws QuorateError `invalid-config` if NATS would refuse a key with the scope `own` */
export function requireOwnScopeRole(keys: SigningKeys): void {
  if (keys.some(isOwnScopeRole)) return;
  throw new QuorateError('invalid-config', 'the NATS account has no role for keys with the scope own yet', {
    remedy: 'Add it with `quorate auth push` for this folder, and then repeat the command.',
  });
}
