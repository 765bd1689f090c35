/** Chooses the `KeyManager` of a deployment. */
import type { KeyMode } from '../../../messaging/nats/permissions.js';
import type { Access } from './access.js';
import type { KeyManager, Purpose, Revoked, Target } from './key-manager.js';
import { modeOf } from './mode.js';
import { staticKeys } from './static-keys.js';

/** Loads the code for operator mode on demand, because nothing else needs the JWT library. */
export const operatorMode = (): Promise<typeof import('./operator/index.js')> => import('./operator/index.js');

export async function keysFor(mode: KeyMode): Promise<KeyManager> {
  return mode === 'static' ? staticKeys : (await operatorMode()).operatorKeys;
}

export interface OpenKeys {
  readonly keys: KeyManager;
  readonly access: Access;
}

export async function openKeys(access: Access, purpose: Purpose, now: number): Promise<OpenKeys> {
  const keys = await keysFor(modeOf(access).name);
  return { keys, access: await keys.open(access, purpose, now) };
}

/** Opens the folder, and revokes all keys of the target. */
export async function revokeKeys(folder: Access, target: Target, now: number): Promise<Revoked> {
  const { keys, access } = await openKeys(folder, 'revoke', now);
  return keys.revoke(access, target, now);
}
