/** The procedure that an upgrade and a renewal share: lock the hosts, check, confirm, and change one host at a time. */
import { QuorateError, toQuorateError } from '../../../../messaging/errors.js';
import { fail, warn } from '../../../../messaging/finding.js';
import type { Finding } from '../../../../messaging/schemas/operations.js';
import { refuseUnwritable } from '../../../../messaging/util/new-folder.js';
import { readTextFile } from '../../../../messaging/util/text-file.js';
import { inOrder, plural } from '../../../../messaging/util/words.js';
import { accessTo } from '../../../admin/auth/access.js';
import { isAuthorityDue, renewAuthority } from '../../../admin/auth/authority.js';
import { inOperatorMode } from '../../../admin/auth/deployment.js';
import { folderFlags } from '../../../admin/auth/folder-flags.js';
import { openKeys } from '../../../admin/auth/keys.js';
import type { AuthStore } from '../../../admin/auth/store.js';
import { refuseReadOnly } from '../../../admin/read-only.js';
import { hostOperatorCreds } from '../../../deploy/host-operator.js';
import type { PackageFile } from '../../../deploy/package-file.js';
import { type HostsPlan, plannedHost, readHostsPlan } from '../../../deploy/plan.js';
import { RemoteHost } from '../../../deploy/remote-host.js';
import { endRenewal, recordRenewed, renewedHosts } from '../../../deploy/renewal.js';
import { gatesFinding, hostFinding, inRollingOrder, planFinding } from '../../../deploy/rolling-checks.js';
import { writeBundle } from '../../../deploy/write-bundles.js';
import { confirm } from '../../output/confirm.js';
import { done, openStore } from '../auth/common.js';
import { type CommandContext, followUp, inTarget } from '../command.js';
import { isNewer } from '../operations/upgrade.js';
import { type ClientSettings, originOf, withSession } from '../session.js';
import { detourOf, refuseOtherCluster, requireChecks } from './common.js';
import {
  abandonedOperation,
  awaitRecovery,
  cancelOperation,
  inOperation,
  type Members,
  planRestart,
  readMembers,
  type Watch,
} from './rolling-restart.js';

interface Given extends ClientSettings {
  readonly sshUser: string;
  readonly only: string | undefined;
  readonly hostTimeoutMs: number;
  readonly directory: string;
  readonly dryRun: boolean;
  readonly yes: boolean;
  readonly verbose: boolean;
}

interface Run {
  readonly context: CommandContext;
  readonly given: Given;
  readonly store: AuthStore;
  readonly plan: HostsPlan;
  readonly watch: Watch;
  /** The package to install; null for a renewal. */
  readonly target: PackageFile | null;
  readonly hosts: readonly RemoteHost[];
}

const idsOf = (hosts: readonly { readonly id: string }[]): readonly string[] => hosts.map(({ id }) => id);
const isFailed = ({ outcome }: Finding): boolean => outcome === 'fail';
const byHand = 'see "Without ssh or without a quorum" in docs/guides/deployment.md.';

export async function changeHosts(context: CommandContext, given: Given, target: PackageFile | null): Promise<void> {
  const { out, env, signal } = context;
  const store = openStore(given.directory);
  const plan = readHostsPlan(store);
  const chosen = given.only === undefined ? plan.hosts : [plannedHost(plan, given.only)];
  refuseUnwritable(store.directory, '--dir');
  refuseOtherCluster(context, given, store);
  const timeoutMs = given.hostTimeoutMs;
  const hosts: RemoteHost[] = [];
  let hasAnswered = false;
  try {
    await withSession(context, given, async ({ client, connection }) => {
      const watch = { client, cluster: given.cluster, hosts: plan.hosts, signal, timeoutMs };
      const current = await checkPlan(watch, plan);
      hasAnswered = true;
      if (!given.dryRun) await refuseReadOnly(connection, given);
      if (isFailed(current)) requireChecks(out, [current], given.verbose);
      // Every command locks the hosts in the same order, so one of two simultaneous commands gets all of them.
      for (const host of chosen) {
        const locking = RemoteHost.lock({ ...host, user: given.sshUser }, originOf(), { env, signal, timeoutMs });
        hosts.push(await out.during(`Logging in to ${host.address}`, locking));
      }
      await checkAndChange({ context, given, store, plan, watch, target, hosts }, current);
    });
  } catch (error) {
    if (!hasAnswered) out.note(`If the cluster is down or its certificates have expired, ${byHand}`);
    throw error;
  } finally {
    for (const host of hosts) host.unlock();
  }
}

async function checkPlan({ client }: Watch, plan: HostsPlan): Promise<Finding> {
  return planFinding(plan, idsOf((await client.request('members.list', {})).members));
}

async function checkAndChange(run: Run, planChecked: Finding): Promise<void> {
  const { context, given, watch, target, hosts } = run;
  const { out, signal } = context;
  const members = await readMembers(watch, idsOf(hosts));
  const due = inRollingOrder(
    hosts.filter((host) => isDue(run, host, members)),
    members,
  );
  const abandoned = await abandonedOperation(watch, idsOf(hosts));
  const checked = await out.during('Running the checks', findingsOf(run, due, members));
  const findings = [planChecked, ...checked].filter(
    ({ check }) => abandoned === undefined || check !== 'no-operation-running',
  );
  requireChecks(out, findings, given.verbose);
  const action = target === null ? 'renew' : 'upgrade';
  const count = plural(due.length, 'host');
  const purpose = `${target === null ? `renew the bundles of ${count}` : `install version ${target.version} on ${count}`}${inTarget(context)}`;
  const order = due.map(({ id, planned }) => ({
    id,
    address: planned.address,
    from: members.statuses.get(id)?.version ?? null,
  }));
  const lines = order.map(
    ({ id, address, from }, index) =>
      `  ${index + 1}. ${id} on ${address}, ${from === null ? 'down' : `version ${from}`}${id === members.leader ? ', the leader' : ''}`,
  );
  const preview =
    due.length === 0 ? 'No host needs to change.' : [`\nTo ${purpose}, in this order:`, ...lines, ''].join('\n');
  if (!given.dryRun) {
    out.note(preview);
    if (due.length > 0) await confirm(out, { action, word: given.cluster, purpose, yes: given.yes, signal });
    if (abandoned !== undefined) await cancelOperation(watch, abandoned);
    await changeAll(run, due, members);
  }
  const outcome = target === null ? 'New bundles are installed' : `Version ${target.version} runs`;
  if (out.json) out.printJson({ version: target?.version ?? null, dryRun: given.dryRun, findings, hosts: order });
  else if (given.dryRun) out.print(`${preview}\nNothing was changed (--dry-run).`);
  else out.print(done(out, `${outcome} on ${inOrder(idsOf(hosts))}${inTarget(context)}`));
  if (target !== null && !given.dryRun && given.only === undefined && due.length > 0)
    out.note(
      `To give the existing keys the permissions of this version: quorate auth push${folderFlags(run.store).dir}`,
    );
}

function isDue({ target, store, given }: Run, { id, facts }: RemoteHost, members: Members): boolean {
  if (!members.healthy.includes(id) || members.withoutNats.includes(id) || !facts.isNatsActive) return true;
  if (target === null)
    return (
      given.only !== undefined || isAuthorityDue(store, Date.now()) || !renewedHosts(store, Date.now()).includes(id)
    );
  return members.statuses.get(id)?.version !== target.version || facts.version !== target.version;
}

async function findingsOf(run: Run, due: readonly RemoteHost[], members: Members): Promise<readonly Finding[]> {
  const { store, given, target, hosts, watch } = run;
  const expected = {
    account: inOperatorMode(store.read(), 'a bundle').trust.account,
    authority: readTextFile(store.authorityFile),
    needsNpm: target !== null,
    isNamed: given.only !== undefined,
  };
  const findings = hosts.map((host) => hostFinding(host, members, expected));
  const [first] = due;
  if (first === undefined || findings.some(isFailed)) return findings;
  if (isAuthorityDue(store, Date.now())) {
    const remedy =
      target === null ? 'This command renews it first.' : 'Renew it afterwards with `quorate deploy renew`.';
    findings.push(warn('authority', 'the certificate authority expires before a new certificate would', remedy));
  }
  const newer = due.filter(({ facts }) => target !== null && isNewer(facts.version ?? '', target.version));
  if (newer.length > 0) {
    const limit = 'It is refused before any restart if the cluster uses a feature that the package lacks.';
    findings.push(warn('downgrade', `this is a downgrade for ${inOrder(idsOf(newer))}`, limit));
  }
  const plan = await planRestart(watch, first.id, target === null);
  if (plan.before.voters > plan.before.quorum) return [...findings, ...plan.findings];
  const sentence = `a cluster of ${plural(plan.before.voters, 'voter')} loses its quorum during a restart`;
  return [...findings, fail('quorum-without-it', sentence, `Add hosts first, or ${byHand}`)];
}

async function changeAll(run: Run, due: readonly RemoteHost[], before: Members): Promise<void> {
  const { context, store, target, hosts } = run;
  const { out } = context;
  const isRecorded = target === null && run.given.only === undefined;
  for (const host of hosts) if (host.facts.isUnfinished && !due.includes(host)) await host.finish();
  if (target !== null) for (const host of due) await stage(run, host, target, before).catch(stopAt(run, host, due));
  else if (isAuthorityDue(store, Date.now())) out.warn(renewAuthority(store, Date.now()).notice);
  await prepareKeys(run, due);
  let left = due;
  while (left.length > 0) {
    // The leader may have changed, so choose the next host from the present state.
    const members = await readMembers(run.watch, before.healthy);
    const [host, ...rest] = inRollingOrder(left, members);
    if (host === undefined) break;
    out.note(`Restarting ${host.id} on ${host.planned.address}`);
    const changing = out.during(`Waiting for ${host.id}`, changeOne(run, host, members));
    const after = await changing.catch(stopAt(run, host, left));
    if (isRecorded) recordRenewed(store, host.id, Date.now());
    await host.finish();
    out.note(
      `  ${done(out, `${host.id} is back with version ${after.statuses.get(host.id)?.version}`)}. ${after.sentence}`,
    );
    left = rest;
  }
  if (isRecorded) endRenewal(store);
}

/** Merges with the register twice: bundles must hold no revoked key, and new keys are recorded before they are installed. */
async function prepareKeys({ store, given }: Run, due: readonly RemoteHost[]): Promise<void> {
  const folder = { ...accessTo(store, detourOf(given, store)), tlsFirst: given.tlsFirst };
  await openKeys(folder, 'use', Date.now());
  for (const { id } of due) await hostOperatorCreds(store, id, Date.now());
  await openKeys(folder, 'use', Date.now());
}

async function stage(
  { context: { out } }: Run,
  host: RemoteHost,
  target: PackageFile,
  members: Members,
): Promise<void> {
  const { address } = host.planned;
  const protocol = await out.during(`Copying the package to ${address}`, host.stage(target));
  const raised = [...members.statuses.values()].flatMap(({ gates }) => gates);
  refuseFailed([gatesFinding(target.version, protocol, raised)]);
  out.note(`  ${done(out, `version ${target.version} is ready on ${address}`)}`);
}

function refuseFailed(findings: readonly Finding[]): void {
  const failed = findings.find(isFailed);
  if (failed !== undefined) throw new QuorateError('check-failed', failed.sentence, { remedy: failed.remedy });
}

async function changeOne({ store, plan, watch, target }: Run, host: RemoteHost, members: Members): Promise<Members> {
  const status = members.healthy.includes(host.id) ? members.statuses.get(host.id) : undefined;
  const keepsVersion = target === null || target.version === status?.version;
  const planned = await planRestart(watch, host.id, keepsVersion);
  refuseFailed([await checkPlan(watch, plan), ...planned.findings]);
  const bundle = await writeBundle(store, plan, host.planned, Date.now());
  if (bundle === null)
    throw new QuorateError('not-found', `the key of ${host.id} was revoked`, {
      remedy: `Replace the controller: \`quorate deploy add ADDRESS --replaces ${host.id}${folderFlags(store).dir}\`.`,
    });
  const restart = (): Promise<void> => host.install(readTextFile(bundle), target, status?.incarnation);
  // The workflow verifies a change of version, unless the cluster supports `restartOnly`. It cannot do that for a member
  // that is down. In both cases, its checks have passed, and the recovery is verified here.
  const isSupported = status !== undefined && (!keepsVersion || 'restartOnly' in planned.parameters);
  await (isSupported ? inOperation(watch, planned, restart) : restart());
  return awaitRecovery(watch, members, host.id, target?.version);
}

/** Returns a handler that adds to an error how far the command has come, and how to continue or go back. */
function stopAt({ context, given, store, target, hosts }: Run, host: RemoteHost, left: readonly RemoteHost[]) {
  return (error: unknown): never => {
    if (context.signal.aborted) context.out.note(`Interrupted at ${host.id}. To continue, run the same command again.`);
    const { code, message, remedy } = toQuorateError(error);
    const finished = idsOf(hosts.filter((each) => !left.includes(each)));
    const unchanged = idsOf(left.filter(({ mayBeChanged }) => !mayBeChanged));
    const downgrade = followUp(context, `deploy upgrade OLD_PACKAGE --ssh ${given.sshUser}${folderFlags(store).dir}`);
    const lines = [
      remedy,
      `Done: ${inOrder(finished) || 'no host'}. Not changed: ${inOrder(unchanged) || 'no host'}.`,
      'To continue, correct the cause, and run the same command again.',
      host.mayBeChanged ? `To go back on ${host.id}: \`${host.goBackLine}\`` : '',
      target !== null && finished.length > 0 ? `To go back on all hosts: \`${downgrade}\`` : '',
    ];
    throw new QuorateError(
      code === 'check-failed' ? 'check-failed' : 'operation-failed',
      `stopped at ${host.id} on ${host.planned.address}: ${message}`,
      {
        remedy: lines.filter((line) => line !== '').join('\n'),
        details: { host: host.id, done: finished, unchanged },
        cause: error,
      },
    );
  };
}
