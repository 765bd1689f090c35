/** Gives out a key, or a token with which a router enrols its own. */

import { readTextFile } from '../../../messaging/files/text-file.js';
import type { OperatorAccess } from '../../../messaging/nats/credentials/permissions.js';
import { accessIn, asRecorded, heldBy } from '../../../messaging/rules/registers/key-register.js';
import { shellOperands } from '../../../messaging/util/shell-word.js';
import { type CommandContext, usageError } from '../../terminal/context.js';
import { done } from '../../terminal/output.js';
import { type Access, flagsOf, keyPathOf, withControllers } from '../access.js';
import { appliedJson } from '../effect.js';
import { markEnrolled, notEnabled } from '../enrolment/model-mark.js';
import { encodeToken } from '../enrolment/token.js';
import { known, type ManagedRole, nameSchemaOf, serversOf, wasRevoked } from '../folder/deployment.js';
import { entriesOf } from '../folder/key-entries.js';
import { modeOf } from '../folder/mode.js';
import type { WantedScope, Who } from '../key-manager.js';
import { isPortForward } from '../kubernetes-access.js';
import { isCopiedByHand, reloadCommandRemedy } from '../static/reload.js';
import { appliedLines, connectionFlags, type FolderOptions, openFolder, refuseWithoutEffect } from './outcome.js';

type AddOptions = FolderOptions &
  Pick<Who, 'role' | 'name' | 'scope'> & { readonly access?: OperatorAccess; readonly publicKey?: string };

const ownPartNote =
  'Its key can read only its own part of the model. For a program that reads more, give --scope whole.';

export async function addKey({ out }: CommandContext, given: AddOptions): Promise<void> {
  const { role, name, scope } = given;
  checkName(role, name);
  if (given.access !== undefined && role !== 'operator')
    throw usageError('--access is for operators', `Leave out --access: the role of a ${role} decides what it may do.`);
  if (scope !== undefined && role !== 'router') throw usageError('--scope is for routers', 'Leave out --scope.');
  const access: OperatorAccess | undefined = role === 'operator' ? (given.access ?? 'read-only') : undefined;
  const { keys, access: folder } = await openFolder(out, given, 'use');
  const applied = await keys.add(folder, { role, name, scope, ...asRecorded(access) }, given.publicKey, Date.now());
  refuseWithoutEffect(folder, applied, `${role} ${name} cannot connect yet`);
  // If the router was revoked earlier, mark it as enrolled again. Otherwise the controllers would keep refusing it.
  if (role === 'router' && folder.deployment.revoked.some((each) => each.role === role && each.name === name)) {
    const failure = await withControllers(folder, (client) => markEnrolled(client, name));
    if (failure !== undefined) out.warn(notEnabled(name, failure));
  }
  if (role === 'operator' && given.access === undefined) warnOfDefaultAccess(out, folder, name);
  const seedFile = given.publicKey === undefined ? keyPathOf(folder, given) : null;
  const { signsKeys } = modeOf(folder);
  const jwtFile = signsKeys && seedFile === null ? folder.store.jwtFile(given) : undefined;
  const { publicKey } = known(folder.store.read(), role, name);

  const who = `${role} ${name}${access === undefined ? '' : ` (${access})`}`;
  const outcome = { done: `${who} may connect`, pending: `${who} may connect to the servers that have the change` };
  const json = { role, name, access: access ?? null, publicKey, seedFile, jwtFile, ...appliedJson(applied) };
  out.result(json, () => [
    ...(signsKeys
      ? [done(out, `${who} has a key; ${applied.reload.sentence}`)]
      : appliedLines(out, folder, applied, outcome)),
    ...(seedFile === null ? [] : [`  ${connectionFlags(folder, { role, name })}`]),
    ...(jwtFile === undefined ? [] : [`  its JWT, for a creds file with its own seed: ${jwtFile}`]),
  ]);
  if (entriesOf(folder.store.read()).some((each) => each.publicKey === publicKey && each.scope === 'own'))
    out.note(ownPartNote);
}

/** A key that replaces a revoked one does not inherit its access. A folder with static keys does not record what that was. */
function warnOfDefaultAccess(out: CommandContext['out'], folder: Access, name: string): void {
  const [last] = heldBy(entriesOf(folder.deployment), { role: 'operator', name }).toSorted(
    (a, b) => b.serial - a.serial,
  );
  const before = last && accessIn(last);
  const isNew = last === undefined && !wasRevoked(folder.deployment, { role: 'operator', name });
  if (isNew || before === 'read-only') return;
  const { dirAndNats } = flagsOf(folder);
  const again = ` --access ${before ?? 'LEVEL'}${dirAndNats}`;
  out.warn(
    `the new key of ${name} has read-only access, ${before === undefined ? 'whatever the revoked key had' : `but the revoked key had ${before} access`}. To change that: \`quorate auth revoke operator ${shellOperands(name, dirAndNats)}\`, then \`quorate auth add operator ${shellOperands(name, again)}\`.`,
  );
}

/** @throws QuorateError `usage` */
function checkName(role: ManagedRole, name: string): void {
  const checked = nameSchemaOf(role).safeParse(name);
  if (!checked.success)
    throw usageError(`NAME: "${name}" ${checked.error.issues[0]?.message ?? 'is not valid'}`, 'Choose another name.');
}

export interface TokenOptions extends FolderOptions {
  readonly name: string;
  /** How long the token is valid, in milliseconds. */
  readonly valid: number;
  readonly scope?: WantedScope;
  readonly routerServers?: readonly string[];
}

export async function issueToken({ out }: CommandContext, given: TokenOptions): Promise<void> {
  const { keys, access } = await openFolder(out, given, 'use');
  const { store, deployment } = access;
  const expiresAt = Date.now() + given.valid;
  const issuing = keys.issueToken(access, { router: given.name, expiresAt, scope: given.scope }, Date.now());
  const { router, told, scope, ...key } = await out.during('Recording the token', issuing);
  const leaves = (deployment.leaves ?? []).filter(({ routers }) => routers.includes(router));
  const ofLeaves = leaves.flatMap(({ host, port }) => serversOf({ hosts: [host], port }));
  // Only a router on this machine can use a port-forward.
  const ofPods =
    given.servers === undefined && access.servers.some((each) => isPortForward(access, each))
      ? serversOf(deployment)
      : [];
  const servers = [...(given.routerServers ?? (ofLeaves.length > 0 ? ofLeaves : [...access.servers, ...ofPods]))];
  const token = encodeToken({
    cluster: deployment.cluster,
    router,
    servers,
    // A leaf node with a generated configuration sends its greeting before the TLS handshake, so `tlsFirst` does not
    // apply to it.
    tlsFirst: (given.tlsFirst && (given.routerServers !== undefined || ofLeaves.length === 0)) || undefined,
    ...key,
    authority: readTextFile(store.authorityFile),
    expiresAt,
  });
  out.result({ router, token, expiresAt, reload: told }, () => token);
  out.note(`It works once, until ${new Date(expiresAt).toISOString()}; ${told.sentence}.`);
  if (scope === 'own') out.note(ownPartNote);
  if (router !== given.name) out.note(`The router ${given.name} has the id ${router}, under which it will connect.`);
  out.note(`The router will connect to ${servers.join(', ')}. To use other addresses, give --router-nats.`);
  if (isCopiedByHand(access))
    out.warn(`the accounts must be copied now, and again when the router has sent its key. ${reloadCommandRemedy}`);
  out.note('On the router: quorate router enrol --token TOKEN --data-dir DIR');
  out.note('Or, to run it there as a service: quorate deploy router --token TOKEN');
}
