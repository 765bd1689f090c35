/** `quorate deploy add` and `quorate deploy remove`: change the hosts of a planned cluster. */

import { setTimeout as sleep } from 'node:timers/promises';
import { refuseUnwritable } from '../../../../messaging/files/new-folder.js';
import { shellOperands } from '../../../../messaging/util/shell-word.js';
import { QuorateError, toQuorateError } from '../../../../messaging/wire/errors.js';
import { nodeIdSchema } from '../../../../messaging/wire/identifiers.js';
import type { WorkflowParameters } from '../../../../messaging/wire/schemas/operations.js';
import { accessTo, flagsOf } from '../../../admin/auth/access.js';
import { serversOf } from '../../../admin/auth/deployment.js';
import { isConfirmed, testedSentence } from '../../../admin/auth/effect.js';
import { folderFlags } from '../../../admin/auth/folder-flags.js';
import { hostSchema } from '../../../admin/auth/host.js';
import { answeringServers, openKeys, operatorMode, revokeKeys } from '../../../admin/auth/keys.js';
import {
  bundleFileOf,
  type HostsPlan,
  hasHostOperator,
  hostOperatorOf,
  type PlannedHost,
  readHostsPlan,
  writePlan,
} from '../../../admin/auth/plan-file.js';
import type { AuthStore } from '../../../admin/auth/store.js';
import { plannedHost, withHost, withoutHost } from '../../../deploy/plan.js';
import { clientSettings, dryRunSetting, setting, switchSetting, yesSetting } from '../../config/common.js';
import { type SettingValues, text } from '../../config/setting.js';
import { confirm, isOutdated } from '../../output/confirm.js';
import { Output } from '../../output/output.js';
import { acceptUntestedSetting, adviceLines, done, folderSetting, openStore, remainingAccess } from '../auth/common.js';
import { defineFolderCommand } from '../auth/folder-command.js';
import { planRevocation, takeKey } from '../auth/key-workflow.js';
import { always, argument, type CommandContext, type ExitCode, usageError } from '../command.js';
import { inScriptOf, refuseUnconfirmed, understoodSettings } from '../operations/confirm-flags.js';
import { operationSettings, runOperation } from '../operations/operation-flow.js';
import { type Session, withSession } from '../session.js';
import { clusterFindings, workflowOf } from './add-checks.js';
import {
  detourOf,
  hostTimeoutSetting,
  installLines,
  keepContext,
  refuseOtherCluster,
  refuseUnreachable,
  requireChecks,
  sshUserSchema,
  warnOfAuthority,
} from './common.js';
import { currentPlan } from './current-plan.js';

const shared = {
  directory: folderSetting,
  acceptsUntested: acceptUntestedSetting,
  dryRun: dryRunSetting(),
  yes: yesSetting,
  verbose: operationSettings.verbose,
  ...understoodSettings,
  ...clientSettings,
} as const;
type Given = SettingValues<typeof shared>;

const bundles = () => import('../../../deploy/write-bundles.js');
const lookEveryMs = 200;

export const deployAddCommand = defineFolderCommand({
  path: ['deploy', 'add'],
  summary: 'Add a host to a planned cluster, or replace one',
  description:
    'Checks the cluster, writes the bundle of the new host, and installs it there with --ssh, or waits while you do. Then it joins the new controller, with the checks and the confirmation of `quorate members join`. With --replaces it runs `quorate members replace` instead, and revokes the key of the old controller, which may be dead. Nothing changes on the other hosts. If it is interrupted, run it again.',
  changes: always,
  args: {
    address: argument({
      placeholder: 'HOST',
      required: true,
      describe: 'Name or address of the new host',
      schema: hostSchema,
    }),
  },
  settings: {
    id: setting({
      flag: 'id',
      placeholder: 'ID',
      describe: 'Id of the new controller',
      defaultText: 'the first of ctrl1, ctrl2 and so on that was never used',
      schema: text(nodeIdSchema).optional(),
    }),
    replaces: setting({
      flag: 'replaces',
      placeholder: 'ID',
      completes: 'member',
      describe: 'Id of the controller to replace; the new host may have the same address',
      schema: text(nodeIdSchema).optional(),
    }),
    sshUser: setting({
      flag: 'ssh',
      placeholder: 'USER',
      describe: 'Install the bundle through ssh, as root or as a user who may use sudo without a password',
      defaultText: 'you install it',
      schema: sshUserSchema.optional(),
    }),
    hostTimeoutMs: hostTimeoutSetting,
    noWait: switchSetting({
      flag: 'no-wait',
      describe: 'Only write the bundle; run the command again without this flag when the host is installed',
    }),
    ...shared,
  },
  examples: {
    'A fourth host': 'quorate deploy add 10.0.0.4 --ssh root',
    'In place of a host that is lost': 'quorate deploy add 10.0.0.4 --replaces ctrl3',
  },
  async run(context, given) {
    const { out } = context;
    const store = openStore(given.directory);
    refuseUnwritable(store.directory, '--dir');
    const { plan, host } = withHost(await currentPlan(given, store, out), given, store.read());
    refuseUnreachable(plan.hosts.map(({ address }) => address));
    if (given.noWait && given.sshUser !== undefined)
      throw usageError('--ssh and --no-wait contradict each other', 'Give one of them.');
    const waits = !given.noWait && !given.dryRun;
    if (waits) await refuseBeforeWaiting(context, given, store, host);
    const findings = await clusterFindings(context, given, store, host);
    requireChecks(out, findings, given.verbose);
    warnOfAuthority(out, store);
    const { adoptPlan, ensureKey, writeBundle } = await bundles();
    const bundle = bundleFileOf(store, host.id);
    // Merge with the register twice: the bundle needs all revocations, and its keys are recorded before it is installed.
    const folder = { ...accessTo(store, detourOf(given, store)), tlsFirst: given.tlsFirst };
    if (waits) await openKeys(folder, 'use', Date.now());
    const isMember = waits && (await memberIds(context, given)).includes(host.id);
    if (!given.dryRun) {
      await adoptPlan(store, plan, Date.now());
      if (!isMember) await ensureKey(store, host.id, Date.now());
      if ((await writeBundle(store, plan, host, Date.now())) === null)
        throw new QuorateError('not-found', `the key of ${host.id} was revoked`, {
          remedy: `Run \`quorate deploy remove ${shellOperands(host.id, folderFlags(store).dir)}\`, and add the host again.`,
        });
    }
    if (waits) await openKeys(folder, 'use', Date.now());
    const what = `the bundle of ${host.id}${host.replaces === undefined ? '' : `, which replaces ${host.replaces}`}`;
    const head = given.dryRun ? `Nothing was written (--dry-run). It would write ${what}` : done(out, `Wrote ${what}`);
    const byHand = [`${head}. Install it as root:`, ...installLines(host.address, bundle)];
    if (!out.json) out.print(given.sshUser === undefined ? byHand.join('\n') : head);
    const code = waits ? await join(context, given, store, host) : 0;
    if (given.noWait) out.note('Then run this command again without --no-wait, to make it a member.');
    if (out.json) out.printJson({ id: host.id, address: host.address, bundle, joined: waits && code === 0, findings });
    return code;
  },
});

/** Runs early the checks that would otherwise fail only after the operator has installed the host. */
async function refuseBeforeWaiting(context: CommandContext, given: Given, store: AuthStore, host: PlannedHost) {
  refuseOtherCluster(context, given, store);
  const workflow = workflowOf(host);
  refuseUnconfirmed(given, workflow);
  if (!given.yes && !context.out.canAsk)
    throw new QuorateError('not-confirmed', 'cannot ask for confirmation: not a terminal', {
      remedy: `Run it in a terminal, give ${inScriptOf(workflow, host.replaces)} if you are sure, or give --no-wait.`,
    });
  const members = await memberIds(context, given);
  if (host.replaces !== undefined && !members.includes(host.replaces) && !members.includes(host.id))
    throw new QuorateError('not-a-member', `${host.replaces} is not a member of the cluster`, {
      remedy: `Run \`quorate deploy remove ${shellOperands(host.replaces, folderFlags(store).dir)}\`, and add the new host without --replaces.`,
    });
}

function memberIds(context: CommandContext, given: Given): Promise<readonly string[]> {
  return withSession(context, given, async ({ client }) =>
    (await client.request('members.list', {})).members.map(({ id }) => id),
  );
}

async function join(
  context: CommandContext,
  given: Given & { readonly sshUser: string | undefined; readonly hostTimeoutMs: number },
  store: AuthStore,
  host: PlannedHost,
): Promise<ExitCode> {
  if (!(await memberIds(context, given)).includes(host.id)) {
    if (given.sshUser !== undefined) {
      const { installThroughSsh } = await import('../../../deploy/ssh.js');
      const bundle = bundleFileOf(store, host.id);
      const options = { ...context, timeoutMs: given.hostTimeoutMs };
      const installing = installThroughSsh({ user: given.sshUser, address: host.address, bundle }, options);
      context.out.note(await context.out.during(`Installing ${host.id} on ${host.address}`, installing));
    }
    await withSession(context, given, (session) =>
      context.out.during(
        `Waiting for ${host.id} to start on ${host.address}`,
        untilHeard(session, host.id, context.signal),
      ),
    );
    const code = await runWorkflow(context, given, workflowOf(host)).catch((error: unknown) => {
      throw notJoined(toQuorateError(error), store, host);
    });
    if (code !== 0) return code;
  }
  if (host.replaces === undefined) {
    if (detourOf(given, store) === undefined) keepContext(context, store, serversOf(store.read()));
    return 0;
  }
  if ((await memberIds(context, given)).includes(host.replaces))
    throw new QuorateError('check-failed', `${host.id} is a member, but ${host.replaces} has not been removed yet`, {
      remedy: `Run \`quorate deploy remove ${shellOperands(host.replaces, folderFlags(store).dir)}\`.`,
    });
  return retire(context, given, store, host.replaces);
}

/** A workflow that refuses to start has changed nothing, but this command has by then issued a key and installed a host. */
function notJoined(error: QuorateError, store: AuthStore, { id, address }: PlannedHost): QuorateError {
  if (error.code !== 'check-failed' && error.code !== 'not-confirmed') return error;
  const cause = error.message.replace('; nothing was changed', '');
  return QuorateError.fromWire({
    ...error.toWire(),
    message: `${cause}; ${id} has a key and runs on ${address}, but has not joined`,
    remedy: `${error.remedy} To continue, run the same command again. To abandon the host: \`quorate deploy remove ${shellOperands(id, folderFlags(store).dir)}\`.`,
  });
}

async function untilHeard({ client }: Session, id: string, signal: AbortSignal): Promise<void> {
  let statuses = 0;
  const stop = client.watchStatus(({ node, state }) => {
    if (node === id && state !== 'starting') statuses += 1;
  });
  // Wait for a few statuses. By then, the new NATS server has routes to all other servers, and the leader has received
  // the controller's status too.
  while (statuses < 3) await sleep(lookEveryMs, undefined, { signal }).catch(() => Promise.reject(signal.reason));
  stop();
}

/**
 * Runs a workflow. With --json, the operation's output is suppressed, because the command prints one document of its
 * own.
 */
function runWorkflow(context: CommandContext, given: Given, workflow: WorkflowParameters): Promise<ExitCode> {
  const { io, json } = context.out;
  const silent = new Output({ ...io, stdout: { write: () => true } }, { json, quiet: true, noColor: true });
  const settings = { ...given, detach: false, requestId: undefined };
  return runOperation(json ? { ...context, out: silent } : context, settings, workflow);
}

/**
 * Revokes the key of a controller that is not a member, and removes its host from the plan.
 * @param leaving all hosts that the command removes, whose NATS servers need not confirm the revocation
 * @param servers the servers through which to reach the controllers
 */
async function retire(
  context: CommandContext,
  given: Given,
  store: AuthStore,
  id: string,
  { leaving = [id], servers }: { readonly leaving?: readonly string[]; readonly servers?: readonly string[] } = {},
): Promise<ExitCode> {
  const { out } = context;
  const { adoptHosts } = await bundles();
  const before = readHostsPlan(store);
  const detour = detourOf(given, store);
  const access = { ...accessTo(store, detour), acceptsUntested: given.acceptsUntested, tlsFirst: given.tlsFirst };
  // The operator has already confirmed the removal, but that confirmation must not override a failed check of the
  // revocation.
  const confirmed = { ...given, yes: true, understood: undefined };
  const revokeCommand = (options = ''): string =>
    `quorate auth revoke controller ${shellOperands(id, `${flagsOf(access).dirAndNats}${options}`)}`;
  const reaching = { ...access, servers: servers ?? access.servers };
  const staying = (): HostsPlan => leaving.reduce(withoutHost, readHostsPlan(store));
  const plan = { ...(await planRevocation(context, reaching, id)), overriddenBy: revokeCommand };
  const revoked = await takeKey(context, reaching, confirmed, plan, async (guarded) => {
    // Remove the host from the list of NATS servers first, so that the revocation does not wait for its server.
    await adoptHosts(store, staying(), Date.now());
    return revokeKeys({ ...guarded, ...accessTo(store, detour) }, { role: 'controller', name: id }, Date.now());
  });
  if (hasHostOperator(store.read(), id)) {
    const who = hostOperatorOf(id);
    const tested = await revokeKeys({ ...access, ...accessTo(store, detour) }, who, Date.now());
    if (!isConfirmed(tested)) out.warn(`the read-only key ${who.name} may still work: ${testedSentence(tested)}`);
  }
  // The plan changes last, so that an interrupted command still finds the host when it is repeated.
  writePlan(store, withoutHost(readHostsPlan(store), id));
  await adoptHosts(store, staying(), Date.now());
  await (await operatorMode()).deliverHosts({ ...access, ...accessTo(store, detour) });
  if (detour === undefined) keepContext(context, store, serversOf(store.read()));
  if (!isConfirmed(revoked))
    throw new QuorateError(
      'operation-failed',
      `${id} is not a member, but its key may still work: ${testedSentence(revoked)}`,
      { remedy: adviceLines(access, revoked, revokeCommand).join(' ') },
    );
  if (!out.json) out.print(done(out, `The key of ${id} is revoked (${testedSentence(revoked)})`));
  for (const line of retirementAdvice(before, id, folderFlags(store).dir)) out.note(line);
  return 0;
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

export const deployRemoveCommand = defineFolderCommand({
  path: ['deploy', 'remove'],
  summary: 'Remove a host from a planned cluster, and revoke its key',
  description:
    'If its controller is a member, this first runs `quorate members remove`, with its checks and its confirmation. It also undoes a `quorate deploy add` whose host was never installed. The host itself need not run. Name all lost hosts in one command, so that it does not wait for their NATS servers. To confirm the removal of several members in a script, separate their ids by commas in --i-understand.',
  changes: always,
  args: {
    ids: argument({
      placeholder: 'ID',
      required: true,
      repeatable: true,
      usage: 'ID',
      completes: 'controller',
      describe: 'Id of the controller on that host. Several may be given',
      schema: nodeIdSchema.array(),
    }),
  },
  settings: shared,
  examples: {
    'Preview the effect': 'quorate deploy remove ctrl4 --dry-run',
    'In a script': 'quorate deploy remove ctrl4 --yes --i-understand ctrl4',
    'The hosts that a recovery has left behind': 'quorate deploy remove ctrl2 ctrl3',
  },
  async run(context, given) {
    const { out } = context;
    const store = openStore(given.directory);
    const folder = { ...accessTo(store, detourOf(given, store)), tlsFirst: given.tlsFirst };
    // Each attempt to connect to a lost host would cost a timeout.
    const answering = await answeringServers(folder);
    const servers = answering.length > 0 ? answering : undefined;
    const plan = await currentPlan(given, store, out, servers);
    const named = [...new Set(given.ids)];
    // An interrupted command may have retired some of its hosts.
    const left = named.filter((id) => !plan.retired.includes(id));
    const hosts = (left.length > 0 ? left : named).map((id) => plannedHost(plan, id));
    refuseUnwritable(store.directory, '--dir');
    refuseOtherCluster(context, given, store);
    const nats = given.nats.filter((server) => answering.includes(server) || !folder.servers.includes(server));
    const narrowed = { ...given, nats: nats.length > 0 ? nats : given.nats };
    const leaving: string[] = [];
    const failures: unknown[] = [];
    const keep = (error: unknown): void => void failures.push(error);
    let code: ExitCode = 0;
    for (const host of hosts) {
      const understood = given.understood?.split(',').includes(host.id) ? host.id : given.understood;
      code = (await leaveCluster(context, { ...narrowed, understood }, host).catch(keep)) ?? 1;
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
  },
});

/** Has the operator confirm the removal of a host, and removes its controller if that is a member. */
async function leaveCluster(context: CommandContext, given: Given, { id, address }: PlannedHost): Promise<ExitCode> {
  const { out } = context;
  const remove = () => runWorkflow(context, given, { workflow: 'remove', node: id });
  const isMember = async () => (await memberIds(context, given)).includes(id);
  if (await isMember()) {
    const code = await remove();
    if (given.dryRun && !out.json) out.print(`Afterwards it would revoke the key of ${id}, which cannot be undone.`);
    return code;
  }
  const purpose = `revoke the key of ${id} on ${address}, which is not a member`;
  if (given.dryRun) {
    if (!out.json) out.print(`Nothing was changed (--dry-run). It would ${purpose}.`);
    return 0;
  }
  await confirm(context, { action: 'remove', word: id, purpose, yes: given.yes });
  const compare = async () => ((await isMember()) ? [`${id} has become a member`] : []);
  return (await isOutdated(out, given.yes, compare)) ? remove() : 0;
}
