/** Revokes keys, and brings the NATS servers up to date. */

import { shellOperands } from '../../../messaging/util/shell-word.js';
import { plural } from '../../../messaging/util/words.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { type CheckFlags, namedInScript } from '../../terminal/confirm.js';
import type { CommandContext, ExitCode } from '../../terminal/context.js';
import { type Output, pending } from '../../terminal/output.js';
import { type Access, flagsOf } from '../access.js';
import { appliedJson, isConfirmed } from '../effect.js';
import { keysOf } from '../folder/deployment.js';
import { modeOf } from '../folder/mode.js';
import type { Revoked, Target } from '../key-manager.js';
import { operatorMode } from '../keys.js';
import { operationLines, planRevocation, type Recorded, showDryRun, takeKey } from './key-workflow.js';
import {
  appliedLines,
  exitCodeOf,
  type FolderOptions,
  openFolder,
  refuseWithoutEffect,
  remainingAccess,
} from './outcome.js';

export async function revokeKey(
  context: CommandContext,
  given: FolderOptions & CheckFlags & Target,
): Promise<ExitCode> {
  const { out } = context;
  const { keys, access } = await openFolder(out, given, given.dryRun ? 'read' : 'revoke');
  const { role, name } = await keys.find(access, given);
  if (role === 'key') await refuseControllerKey(access, name, given.understood);
  const revoke = (through: Access): Promise<Revoked> => keys.revoke(through, { role, name }, Date.now());
  const plan = role === 'controller' ? await planRevocation(context, access, name) : null;
  if (given.dryRun) return showDryRun(out, access, given, plan ?? `Revoke ${role} ${name}`);
  if (plan !== null) return report(out, access, given, await takeKey(context, access, given, plan, revoke));
  return report(out, access, given, { ...(await out.during('Revoking', revoke(access))), operation: null });
}

/** @throws QuorateError `check-failed` for one of a controller's two keys, which may be the key in use. */
async function refuseControllerKey(access: Access, publicKey: string, understood: string | undefined): Promise<void> {
  const holder = access.deployment.identities.find((each) => keysOf(each).includes(publicKey));
  if (holder?.role !== 'controller' || understood === holder.name) return;
  if (await (await operatorMode()).isUnusedKey(access, publicKey)) return;
  throw new QuorateError('check-failed', `controller ${holder.name} may be using this key; it is still valid`, {
    remedy: `Finish its rotation: \`quorate auth rotate controller ${shellOperands(holder.name, ` --drop-old${flagsOf(access).dirAndNats}`)}\`. If the key was stolen and must be revoked immediately: \`${namedInScript(holder.name)}\`.`,
  });
}

function report(
  out: Output,
  access: Access,
  { role, name }: { role: string; name: string },
  revoked: Recorded<Revoked>,
): ExitCode {
  const { marked, ...applied } = revoked;
  const isUntold = marked instanceof QuorateError;
  const refusedToo = marked === null || isUntold ? '' : '; the controllers refuse it';
  refuseWithoutEffect(access, applied, `${role} ${name} may still connect${refusedToo}`);
  const code = exitCodeOf(applied);
  const again = (options = ''): string =>
    `quorate auth revoke ${role} ${shellOperands(name, `${flagsOf(access).dirAndNats}${options}`)}`;
  const outcome = {
    done: `${role} ${name} is revoked`,
    pending:
      applied.doubt === undefined
        ? `the key ${role === 'key' ? '' : `of ${role} `}${name} may still work on servers that lack the change`
        : `${role} ${name} may still have a valid key`,
    again,
  };
  const repair =
    applied.doubt === undefined
      ? [`    quorate model update router ${shellOperands(name, ' --set disabled=true')}`]
      : [];
  const lines = [
    ...appliedLines(out, access, applied, outcome),
    ...operationLines(revoked),
    ...(marked === null || isUntold ? [] : ['  the controllers refuse it too']),
    ...(isUntold ? [`  ${pending(out, `the controllers could not be notified: ${marked.message}`)}`, ...repair] : []),
  ];
  out.result({ role, name, ...appliedJson(applied), model: isUntold ? 'not-told' : marked }, () =>
    out.aimed(lines.join('\n')),
  );
  for (const sentence of applied.unchecked ?? []) out.warn(sentence);
  if (role === 'controller' && modeOf(access).signsKeys) out.note(remainingAccess);
  return code;
}

export async function pushKeys({ out }: CommandContext, given: FolderOptions): Promise<ExitCode> {
  const { keys, access } = await openFolder(out, given, 'revoke');
  const {
    replaced,
    unconfirmed = [],
    cutOff = [],
    ...applied
  } = await out.during('Pushing', keys.push(access, Date.now()));
  refuseWithoutEffect(access, applied, 'the accounts are not in effect');
  const isUnread = replaced instanceof QuorateError;
  out.result(
    {
      ...appliedJson(applied),
      replacedKeys: isUnread ? null : replaced,
      unconfirmedRouters: unconfirmed,
      cutOffLeaves: cutOff,
    },
    () => [
      ...appliedLines(out, access, applied, {
        done: 'the NATS servers are up to date',
        pending: 'not every NATS server is known to be up to date',
      }),
      ...(isUnread
        ? [
            `  ${pending(out, `keys that routers have replaced may still work, because the controllers did not list them: ${replaced.message}`)}`,
          ]
        : []),
      ...(isUnread || replaced === 0 ? [] : [`  revoked: ${plural(replaced, 'key')} that routers have replaced`]),
      ...cutOff.map(
        (leaf) =>
          `  ${pending(out, `leaf node ${leaf} runs without a valid link, so its routers are cut off: run \`quorate auth leaf ${shellOperands(leaf, flagsOf(access).dirAndNats)}\`, copy the files, and restart its server`)}`,
      ),
      ...unconfirmed.map(
        (router) =>
          `  ${pending(out, `the old key of ${router} stays valid, because its rotation has not finished: run \`quorate router rotate\` there again`)}`,
      ),
    ],
  );
  return isConfirmed(applied) && !isUnread && cutOff.length === 0 ? 0 : 1;
}
