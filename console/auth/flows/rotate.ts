/** Replaces a key. Where possible, a controller switches to its new key before the old key is revoked. */

import { existsSync } from 'node:fs';
import { readTextFile } from '../../../messaging/files/text-file.js';
import { fileIdOf } from '../../../messaging/nats/credentials/credential-files.js';
import { userClaimsOf } from '../../../messaging/nats/credentials/creds.js';
import { ok } from '../../../messaging/rules/operations/finding.js';
import { accessIn } from '../../../messaging/rules/registers/key-register.js';
import { shellOperands } from '../../../messaging/util/shell-word.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import type { Finding } from '../../../messaging/wire/schemas/operations.js';
import type { CheckFlags } from '../../terminal/confirm.js';
import { type CommandContext, type ExitCode, usageError } from '../../terminal/context.js';
import { done, type Output } from '../../terminal/output.js';
import { type Access, flagsOf, keyPathOf } from '../access.js';
import { keyLossFindings, reloadFindings } from '../controllers/controller-checks.js';
import { askControllers, type ControllerFacts, createKeyOn, switchKeyOn } from '../controllers/controllers.js';
import { type Applied, appliedJson } from '../effect.js';
import { identityOf, known } from '../folder/deployment.js';
import { modeOf } from '../folder/mode.js';
import { kubectlApply, manifestsFileOf } from '../folder/plan-file.js';
import type { Who } from '../key-manager.js';
import { type OpenKeys, operatorMode } from '../keys.js';
import { kubernetesPlanOf } from '../kubernetes-access.js';
import {
  type KeyPlan,
  operationLines,
  planKeyLoss,
  type Recorded,
  refuseFailed,
  showDryRun,
  takeKey,
} from './key-workflow.js';
import { appliedLines, exitCodeOf, type FolderOptions, openFolder, refuseWithoutEffect } from './outcome.js';

export type RotateSettings = CheckFlags & Who & { readonly keepOld: boolean; readonly dropOld: boolean };

export async function rotateKey(context: CommandContext, given: RotateSettings & FolderOptions): Promise<ExitCode> {
  const { role, name, keepOld, dropOld } = given;
  if (keepOld && dropOld) throw usageError('--keep-old and --drop-old contradict each other', 'Give one of them.');
  const { out } = context;
  const { keys, access } = await openFolder(out, given, given.dryRun ? 'read' : 'use');
  refuseForeignKey(access, given);
  if (given.dryRun) {
    const plan = role === 'controller' ? await planRotation(context, access, given) : null;
    return showDryRun(out, access, given, plan ?? `Replace the key of ${role} ${name}`);
  }
  if (role === 'controller')
    return report(out, access, given, await rotateController(context, { keys, access }, given));
  const kept = keepOld ? known(access.deployment, role, name).publicKey : null;
  const rotating = dropOld
    ? keys.dropOld(access, given, Date.now())
    : keys.addNext(access, given, { kept }, Date.now());
  return report(out, access, given, { ...(await out.during('Rotating', rotating)), operation: null });
}

/** @throws QuorateError `not-found` if the identity is unknown, or its key was not generated in this folder. */
function refuseForeignKey(access: Access, { role, name, dropOld }: RotateSettings): void {
  const { signsKeys } = modeOf(access);
  if (signsKeys && role === 'router' && identityOf(access.deployment, role, name) === undefined)
    throw new QuorateError('not-found', `the key of router ${name} was not created here`, {
      remedy: 'An enrolled router replaces its own key: run `quorate router rotate --config FILE` on it.',
    });
  const identity = known(access.deployment, role, name);
  if (dropOld || (signsKeys && role === 'controller') || existsSync(keyPathOf(access, identity))) return;
  const { dirAndNats } = flagsOf(access);
  const level = identity.access === undefined ? '' : ` --access ${accessIn(identity)}`;
  const again =
    role === 'router'
      ? `quorate auth enrol router ${shellOperands(name, dirAndNats)}`
      : `quorate auth add ${role} ${shellOperands(name, `${level}${dirAndNats}`)}`;
  throw new QuorateError(
    'not-found',
    `the seed of ${role} ${name} is not in this folder: its key was created elsewhere`,
    `Revoke it, which disconnects ${name} until it has the new key, and add it again: \`quorate auth revoke ${role} ${shellOperands(name, dirAndNats)}\`, \`${again}\`.`,
  );
}

function report(out: Output, access: Access, given: RotateSettings, applied: Recorded<Applied>): ExitCode {
  const { role, name, keepOld, dropOld } = given;
  const who = `${role} ${name}`;
  refuseWithoutEffect(
    access,
    applied,
    dropOld ? `the old key of ${who} still works` : `the key of ${who} is not accepted yet`,
  );
  const { signsKeys } = modeOf(access);
  const file = keyPathOf(access, given);
  const seedFile = signsKeys && !existsSync(file) ? '' : file;
  const isPushed = !signsKeys || applied.servers.length > 0;
  // Adding a static key is no failure if it still has to be copied to the servers, as after `auth add`.
  const code = isPushed && (signsKeys || !keepOld) ? exitCodeOf(applied) : 0;

  const hasNew = `${who} has a new key, ${seedFile === '' ? 'which it created and stored itself' : `in ${seedFile}`}`;
  const outcome = dropOld
    ? {
        done: `the old key of ${who} is revoked`,
        pending: `the old key of ${who} may still work on servers that lack the change`,
      }
    : { done: hasNew, pending: `${hasNew}, but not every server is known to have the change` };

  const delivery = keepOld && role === 'controller' ? deliveryToPod(access) : null;
  const { publicKey } = known(access.store.read(), role, name);
  out.result({ role, name, publicKey, seedFile, oldKeyIsGood: keepOld, ...appliedJson(applied) }, () => [
    ...(isPushed ? appliedLines(out, access, applied, outcome) : [done(out, hasNew)]),
    ...operationLines(applied),
    ...(delivery === null ? [] : [`  ${delivery}.`]),
    ...(keepOld
      ? [`  then: quorate auth rotate ${role} ${shellOperands(name, ` --drop-old${flagsOf(access).dirAndNats}`)}`]
      : []),
  ]);
  return code;
}

/** Null unless the controllers run in Kubernetes. */
function deliveryToPod(access: Access): string | null {
  if (kubernetesPlanOf(access) === null) return null;
  return `Run \`quorate deploy plan${flagsOf(access).dir}\` and \`${kubectlApply(manifestsFileOf(access.store))}\`. Give the pod two minutes to receive its Secret`;
}

const keyInFile = ({ key }: ControllerFacts): string | null => (key === 'unknown' ? null : key.publicKey);

const storesItsKey = (access: Access, { key }: ControllerFacts): boolean =>
  modeOf(access).signsKeys && key !== 'unknown' && key.mayReplace;

/** With static keys, a controller that reads its seed from this folder has the new key as soon as it is written. */
function readsFolder(access: Access, who: Who, { key }: ControllerFacts): boolean {
  if (modeOf(access).signsKeys || key === 'unknown') return false;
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
  const deliver = deliveryToPod(access) ?? 'Copy the new file to its host';
  const remedy =
    known(deployment, 'controller', id).previousKey === null
      ? `Use ${rotate('--keep-old')}. ${deliver}, and then use --drop-old.`
      : `${deliver}, and then run ${rotate('--drop-old')}.`;
  const isCutOffForGood = modeOf(access).reloadsServers && facts.statuses.some(({ node }) => node === id);
  return [
    ...keyLossFindings({ ...facts, id, remedy }),
    ...(isCutOffForGood ? reloadFindings(id, facts.serverVersion, deployment.hosts.length, remedy) : []),
  ];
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
async function planRotation(context: CommandContext, access: Access, given: RotateSettings): Promise<KeyPlan | null> {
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

async function rotateController(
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
