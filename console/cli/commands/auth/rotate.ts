/** `quorate auth rotate`: replaces a key. A controller moves to its new key before the old one ends. */
import { existsSync } from 'node:fs';
import { QuorateError, toQuorateError } from '../../../../messaging/errors.js';
import { ok } from '../../../../messaging/finding.js';
import { userClaimsOf } from '../../../../messaging/nats/creds.js';
import type { Finding } from '../../../../messaging/schemas/operations.js';
import { readTextFile } from '../../../../messaging/text/text-file.js';
import { type Access, accessTo, flagsOf, keyPathOf } from '../../../auth/access.js';
import { keyLossFindings, reloadFindings } from '../../../auth/controller-checks.js';
import { askControllers, type ControllerFacts, createKeyOn, switchKeyOn } from '../../../auth/controllers.js';
import { identityOf, inOperatorMode, isOperatorMode, known } from '../../../auth/deployment.js';
import type { Applied } from '../../../auth/effect.js';
import { addNextKey, dropOldKey, operatorMode, type Who } from '../../../auth/keys.js';
import { setting } from '../../config/common.js';
import { onOff } from '../../config/setting.js';
import type { Output } from '../../output/output.js';
import { type CommandContext, type ExitCode, usageError } from '../command.js';
import {
  accessOf,
  appliedLines,
  done,
  exitCodeOf,
  folderSetting,
  nameArgument,
  reachSetting,
  refuseWithoutEffect,
  roleArgument,
} from './common.js';
import { defineFolderCommand } from './folder-command.js';
import { type KeyCheckSettings, keyCheckSettings, passChecks, showDryRun } from './key-checks.js';

type Given = KeyCheckSettings & Who & { readonly keepOld: boolean; readonly dropOld: boolean };

export const authRotateCommand = defineFolderCommand({
  path: ['auth', 'rotate'],
  summary: 'Give a controller, router or operator a new key',
  description:
    'In operator mode, a controller creates and stores its new key itself, so nothing is copied. Otherwise the new key replaces the file in the folder, and a process that reads this file continues by itself. If you have to copy the file to another host first, --keep-old keeps the old key valid, and --drop-old ends it afterwards. Before a controller loses a key that it still uses, checks come first, as for `quorate auth revoke`. An enrolled router replaces its own key: `quorate router rotate`.',
  args: { role: roleArgument, name: nameArgument },
  settings: {
    directory: folderSetting,
    servers: reachSetting,
    keepOld: setting({
      flag: 'keep-old',
      group: 'Options',
      describe: 'Keep the old key valid too, for now',
      schema: onOff,
    }),
    dropOld: setting({
      flag: 'drop-old',
      group: 'Options',
      describe: 'Create no new key, but end the old one that was kept',
      schema: onOff,
    }),
    ...keyCheckSettings,
  },
  examples: [
    { comment: 'At once', line: 'quorate auth rotate operator alice' },
    {
      comment: 'If the file has to be copied: do so between the two commands',
      line: 'quorate auth rotate controller ctrl1 --keep-old && quorate auth rotate controller ctrl1 --drop-old',
    },
  ],
  async run(context, given) {
    const { role, name, keepOld, dropOld } = given;
    if (keepOld && dropOld) throw usageError('--keep-old and --drop-old contradict each other', 'Give one of them.');
    const access = accessOf(given);
    refuseForeignKey(access, given);
    const facts =
      role === 'controller' ? await context.out.during('Running the checks', askControllers(access, name)) : null;
    if (given.dryRun) {
      const findings = facts === null ? [] : expectedFindings(access, given, facts);
      return showDryRun(context, access, { title: titleOf(given), name, findings });
    }
    if (facts !== null)
      return report(context.out, access, given, await rotateController(context, access, given, facts));
    const kept = keepOld ? known(access.deployment, role, name).publicKey : null;
    const rotating = dropOld ? dropOldKey(access, given, Date.now()) : addNextKey(access, given, { kept }, Date.now());
    return report(context.out, access, given, await context.out.during('Rotating', rotating));
  },
});

const titleOf = ({ role, name }: Who): string => `Replace the key of ${role} ${name}`;

/** @throws QuorateError `not-found` if the identity is unknown, or its key was not made here. */
function refuseForeignKey(access: Access, { role, name, dropOld }: Given): void {
  const isOperator = isOperatorMode(access.deployment);
  if (isOperator && role === 'router' && identityOf(access.deployment, role, name) === undefined)
    throw new QuorateError('not-found', `the key of router ${name} was not made here`, {
      remedy: 'An enrolled router replaces its own key: run `quorate router rotate --config FILE` on it.',
    });
  const identity = known(access.deployment, role, name);
  if (dropOld || (isOperator && role === 'controller') || existsSync(keyPathOf(access, identity))) return;
  const { dirAndNats } = flagsOf(access);
  const again =
    role === 'router'
      ? `quorate auth enrol router ${name}`
      : `quorate auth add ${role} ${name}${identity.access === undefined ? '' : ` --access ${identity.access}`}`;
  throw new QuorateError('not-found', `the seed of ${role} ${name} is not here: its key was made elsewhere`, {
    remedy: `Revoke it, and let it in again: \`quorate auth revoke ${role} ${name}${dirAndNats}\`, \`${again}${dirAndNats}\`.`,
  });
}

const keyInFile = ({ key }: ControllerFacts): string | null => (key === null || key === 'older' ? null : key.publicKey);

const storesItsKey = ({ deployment }: Access, { key }: ControllerFacts): boolean =>
  isOperatorMode(deployment) && key !== null && key !== 'older' && key.mayReplace;

/** The findings if the controller's file does not hold the key that remains. */
function lossFindings(access: Access, id: string, facts: ControllerFacts): readonly Finding[] {
  const { deployment } = access;
  const rotate = (flag: string): string =>
    `\`quorate auth rotate controller ${id} ${flag}${flagsOf(access).dirAndNats}\``;
  const remedy =
    known(deployment, 'controller', id).previousKey === null
      ? `Use ${rotate('--keep-old')}, copy the new file to its host, and then use --drop-old.`
      : `Copy the new file to its host, and then run ${rotate('--drop-old')}.`;
  const isCutOffForGood = !isOperatorMode(deployment) && facts.key !== null;
  const findings = [
    ...keyLossFindings({ ...facts, id, remedy }),
    ...(isCutOffForGood ? reloadFindings(id, facts.serverVersion, deployment.hosts.length, remedy) : []),
  ];
  if (facts.key !== 'older') return findings;
  // It may well have the new file, but cannot say so, and reconnects only when it is restarted or cut off.
  return findings.map((each) =>
    each.outcome === 'ok'
      ? each
      : { ...each, outcome: 'warn', remedy: `Copy the new file to ${id}, and restart it, before its old key ends.` },
  );
}

function expectedFindings(access: Access, given: Given, facts: ControllerFacts): readonly Finding[] {
  const { name } = given;
  const { publicKey, previousKey } = known(access.deployment, 'controller', name);
  const endsInUse = given.dropOld
    ? previousKey !== null && keyInFile(facts) !== publicKey
    : !given.keepOld && !storesItsKey(access, facts);
  // A third key ends one of the two that an unfinished rotation has left.
  const endsUnknown = previousKey !== null && ![publicKey, previousKey].includes(keyInFile(facts) ?? '');
  return endsInUse || endsUnknown
    ? lossFindings(access, name, facts)
    : [ok('new-key-first', `${name} is never without a valid key.`)];
}

/** Moves the controller to the newer of its two keys, or else has the checks decide whether the older one may end. */
async function leaveOldKey(
  context: CommandContext,
  access: Access,
  given: Given,
  facts: ControllerFacts,
): Promise<void> {
  const { name } = given;
  const { publicKey, previousKey } = known(access.deployment, 'controller', name);
  if (previousKey === null) return;
  if (keyInFile(facts) === publicKey)
    await context.out.during(`Reconnecting ${name}`, switchKeyOn(access, name, { publicKey }));
  else
    await passChecks(context, access, given, {
      title: titleOf(given),
      name,
      findings: lossFindings(access, name, facts),
    });
}

async function rotateController(
  context: CommandContext,
  access: Access,
  given: Given,
  facts: ControllerFacts,
): Promise<Applied> {
  const { name } = given;
  const { publicKey, previousKey } = known(access.deployment, 'controller', name);
  // After an unfinished rotation there are two keys, and only the one in use can stay beside the next.
  const kept = !given.dropOld && previousKey !== null && keyInFile(facts) === previousKey ? previousKey : publicKey;
  if (kept === publicKey) await leaveOldKey(context, access, given, facts);
  if (given.dropOld) return dropOldKey(access, given, Date.now());
  if (given.keepOld) return addNextKey(access, given, { kept }, Date.now());
  if (storesItsKey(access, facts))
    return context.out.during(`Rotating the key of ${name}`, rotateOnHost(access, given, kept));
  if (isOperatorMode(access.deployment)) {
    await passChecks(context, access, given, {
      title: titleOf(given),
      name,
      findings: lossFindings(access, name, facts),
    });
    return addNextKey(access, given, { kept: null }, Date.now());
  }
  // Only the new file shows whether the controller reads it from this folder.
  refuseWithoutEffect(access, await addNextKey(access, given, { kept }, Date.now()), 'the new key is not accepted yet');
  const withBoth = accessTo(access.store, access.servers);
  await leaveOldKey(context, withBoth, given, await askControllers(withBoth, name)).catch((error: unknown) => {
    const { code, message, remedy, details } = toQuorateError(error);
    const both = `${message}; its new key is in ${keyPathOf(access, given)}`;
    throw QuorateError.fromWire({ code, message: both, remedy, details });
  });
  return dropOldKey(withBoth, given, Date.now());
}

/** The record names the new key before its JWT exists, so that a later revocation finds it even if this command is interrupted. */
async function rotateOnHost(access: Access, who: Who, kept: string): Promise<Applied> {
  const { store, deployment } = access;
  const publicKey = await createKeyOn(access, who.name);
  await addNextKey(access, who, { kept, publicKey }, Date.now());
  const jwt = await (await operatorMode()).signIdentity(store, inOperatorMode(deployment, 'a JWT'), who, publicKey);
  await switchKeyOn(access, who.name, { publicKey, jwt });
  const file = store.credsFile(who);
  if (existsSync(file) && userClaimsOf(readTextFile(file))?.sub !== publicKey) store.removeKey(who);
  return dropOldKey(access, who, Date.now());
}

function report(out: Output, access: Access, given: Given, applied: Applied): ExitCode {
  const { role, name, keepOld, dropOld } = given;
  const who = `${role} ${name}`;
  refuseWithoutEffect(
    access,
    applied,
    dropOld ? `the old key of ${who} still works` : `the key of ${who} is not accepted yet`,
  );
  const isOperator = isOperatorMode(access.deployment);
  const file = keyPathOf(access, given);
  const seedFile = isOperator && !existsSync(file) ? '' : file;
  const isPushed = !isOperator || applied.servers.length > 0;
  const code = isPushed ? exitCodeOf(access, applied) : 0;
  if (out.json) {
    const { publicKey } = known(access.store.read(), role, name);
    out.printJson({ role, name, publicKey, seedFile, oldKeyIsGood: keepOld, ...applied });
    return code;
  }
  const hasNew = `${who} has a new key, ${seedFile === '' ? 'which it created and stored itself' : `in ${seedFile}`}`;
  const outcome = dropOld
    ? {
        done: `the old key of ${who} is ended`,
        pending: `the old key of ${who} may still work on servers that lack the change`,
      }
    : { done: hasNew, pending: `${hasNew}, but not every server is known to have the change` };
  out.print(
    [
      ...(isPushed ? appliedLines(out, access, applied, outcome) : [done(out, hasNew)]),
      ...(keepOld ? [`  then: quorate auth rotate ${who} --drop-old${flagsOf(access).dirAndNats}`] : []),
    ].join('\n'),
  );
  return code;
}
