/** Revokes an identity or a single key, and looks for signs of a key that the revocation has missed. */

import { isPublicUserKey } from '../../../messaging/nats/credentials/nkeys.js';
import { heldBy, isValidKey } from '../../../messaging/rules/registers/key-register.js';
import { shellOperands } from '../../../messaging/util/shell-word.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import type { KeyEntry, KeyHolder } from '../../../messaging/wire/schemas/keys.js';
import { type Access, flagsOf, withControllers } from '../access.js';
import { type Applied, isConfirmed } from '../effect.js';
import { markRevoked } from '../enrolment/model-mark.js';
import { notInFolder } from '../folder/folder-flags.js';
import { entriesOf, firstEntry, unexplainedKey } from '../folder/key-entries.js';
import type { Revoked, Target } from '../key-manager.js';
import { unknownKeys } from './connected-keys.js';
import { removeLeafFiles } from './leaf-folder.js';
import { push } from './push.js';
import { mayAskControllers, whyUnreached } from './register.js';
import { findRouter, routerIdIn } from './routers.js';

const unlisted = 'not every NATS server listed its connections, which could show further keys';

export async function find(access: Access, { role, name }: Target): Promise<Target> {
  const entries = entriesOf(access.deployment);
  if (role === 'key') return findKey(entries, name);
  if (role === 'router') {
    // Without the controllers, only the connections can show whether the router exists.
    const found = mayAskControllers(access)
      ? await withControllers(access, (client) => findRouter(client, entries, name))
      : null;
    if (found instanceof QuorateError || found === null) return { role, name: routerIdIn(entries, name) };
    if (found.entity !== null || found.id !== name) return { role, name: found.id };
  }
  const holder = { role, name };
  if (heldBy(entries, holder).length > 0) return holder;
  const connected = role === 'leaf' ? null : await unknownKeys(access);
  if (heldBy(connected?.entries ?? [], holder).length > 0) return holder;
  if (connected?.isComplete === false) access.warn?.(unlisted);
  const where =
    access.registerError === undefined
      ? ''
      : ` in this folder, and the register could not be read: ${whyUnreached(access, access.registerError)}`;
  throw notInFolder(`${role === 'leaf' ? 'leaf node' : role} ${name}${where}`);
}

function findKey(entries: readonly KeyEntry[], publicKey: string): Target {
  if (!isPublicUserKey(publicKey))
    throw new QuorateError('invalid-request', 'NAME is not a public user NKey', {
      remedy: 'Give all 56 characters of the key, which begins with U.',
    });
  const key = entries.find((each) => each.publicKey === publicKey);
  if (key?.role === 'system' || key?.role === 'registrar')
    throw new QuorateError(
      'invalid-request',
      `this ${key.role} key delivers revocations, and cannot be revoked itself`,
      'If it was stolen, see "Replacing all keys" in docs/guides/security.md.',
    );
  // Without its only key a controller is cut off, which needs the checks of `auth revoke controller`.
  const isOnlyKey =
    key?.role === 'controller' && isValidKey(key) && heldBy(entries, key).filter(isValidKey).length === 1;
  return isOnlyKey ? { role: 'controller', name: key.name } : { role: 'key', name: publicKey };
}

export async function revoke(access: Access, { role, name }: Target, now: number): Promise<Revoked> {
  if (role === 'key') return { ...(await revokeKey(access, name, now)), marked: null };
  const revoked =
    role === 'router'
      ? await revokeRouter(access, name, now)
      : { ...(await revokeIdentity(access, { role, name }, now)), marked: null };
  if (role === 'leaf') removeLeafFiles(access.store, name);
  else access.store.removeKey({ role, name });
  return revoked;
}

async function revokeKey(access: Access, publicKey: string, now: number): Promise<Applied> {
  const revokes = (entries: readonly KeyEntry[]): readonly KeyEntry[] => {
    const known = entries.filter((each) => each.publicKey === publicKey);
    const keys = known.length > 0 ? known : [firstEntry({ role: 'unknown', name: 'unknown' }, publicKey, now)];
    return keys.map((key) => ({ ...key, revokedAt: now }));
  };
  const { applied, undelivered } = await push(access, { revokes, usesReserve: true }, now);
  if (undelivered === undefined) return applied;
  return {
    ...applied,
    unchecked: [`the register was not checked for the holder of the key: ${whyUnreached(access, undelivered)}`],
  };
}

async function revokeRouter(access: Access, name: string, now: number): Promise<Revoked> {
  const { registerError } = access;
  const applied = await revokeIdentity(access, { role: 'router', name }, now);
  const marked =
    registerError === undefined || mayAskControllers(access)
      ? await withControllers(access, (client) => markRevoked(client, name, now))
      : registerError;
  const isComplete = registerError === undefined && !(marked instanceof QuorateError);
  return { ...(isComplete ? applied : doubted(applied, 'only the controllers know all of its keys.')), marked };
}

async function revokeIdentity(access: Access, holder: KeyHolder, now: number): Promise<Applied> {
  const revokeWith = (further: readonly KeyEntry[], through: Access) => {
    const revokes = (entries: readonly KeyEntry[]) =>
      [...heldBy(entries, holder), ...further].map((entry) => ({ ...entry, identityRevokedAt: now }));
    return push(through, { revokes, holder, usesReserve: true }, now);
  };
  const wasRestored = heldBy(entriesOf(access.deployment), holder).some((each) => each.restored === true);
  const first = await revokeWith([], access);
  if (!first.applied.reload.done) return first.applied;
  const connected = await unknownKeys(access);
  const strays = heldBy(connected.entries, holder);
  const { applied, undelivered } =
    strays.length === 0 ? first : await revokeWith(strays, { ...access, beforeRevoking: undefined });
  const unchecked = [
    ...(undelivered === undefined
      ? []
      : [
          `the register was not checked for keys that another copy of the folder has issued: ${whyUnreached(access, undelivered)}`,
        ]),
    ...(connected.isComplete ? [] : [unlisted]),
    ...(wasRestored
      ? ['the register comes from a backup or a recovery, and may lack a later key that has not connected recently']
      : []),
  ];
  const result = unchecked.length === 0 ? applied : { ...applied, unchecked };
  const unexplained = unexplainedKey(heldBy(entriesOf(access.store.read()), holder));
  if (unexplained !== undefined)
    return doubted(
      result,
      `another copy of the folder has revoked its newest known key, and may have issued a new one. Run \`quorate auth push\` with that copy while the cluster has a quorum. If you know that there is no new key, confirm it with \`quorate auth revoke key ${shellOperands(unexplained.publicKey, flagsOf(access).dirAndNats)}\`.`,
    );
  if (strays.length === 0 || undelivered === undefined) return result;
  return doubted(
    result,
    'it has connected with a key that this folder did not know. That key is now revoked too, but there may be others.',
  );
}

function doubted(applied: Applied, doubt: string): Applied {
  return { ...applied, doubt, status: isConfirmed(applied) ? 'unknown' : applied.status };
}
