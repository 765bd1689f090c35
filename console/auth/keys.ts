/** Chooses the `KeyManager` of a deployment. */

import type { KeyMode } from '../../messaging/nats/credentials/permissions.js';
import { type Access, connectWith, keyFileOf, registrar } from './access.js';
import { modeOf } from './folder/mode.js';
import type { KeyManager, Purpose, Revoked, Target } from './key-manager.js';
import { withOutsideServers } from './kubernetes-access.js';
import { staticKeys } from './static/static-keys.js';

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
  return { keys, access: await keys.open(await withOutsideServers(access), purpose, now) };
}

const answerMaxMs = 2_000;

/** Tries all servers at once, and only briefly. */
export async function answeringServers(given: Access): Promise<readonly string[]> {
  const folder = await withOutsideServers(given);
  const options = { ...keyFileOf(folder, registrar), connectTimeoutMs: answerMaxMs };
  const attempts = await Promise.allSettled(
    folder.servers.map(async (server) => (await connectWith(folder, { ...options, servers: [server] })).close()),
  );
  return folder.servers.filter((_, at) => attempts[at]?.status === 'fulfilled');
}

/**
 * Merges the folder with the registers, for a command that must also work while the cluster is down.
 * Returns null, with a warning, if the registers were not read.
 */
export async function mergeIfReachable(
  folder: Access,
  purpose: 'read' | 'revoke',
  now: number,
): Promise<Access | null> {
  const servers = await answeringServers(folder);
  const reached =
    servers.length === 0 ? null : await (await operatorMode()).withServerRevocations({ ...folder, servers });
  const access = reached && (await openKeys(reached, purpose, now)).access;
  if (access !== null && access.registerError === undefined) return access;
  const reason = access?.registerError?.message ?? 'no NATS server accepted a connection';
  folder.warn?.(`hosts and leaf nodes that another copy of the folder may have added are left out: ${reason}`);
  return null;
}

/** Opens the folder, and revokes all keys of the target. */
export async function revokeKeys(folder: Access, target: Target, now: number): Promise<Revoked> {
  const { keys, access } = await openKeys(folder, 'revoke', now);
  return keys.revoke(access, target, now);
}
