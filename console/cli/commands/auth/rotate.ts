/** `quorate auth rotate`: replaces a key. */

import { existsSync } from 'node:fs';
import { shellOperands } from '../../../../messaging/util/shell-word.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import { type Access, flagsOf, keyPathOf } from '../../../admin/auth/access.js';
import { identityOf, known } from '../../../admin/auth/deployment.js';
import { type Applied, appliedJson } from '../../../admin/auth/effect.js';
import { modeOf } from '../../../admin/auth/mode.js';
import { switchSetting } from '../../config/common.js';
import type { Output } from '../../output/output.js';
import { type ExitCode, usageError } from '../command.js';
import {
  acceptUntestedSetting,
  appliedLines,
  done,
  exitCodeOf,
  folderSetting,
  nameArgument,
  openFolder,
  reachSettings,
  refuseWithoutEffect,
  roleArgument,
} from './common.js';
import { defineFolderCommand } from './folder-command.js';
import { keyWorkflowSettings, operationLines, type Recorded, showDryRun } from './key-workflow.js';
import { planRotation, type RotateSettings, rotateController } from './rotate-controller.js';

export const authRotateCommand = defineFolderCommand({
  path: ['auth', 'rotate'],
  summary: 'Give a controller, router or operator a new key',
  description:
    'In operator mode, a controller creates and stores its new key itself, so nothing is copied. Otherwise the new key replaces the file in the folder, and a process that reads this file switches to the new key automatically. If you have to copy the file to another host first, --keep-old keeps the old key valid, and --drop-old revokes it afterwards. The old key of a controller is revoked by an operation with checks, as for `quorate auth revoke`. An enrolled router replaces its own key: `quorate router rotate`.',
  args: { role: roleArgument, name: nameArgument },
  settings: {
    directory: folderSetting,
    ...reachSettings,
    keepOld: switchSetting({
      flag: 'keep-old',
      describe: 'Keep the old key valid too, for now',
    }),
    dropOld: switchSetting({
      flag: 'drop-old',
      describe: 'Create no new key, but revoke the old one that --keep-old kept',
    }),
    acceptsUntested: acceptUntestedSetting,
    ...keyWorkflowSettings,
  },
  examples: {
    'Replace the key immediately': 'quorate auth rotate operator alice',
    'If the file has to be copied: do so between the two commands':
      'quorate auth rotate controller ctrl1 --keep-old && quorate auth rotate controller ctrl1 --drop-old',
  },
  async run(context, given) {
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
  },
});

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
  const level = identity.access === undefined ? '' : ` --access ${identity.access}`;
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
  const code = isPushed ? exitCodeOf(access, applied) : 0;
  if (out.json) {
    const { publicKey } = known(access.store.read(), role, name);
    out.printJson({ role, name, publicKey, seedFile, oldKeyIsGood: keepOld, ...appliedJson(applied) });
    return code;
  }
  const hasNew = `${who} has a new key, ${seedFile === '' ? 'which it created and stored itself' : `in ${seedFile}`}`;
  const outcome = dropOld
    ? {
        done: `the old key of ${who} is revoked`,
        pending: `the old key of ${who} may still work on servers that lack the change`,
      }
    : { done: hasNew, pending: `${hasNew}, but not every server is known to have the change` };
  out.print(
    [
      ...(isPushed ? appliedLines(out, access, applied, outcome) : [done(out, hasNew)]),
      ...operationLines(applied),
      ...(keepOld
        ? [`  then: quorate auth rotate ${role} ${shellOperands(name, ` --drop-old${flagsOf(access).dirAndNats}`)}`]
        : []),
    ].join('\n'),
  );
  return code;
}
