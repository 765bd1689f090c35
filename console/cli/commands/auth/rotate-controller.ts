/**
 * Replaces the key of a controller. Where possible, the controller switches to its new key before the old key is
 * revoked.
 */

import { existsSync } from 'node:fs';
import { readTextFile } from '../../../../messaging/files/text-file.js';
import { fileIdOf } from '../../../../messaging/nats/credential-files.js';
import { userClaimsOf } from '../../../../messaging/nats/creds.js';
import { ok } from '../../../../messaging/rules/operations/finding.js';
import { shellOperands } from '../../../../messaging/util/shell-word.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import type { Finding } from '../../../../messaging/wire/schemas/operations.js';
import { type Access, flagsOf, keyPathOf } from '../../../admin/auth/access.js';
import { keyLossFindings, reloadFindings } from '../../../admin/auth/controller-checks.js';
import { askControllers, type ControllerFacts, createKeyOn, switchKeyOn } from '../../../admin/auth/controllers.js';
import { known } from '../../../admin/auth/deployment.js';
import type { Applied } from '../../../admin/auth/effect.js';
import type { Who } from '../../../admin/auth/key-manager.js';
import { type OpenKeys, operatorMode } from '../../../admin/auth/keys.js';
import { modeOf } from '../../../admin/auth/mode.js';
import type { CommandContext } from '../command.js';
import { refuseWithoutEffect } from './common.js';
import {
  type KeyPlan,
  type KeyWorkflowSettings,
  planKeyLoss,
  type Recorded,
  refuseFailed,
  takeKey,
} from './key-workflow.js';

export type RotateSettings = KeyWorkflowSettings & Who & { readonly keepOld: boolean; readonly dropOld: boolean };

const keyInFile = ({ key }: ControllerFacts): string | null => (typeof key === 'string' ? null : key.publicKey);

const storesItsKey = (access: Access, { key }: ControllerFacts): boolean =>
  modeOf(access).signsKeys && typeof key !== 'string' && key.mayReplace;

/** With static keys, a controller that reads its seed from this folder has the new key as soon as it is written. */
function readsFolder(access: Access, who: Who, { key }: ControllerFacts): boolean {
  if (modeOf(access).signsKeys || typeof key === 'string') return false;
  return key.fileId !== undefined && key.fileId === fileIdOf(keyPathOf(access, who));
}

const readAgain = (access: Access): Access => ({ ...access, deployment: access.store.read() });

/**
 * Returns the findings for a rotation that cuts the controller off, because its key file does not contain the key that
 * stays valid.
 */
function lossFindings(access: Access, id: string, facts: ControllerFacts): readonly Finding[] {
  const { deployment } = access;
  const rotate = (flag: string): string =>
    `\`quorate auth rotate controller ${shellOperands(id, ` ${flag}${flagsOf(access).dirAndNats}`)}\``;
  const remedy =
    known(deployment, 'controller', id).previousKey === null
      ? `Use ${rotate('--keep-old')}, copy the new file to its host, and then use --drop-old.`
      : `Copy the new file to its host, and then run ${rotate('--drop-old')}.`;
  const isCutOffForGood = modeOf(access).reloadsServers && facts.statuses.some(({ node }) => node === id);
  const findings = [
    ...keyLossFindings({ ...facts, id, remedy }),
    ...(isCutOffForGood ? reloadFindings(id, facts.serverVersion, deployment.hosts.length, remedy) : []),
  ];
  if (facts.key !== 'older') return findings;
  // A controller of an older version may already have the new file, but cannot report that, so failures become
  // warnings. It reconnects only when it is restarted or cut off.
  return findings.map((each) =>
    each.outcome === 'ok'
      ? each
      : {
          ...each,
          outcome: 'warn',
          remedy: `Copy the new file to ${id}, and restart it, before its old key is revoked.`,
        },
  );
}

function planFor(
  context: CommandContext,
  access: Access,
  id: string,
  facts: ControllerFacts,
  cutsOff: boolean,
): Promise<KeyPlan> {
  const own = cutsOff ? lossFindings(access, id, facts) : [ok('new-key-first', `${id} is never without a valid key.`)];
  return planKeyLoss(context, access, { parameters: { workflow: 'rotate-key', node: id, cutsOff }, facts, own });
}

/** The plan for a dry run; null if the controller loses no key. */
export async function planRotation(
  context: CommandContext,
  access: Access,
  given: RotateSettings,
): Promise<KeyPlan | null> {
  const { name, keepOld, dropOld } = given;
  const { publicKey, previousKey } = known(access.deployment, 'controller', name);
  if (previousKey === null && (keepOld || dropOld)) return null;
  const facts = await context.out.during('Asking the controllers', askControllers(access, name));
  const getsNextKey = storesItsKey(access, facts) || readsFolder(access, given, facts);
  const endsInUse = dropOld ? keyInFile(facts) !== publicKey : !keepOld && !getsNextKey;
  // An unfinished rotation leaves two valid keys, and adding a third revokes one of them.
  const endsUnknown = previousKey !== null && ![publicKey, previousKey].includes(keyInFile(facts) ?? '');
  return planFor(context, access, name, facts, endsInUse || endsUnknown);
}

/**
 * Revokes the older of two keys. If the controller's key file contains the newer key, the controller first reconnects
 * with that key.
 */
async function endOldKey(
  context: CommandContext,
  { keys, access }: OpenKeys,
  given: RotateSettings,
  facts: ControllerFacts,
): Promise<Recorded<Applied>> {
  const { name } = given;
  const { publicKey } = known(access.deployment, 'controller', name);
  const hasNewKey = keyInFile(facts) === publicKey;
  return takeKey(context, access, given, await planFor(context, access, name, facts, !hasNewKey), async (guarded) => {
    if (hasNewKey) await switchKeyOn(access, name, { publicKey });
    return keys.dropOld(guarded, given, Date.now());
  });
}

export async function rotateController(
  context: CommandContext,
  { keys, access }: OpenKeys,
  given: RotateSettings,
): Promise<Recorded<Applied>> {
  const { name, dropOld } = given;
  const { publicKey, previousKey } = known(access.deployment, 'controller', name);
  if (dropOld && previousKey === null) return { ...(await keys.dropOld(access, given, Date.now())), operation: null };
  const facts = await context.out.during('Asking the controllers', askControllers(access, name));
  if (dropOld) return endOldKey(context, { keys, access }, given, facts);
  // After an unfinished rotation there are two valid keys. Only the key in use can stay valid alongside the next key.
  if (previousKey === null || keyInFile(facts) === previousKey)
    return giveNextKey(context, { keys, access }, given, { facts, kept: previousKey ?? publicKey });
  refuseWithoutEffect(
    access,
    await endOldKey(context, { keys, access }, given, facts),
    `the old key of ${name} still works`,
  );
  return giveNextKey(context, { keys, access: readAgain(access) }, given, { facts, kept: publicKey });
}

async function giveNextKey(
  context: CommandContext,
  { keys, access }: OpenKeys,
  given: RotateSettings,
  { facts, kept }: { readonly facts: ControllerFacts; readonly kept: string },
): Promise<Recorded<Applied>> {
  const { name } = given;
  if (given.keepOld) return { ...(await keys.addNext(access, given, { kept }, Date.now())), operation: null };
  if (modeOf(access).signsKeys) {
    const isOnHost = storesItsKey(access, facts);
    const revoke = (guarded: Access) =>
      isOnHost
        ? rotateOnHost({ keys, access: guarded }, given, kept)
        : keys.addNext(guarded, given, { kept: null }, Date.now());
    return takeKey(context, access, given, await planFor(context, access, name, facts, !isOnHost), revoke);
  }
  // The old key is revoked only once the controller is confirmed to have the new key. The other checks do not depend on
  // that, so run them first.
  refuseFailed(given, await planFor(context, access, name, facts, false));
  refuseWithoutEffect(
    access,
    await keys.addNext(access, given, { kept }, Date.now()),
    'the new key is not accepted yet',
  );
  const withBoth = readAgain(access);
  try {
    return await endOldKey(context, { keys, access: withBoth }, given, await askControllers(withBoth, name));
  } catch (error) {
    if (error instanceof QuorateError) error.message += `; its new key is in ${keyPathOf(access, given)}`;
    throw error;
  }
}

/**
 * Rotates a key that the controller generates and stores on its own host. The new key is added to the deployment record
 * before its JWT is signed, so that a later revocation finds the key even if this command is interrupted.
 */
async function rotateOnHost({ keys, access }: OpenKeys, who: Who, kept: string): Promise<Applied> {
  const { store } = access;
  const publicKey = await createKeyOn(access, who.name);
  await keys.addNext(access, who, { kept, publicKey }, Date.now());
  const jwt = await (await operatorMode()).signIdentity(store, who, publicKey);
  await switchKeyOn(access, who.name, { publicKey, jwt });
  const file = store.credsFile(who);
  if (existsSync(file) && userClaimsOf(readTextFile(file))?.sub !== publicKey) store.removeKey(who);
  return keys.dropOld(access, who, Date.now());
}
