/** Removes hosts from a planned cluster, and revokes their keys. */

import { heldBy } from '../../../messaging/rules/registers/key-register.js';
import { shellOperands } from '../../../messaging/util/shell-word.js';
import { QuorateError, toQuorateError } from '../../../messaging/wire/errors.js';
import type { WorkflowParameters } from '../../../messaging/wire/schemas/operations.js';
import { accessTo, flagsOf } from '../../auth/access.js';
import { isConfirmed, testedSentence } from '../../auth/effect.js';
import { planRevocation, takeKey } from '../../auth/flows/key-workflow.js';
import { adviceLines, type FolderOptions, remainingAccess } from '../../auth/flows/outcome.js';
import { type Deployment, serversOf } from '../../auth/folder/deployment.js';
import { folderFlags } from '../../auth/folder/folder-flags.js';
import { entriesOf, unexplainedKey } from '../../auth/folder/key-entries.js';
import {
  type HostsPlan,
  hasHostOperator,
  hostOperatorOf,
  type PlannedHost,
  readHostsPlan,
  writePlan,
} from '../../auth/folder/plan-file.js';
import { AuthStore } from '../../auth/folder/store.js';
import { answeringServers, operatorMode, revokeKeys } from '../../auth/keys.js';
import { runOperation } from '../../operations/run.js';
import { type ClientSettings, withSession } from '../../session/session.js';
import { type CheckFlags, confirm, replanning } from '../../terminal/confirm.js';
import type { CommandContext, ExitCode } from '../../terminal/context.js';
import { done } from '../../terminal/output.js';
import { plannedHost, withoutHost } from '../plan/plan.js';
import { adoptHosts } from '../plan/write-bundles.js';
import {
  currentPlan,
  detourOf,
  folderAccess,
  keepContext,
  refuseOtherCluster,
  refuseUnwritableFolder,
} from './folder.js';

export type HostOptions = ClientSettings & CheckFlags & FolderOptions;

export async function removeHosts(
  context: CommandContext,
  given: HostOptions & { readonly ids: readonly string[] },
): Promise<ExitCode> {
  const { out } = context;
  const store = new AuthStore(given.directory);
  const folder = folderAccess(given, store);
  // Each attempt to connect to a lost host would cost a timeout.
  const answering = await answeringServers(folder);
  const servers = answering.length > 0 ? answering : undefined;
  const plan = await currentPlan(given, store, out, servers);
  const named = [...new Set(given.ids)];
  // An interrupted command may have retired some of its hosts.
  const left = named.filter((id) => !plan.retired.includes(id));
  const hosts = (left.length > 0 ? left : named).map((id) => plannedHost(plan, id));
  refuseUnwritableFolder(context.out, store, given.dryRun);
  refuseOtherCluster(context, given, store);
  const nats = given.nats.filter((server) => answering.includes(server) || !folder.servers.includes(server));
  const narrowed = { ...given, nats: nats.length > 0 ? nats : given.nats };
  const leaving: string[] = [];
  const failures: unknown[] = [];
  const keep = (error: unknown): void => void failures.push(error);
  let code: ExitCode = 0;
  for (const host of hosts) {
    const understood = given.understood?.split(',').includes(host.id) ? host.id : given.understood;
    code = (await replanning(() => leaveCluster(context, { ...narrowed, understood }, host)).catch(keep)) ?? 1;
    if (code !== 0) break;
    leaving.push(host.id);
  }
  const retired = given.dryRun ? [] : leaving;
  // A key that may still work somewhere is no reason to leave the next one valid.
  for (const id of retired)
    if (!context.signal.aborted) await retire(context, given, store, id, { leaving, servers }).catch(keep);
  if (code === 0) context.signal.throwIfAborted();
  for (const error of failures.slice(1)) out.warn(toQuorateError(error).message);
  if (failures.length > 0) throw failures[0];
  const results = hosts.map(({ id, address }) => ({ id, address, removed: retired.includes(id) }));
  if (out.json) out.printJson({ ...results[0], hosts: results });
  return code;
}

/** Has the operator confirm the removal of a host, and removes its controller if that is a member. */
async function leaveCluster(
  context: CommandContext,
  given: HostOptions,
  { id, address }: PlannedHost,
): Promise<ExitCode> {
  const { out } = context;
  const isMember = async () => (await memberIds(context, given)).includes(id);
  if (await isMember()) {
    const code = await runWorkflow(context, given, { workflow: 'remove', node: id });
    if (given.dryRun && !out.json) out.print(`Afterwards it would revoke the key of ${id}, which cannot be undone.`);
    return code;
  }
  const purpose = `revoke the key of ${id} on ${address}, which is not a member`;
  if (given.dryRun) {
    if (!out.json) out.print(`Nothing was changed (--dry-run). It would ${purpose}.`);
    return 0;
  }
  const recheck = async () => ((await isMember()) ? [`${id} has become a member`] : []);
  await confirm(context, { action: 'remove', word: id, purpose, yes: given.yes, recheck });
  return 0;
}
export function memberIds(context: CommandContext, given: HostOptions): Promise<readonly string[]> {
  return withSession(context, given, async ({ client }) =>
    (await client.request('members.list', {})).members.map(({ id }) => id),
  );
}

/**
 * Runs a workflow. With --json, the operation's output is suppressed, because the command prints one document of its
 * own.
 */
export function runWorkflow(
  context: CommandContext,
  given: HostOptions,
  workflow: WorkflowParameters,
): Promise<ExitCode> {
  const settings = { ...given, detach: false, requestId: undefined };
  return runOperation({ ...context, out: context.out.ofStep() }, settings, workflow);
}

/**
 * Revokes the key of a controller that is not a member, and removes its host from the plan.
 * @param leaving all hosts that the command removes, whose NATS servers need not confirm the revocation
 * @param servers the servers through which to reach the controllers
 */
export async function retire(
  context: CommandContext,
  given: HostOptions,
  store: AuthStore,
  id: string,
  { leaving = [id], servers }: { readonly leaving?: readonly string[]; readonly servers?: readonly string[] } = {},
): Promise<ExitCode> {
  const { out } = context;
  const before = readHostsPlan(store);
  const detour = detourOf(given, store);
  const access = { ...accessTo(store, detour), acceptsUntested: given.acceptsUntested, tlsFirst: given.tlsFirst };
  // The operator has already confirmed the removal, but that confirmation must not override a failed check of the
  // revocation.
  const confirmed = { ...given, yes: true, understood: undefined };
  const revocationOf =
    (role: string, name: string) =>
    (options = ''): string =>
      `quorate auth revoke ${role} ${shellOperands(name, `${flagsOf(access).dirAndNats}${options}`)}`;
  const revokeCommand = revocationOf('controller', id);
  const reaching = { ...access, servers: servers ?? access.servers };
  const staying = (): HostsPlan => leaving.reduce(withoutHost, readHostsPlan(store));
  const plan = { ...(await planRevocation(context, reaching, id)), overriddenBy: revokeCommand };
  const revoked = await takeKey(context, reaching, confirmed, plan, async (guarded) => {
    // Remove the host from the list of NATS servers first, so that the revocation does not wait for its server.
    await adoptHosts(store, staying(), Date.now());
    return revokeKeys({ ...guarded, ...accessTo(store, detour) }, { role: 'controller', name: id }, Date.now());
  });
  const reader = hostOperatorOf(id);
  const ofReader = mayHaveHostOperator(store.read(), id)
    ? await revokeKeys({ ...access, ...accessTo(store, detour) }, reader, Date.now())
    : undefined;
  // The plan changes last, so that an interrupted command still finds the host when it is repeated.
  writePlan(store, withoutHost(readHostsPlan(store), id));
  await adoptHosts(store, staying(), Date.now());
  await (await operatorMode()).deliverHosts({ ...access, ...accessTo(store, detour) });
  if (detour === undefined) keepContext(context, store, serversOf(store.read()));
  const unconfirmed = [
    { key: 'its key', applied: revoked, command: revokeCommand },
    { key: `its read-only key ${reader.name}`, applied: ofReader, command: revocationOf(reader.role, reader.name) },
  ].flatMap(({ applied, ...rest }) => (applied === undefined || isConfirmed(applied) ? [] : { ...rest, applied }));
  const [first, ...others] = unconfirmed;
  if (first !== undefined) {
    const tested = first.applied.doubt === undefined ? `: ${testedSentence(first.applied)}` : '';
    const remedy = [
      ...adviceLines(access, first.applied, first.command),
      ...others.map(({ key, command }) => `The same holds for ${key}: \`${command()}\``),
    ];
    throw new QuorateError('operation-failed', `${id} is not a member, but ${first.key} may still work${tested}`, {
      remedy: remedy.join('\n'),
    });
  }
  if (!out.json) out.print(done(out, `The key of ${id} is revoked (${testedSentence(revoked)})`));
  for (const line of retirementAdvice(before, id, folderFlags(store).dir)) out.note(line);
  return 0;
}

/**
 * Whether the host may have an operator key. The folder treats a key that the servers refuse as revoked, but another copy of
 * the folder may have replaced that key.
 */
function mayHaveHostOperator(deployment: Deployment, id: string): boolean {
  const reader = hostOperatorOf(id);
  return (
    hasHostOperator(deployment, id) || unexplainedKey(heldBy(entriesOf(deployment), reader))?.access === reader.access
  );
}

/** What is left to do on the host of a retired controller. A member may run at the same address, and must be kept. */
export function retirementAdvice({ hosts }: HostsPlan, id: string, dirFlag: string): readonly string[] {
  const address = hosts.find((host) => host.id === id)?.address;
  const other = hosts.find((host) => host.id !== id && host.address === address);
  if (other !== undefined)
    return [
      `${other.address} is the host of ${other.id}, so leave it as it is.`,
      `If ${id} had another disk, wipe that one: it holds the key that signs routers and the certificate of a NATS server, which cannot be revoked. If it was compromised, see "Replacing all keys" in docs/guides/security.md.`,
    ];
  return [
    `If the host of ${id} still runs, remove its services there: quorate deploy uninstall`,
    `To take its NATS server out of the settings of the other hosts: quorate deploy renew --ssh USER${dirFlag}`,
    remainingAccess,
  ];
}
