/** `quorate auth revoke` and `quorate auth push`: revoke keys, and bring the NATS servers up to date. */

import { rmSync } from 'node:fs';
import { QuorateError } from '../../../../messaging/errors.js';
import { shellOperands } from '../../../../messaging/util/shell-word.js';
import { plural } from '../../../../messaging/util/words.js';
import { type Access, flagsOf } from '../../../admin/auth/access.js';
import {
  type Deployment,
  hasToken,
  isOperatorMode,
  known,
  managedRoles,
  wasRevoked,
  withRevocation,
} from '../../../admin/auth/deployment.js';
import { appliedJson, isConfirmed } from '../../../admin/auth/effect.js';
import { operatorMode, type Revoked, revokeKeys } from '../../../admin/auth/keys.js';
import { changeAndReload } from '../../../admin/auth/reload.js';
import { yesSetting } from '../../config/common.js';
import { choice } from '../../config/setting.js';
import type { Output } from '../../output/output.js';
import { argument, type ExitCode } from '../command.js';
import {
  acceptUntestedSetting,
  accessOf,
  appliedLines,
  exitCodeOf,
  folderSetting,
  nameArgument,
  pending,
  reachSettings,
  refuseWithoutEffect,
  remainingAccess,
} from './common.js';
import { defineFolderCommand } from './folder-command.js';
import {
  keyWorkflowSettings,
  operationLines,
  planRevocation,
  type Recorded,
  showDryRun,
  takeKey,
} from './key-workflow.js';

const revocable = [...managedRoles, 'leaf'] as const;

export const authRevokeCommand = defineFolderCommand({
  path: ['auth', 'revoke'],
  summary: 'Stop a controller, router, operator or leaf node from connecting',
  description:
    'The NATS servers close its connections at once, and each server is tested. Unreachable servers are listed; in operator mode the exit code is then 1, and the command can be repeated. A router is also disabled in the model, so that all controllers refuse it, count the messages that it still sends, and report them. For a controller, this is an operation whose checks fail if the cluster would lose its quorum: first remove it with `quorate members remove ID`.',
  args: {
    role: argument({
      placeholder: 'ROLE',
      required: true,
      choices: [...revocable],
      describe: 'controller, router, operator or leaf',
      schema: choice(revocable),
    }),
    name: nameArgument,
  },
  settings: {
    directory: folderSetting,
    ...reachSettings,
    acceptsUntested: acceptUntestedSetting,
    ...keyWorkflowSettings,
  },
  examples: [
    { comment: 'A router that was stolen', line: 'quorate auth revoke router edge-7' },
    { comment: 'An operator who has left', line: 'quorate auth revoke operator bob' },
    { comment: 'Does the cluster still need it?', line: 'quorate auth revoke controller ctrl3 --dry-run' },
  ],
  async run(context, given) {
    const { role, name } = given;
    const access = accessOf(given);
    const { out } = context;
    await refuseUnknown(access, role, name);
    const revoke = (through: Access): Promise<Revoked> =>
      role === 'leaf' ? revokeLeaf(through, name, Date.now()) : revokeKeys(through, { role, name }, Date.now());
    const plan = role === 'controller' ? await planRevocation(context, access, name) : null;
    if (given.dryRun) return showDryRun(out, access, given, plan ?? `Revoke ${role} ${name}`);
    if (plan !== null) return report(out, access, given, await takeKey(context, access, given, plan, revoke));
    return report(out, access, given, { ...(await out.during('Revoking', revoke(access))), operation: null });
  },
});

/** @throws QuorateError `not-found` */
async function refuseUnknown({ deployment }: Access, role: (typeof revocable)[number], name: string): Promise<void> {
  // In operator mode, routers are recorded in the model rather than in the folder, and a revocation may be repeated.
  if (isOperatorMode(deployment) && (role === 'router' || wasRevoked(deployment, { role, name }))) return;
  if (role === 'router' && hasToken(deployment, name)) return;
  if (role === 'leaf') (await operatorMode()).knownLeaf(deployment, name);
  else known(deployment, role, name);
}

async function revokeLeaf(access: Access, name: string, now: number): Promise<Revoked> {
  const { knownLeaf, leafFolder, push, withLeaf } = await operatorMode();
  const change = (held: Deployment) => {
    if (wasRevoked(held, { role: 'leaf', name })) return { deployment: held, keys: [] };
    const { linkKey, previousKeys } = knownLeaf(held, name);
    const revocation = { role: 'leaf', name, publicKey: linkKey, revokedAt: now } as const;
    return { deployment: withRevocation(withLeaf(held, name, null), revocation), keys: [linkKey, ...previousKeys] };
  };
  const applied = await push(access, { change, revokesLinks: true }, now);
  rmSync(leafFolder(access.store, name), { recursive: true, force: true });
  return { ...applied, marked: null };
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
  // If the model could not be reached, the revocation may miss keys that the controllers have signed.
  const isIncomplete = isUntold && isOperatorMode(access.deployment);
  const status = isIncomplete && isConfirmed(applied) ? 'unknown' : applied.status;
  const code = exitCodeOf(access, { ...applied, status });
  const again = (options = ''): string =>
    `quorate auth revoke ${role} ${shellOperands(name, `${flagsOf(access).dirAndNats}${options}`)}`;
  if (out.json) {
    out.printJson({ role, name, ...appliedJson({ ...applied, status }), model: isUntold ? 'not-told' : marked });
    return code;
  }
  const [first = '', ...rest] = appliedLines(out, access, applied, {
    done: `${role} ${name} is revoked`,
    pending: `the key of ${role} ${name} may still work on servers that lack the change`,
    again,
  });
  const repair = isIncomplete
    ? `When the controllers are reachable: ${again()}`
    : `quorate model update router ${shellOperands(name, ' --set disabled=true')}`;
  const lines = [
    isIncomplete ? pending(out, `router ${name} may still have a valid key, which only the controllers know`) : first,
    ...rest,
    ...operationLines(revoked),
    ...(marked === null || isUntold ? [] : ['  the controllers refuse it too']),
    ...(isUntold
      ? [`  ${pending(out, `the controllers could not be notified: ${marked.message}`)}`, `    ${repair}`]
      : []),
  ];
  out.print(lines.join('\n'));
  if (role === 'controller' && isOperatorMode(access.deployment)) out.note(remainingAccess);
  return code;
}

export const authPushCommand = defineFolderCommand({
  path: ['auth', 'push'],
  summary: 'Bring the NATS servers up to date with the folder, and test each server',
  description:
    'In operator mode, it sends all revocations to the servers and leaf nodes, including those of the keys that routers have replaced with `quorate router rotate`. The exit code is 1 if a server was unreachable, or if the controllers could not list those keys. After an upgrade it also renews the permissions; the clients of a role whose permissions have changed then reconnect once. With static keys, it writes nats/accounts.conf again and reloads the servers.',
  settings: {
    directory: folderSetting,
    ...reachSettings,
    acceptsUntested: acceptUntestedSetting,
    yes: yesSetting,
  },
  examples: [
    { comment: 'After routers have rotated their keys, or a leaf node was disconnected', line: 'quorate auth push' },
  ],
  async run({ out }, given) {
    const access = accessOf(given);
    const now = Date.now();
    const pushing = isOperatorMode(access.deployment)
      ? (await operatorMode()).synchronise(access, now)
      : changeAndReload(access, (held) => held, now).then((applied) => ({ ...applied, replaced: 0 }));
    const { replaced, ...applied } = await out.during('Pushing', pushing);
    refuseWithoutEffect(access, applied, 'the accounts are not in effect');
    const isUnread = replaced instanceof QuorateError;
    if (out.json) out.printJson({ ...appliedJson(applied), replacedKeys: isUnread ? null : replaced });
    else
      out.print(
        [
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
        ].join('\n'),
      );
    return isUnread ? 1 : exitCodeOf(access, applied);
  },
});
