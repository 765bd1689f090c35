/** Checks the locked hosts of an upgrade or a renewal, and changes them one at a time. */

import { readTextFile } from '../../../messaging/files/text-file.js';
import { withRenewalIn } from '../../../messaging/nats/credentials/authority-renewal.js';
import { fail, fromLeader, warn, withVariant } from '../../../messaging/rules/operations/finding.js';
import { inOrder, plural } from '../../../messaging/util/words.js';
import { QuorateError, toQuorateError } from '../../../messaging/wire/errors.js';
import type { Finding } from '../../../messaging/wire/schemas/operations.js';
import type { Access } from '../../auth/access.js';
import { isAuthorityDue, renewAuthority } from '../../auth/certificates/authority.js';
import { inOperatorMode, wasRevoked } from '../../auth/folder/deployment.js';
import { folderFlags } from '../../auth/folder/folder-flags.js';
import type { HostsPlan } from '../../auth/folder/plan-file.js';
import type { AuthStore } from '../../auth/folder/store.js';
import { openKeys } from '../../auth/keys.js';
import { isNewer } from '../../presentation/versions.js';
import { hostOperatorCreds } from '../plan/host-operator.js';
import { bundleOf, writeBundle } from '../plan/write-bundles.js';
import type { PackageFile } from '../remote/package-file.js';
import type { RemoteHost } from '../remote/remote-host.js';
import { gatesFinding, hostFinding, inRollingOrder, lastServerFindings, planFinding } from './checks.js';
import { endRenewal, recordRenewed, renewedHosts } from './renewal.js';
import {
  awaitRecovery,
  type ClusterSession,
  inOperation,
  isStandalone,
  type Members,
  planRestart,
  readMembers,
} from './restart.js';

export interface Progress {
  note(line: string): void;
  warn(line: string): void;
  /** Reports a finished step. */
  done(step: string, detail?: string): void;
  during<Result>(activity: string, work: Promise<Result>): Promise<Result>;
}

export interface RollingRun {
  readonly store: AuthStore;
  readonly keyAccess: () => Access;
  readonly plan: HostsPlan;
  readonly session: ClusterSession;
  /** The package to install; null for a renewal. */
  readonly target: PackageFile | null;
  readonly hosts: readonly RemoteHost[];
  /** Whether the operator has named one host. */
  readonly isNamed: boolean;
  readonly isDryRun: boolean;
  /** The command that takes all hosts back. */
  readonly rollbackCommand: string;
  readonly progress: Progress;
}

export const idsOf = (hosts: readonly { readonly id: string }[]): readonly string[] => hosts.map(({ id }) => id);
export const isFailed = ({ outcome }: Finding): boolean => outcome === 'fail';
export const manualProcedure = 'see "Without ssh or without a quorum" in docs/guides/certificates.md.';

export async function checkPlan({ client }: ClusterSession, plan: HostsPlan): Promise<Finding> {
  return planFinding(plan, idsOf((await client.request('members.list', {})).members));
}

export function isDue({ target, store, isNamed }: RollingRun, { id, facts }: RemoteHost, members: Members): boolean {
  if (!members.healthy.includes(id) || members.withoutNats.includes(id) || !facts.isNatsActive) return true;
  if (target === null)
    return isNamed || isAuthorityDue(store, Date.now()) || !renewedHosts(store, Date.now()).includes(id);
  return members.statuses.get(id)?.version !== target.version || facts.version !== target.version;
}

/** The folder's authority, or its renewal if another copy of the folder has installed one on a host. */
function latestAuthority({ store, hosts }: RollingRun): string {
  const offers = hosts.flatMap(({ facts }) => facts.authority ?? []);
  return offers.reduce(withRenewalIn, readTextFile(store.authorityFile));
}

export function adoptAuthority(run: RollingRun): void {
  const { store } = run;
  const latest = latestAuthority(run);
  if (latest !== readTextFile(store.authorityFile)) store.write(store.authorityFile, latest);
}

export async function findingsOf(
  run: RollingRun,
  due: readonly RemoteHost[],
  members: Members,
): Promise<readonly Finding[]> {
  const { store, isNamed, target, hosts, session } = run;
  const expected = {
    account: inOperatorMode(store.read(), 'a bundle').trust.account,
    authority: latestAuthority(run),
    target,
    isNamed,
  };
  const findings = hosts.map((host) => hostFinding(host, members, expected));
  const [first] = due;
  if (first === undefined || findings.some(isFailed)) return findings;
  if (isNamed) findings.push(...lastServerFindings(run.plan, first.id, members.withoutNats));
  if (isAuthorityDue(store, Date.now())) {
    const remedy =
      target === null ? 'This command renews it first.' : 'Renew it afterwards with `quorate deploy renew`.';
    findings.push(warn('authority', 'the certificate authority expires before a new certificate would', remedy));
  }
  const newer = due.filter(({ facts }) => target !== null && isNewer(facts.version ?? '', target.version));
  if (newer.length > 0) {
    const limit = 'It is refused if the cluster uses a feature that the package lacks.';
    findings.push(warn('downgrade', `this is a downgrade for ${inOrder(idsOf(newer))}`, limit));
  }
  if (isStandalone(members, first.id)) {
    const sentence = `${first.id} is standalone, so it pauses while it restarts, and accepts no writes`;
    return [
      ...findings,
      withVariant('standalone', warn('quorum-without-it', sentence, 'Routers keep their model meanwhile.')),
    ];
  }
  const plan = await planRestart(session, first.id, target === null);
  if (plan.before.voters > plan.before.quorum) return [...findings, ...plan.findings.map(fromLeader)];
  const sentence = `a cluster of ${plural(plan.before.voters, 'voter')} loses its quorum during a restart`;
  return [...findings, fail('quorum-without-it', sentence, `Add hosts first, or ${manualProcedure}`)];
}

/** Runs the checks on the hosts, with the package and their new bundles. A dry run leaves nothing behind. */
export async function checkHosts(run: RollingRun, due: readonly RemoteHost[], before: Members): Promise<void> {
  const { progress, target, isDryRun } = run;
  try {
    if (target !== null) for (const host of due) await stage(run, host, target, before).catch(stopAt(run, host, due));
    if (!isDryRun) await prepareKeys(run, due);
    for (const host of due) {
      const checking = newBundle(run, host).then((bundle) => host.check(bundle, target, isDryRun));
      await progress.during(`Checking ${host.id}`, checking).catch(stopAt(run, host, due));
    }
  } finally {
    if (isDryRun && target !== null) await Promise.allSettled(due.map((host) => host.perform('discard_staged')));
  }
}

export async function changeAll(run: RollingRun, due: readonly RemoteHost[], before: Members): Promise<void> {
  const { progress, store, target, hosts } = run;
  const isRecorded = target === null && !run.isNamed;
  for (const host of hosts) if (host.facts.isUnfinished && !due.includes(host)) await host.finish();
  if (target === null && isAuthorityDue(store, Date.now())) progress.warn(renewAuthority(store, Date.now()).notice);
  await checkHosts(run, due, before);
  let left = due;
  while (left.length > 0) {
    // The leader may have changed, so choose the next host from the present state.
    const members = await readMembers(run.session, before.healthy);
    const [host, ...rest] = inRollingOrder(left, members);
    if (host === undefined) break;
    progress.note(`Restarting ${host.id} on ${host.planned.address}`);
    const changing = progress.during(`Waiting for ${host.id}`, changeOne(run, host, members));
    const after = await changing.catch(stopAt(run, host, left));
    if (isRecorded) recordRenewed(store, host.id, Date.now());
    await host.finish();
    progress.done(`${host.id} is back with version ${after.statuses.get(host.id)?.version}`, after.sentence);
    left = rest;
  }
  if (isRecorded) endRenewal(store);
}

/** Merges with the register twice: bundles must hold no revoked key, and new keys are recorded before they are installed. */
async function prepareKeys({ store, keyAccess }: RollingRun, due: readonly RemoteHost[]): Promise<void> {
  const access = keyAccess();
  await openKeys(access, 'use', Date.now());
  for (const { id } of due) await hostOperatorCreds(store, id, Date.now());
  await openKeys(access, 'use', Date.now());
}

async function stage(run: RollingRun, host: RemoteHost, target: PackageFile, members: Members): Promise<void> {
  const { progress, isDryRun } = run;
  const { address } = host.planned;
  const protocol = await progress.during(`Copying the package to ${address}`, host.stage(target));
  const raised = [...members.statuses.values()].flatMap(({ gates }) => gates);
  refuseFailed([gatesFinding(target.version, protocol, raised)]);
  // A kept package that cannot read the data is no way back, so the one in use takes its place.
  const kept = host.facts.isPending ? await host.previous() : null;
  if (!isDryRun && kept !== null && isFailed(gatesFinding(kept.version, kept.protocol, raised)))
    await host.perform('discard_previous');
  progress.done(`version ${target.version} ${isDryRun ? 'starts' : 'is ready'} on ${address}`);
}

export function refuseFailed(findings: readonly Finding[]): void {
  const failed = findings.find(isFailed);
  if (failed !== undefined) throw new QuorateError('check-failed', failed.sentence, { remedy: failed.remedy });
}

async function newBundle({ store, plan, isDryRun }: RollingRun, host: RemoteHost): Promise<string> {
  if (isDryRun && !wasRevoked(store.read(), { role: 'controller', name: host.id }))
    return bundleOf(store, plan, host.planned, Date.now());
  const bundle = await writeBundle(store, plan, host.planned, Date.now());
  if (bundle === null)
    throw new QuorateError('not-found', `the key of ${host.id} was revoked`, {
      remedy: `Replace the controller: \`quorate deploy add ADDRESS --replaces ${host.id}${folderFlags(store).dir}\`.`,
    });
  return readTextFile(bundle);
}

async function changeOne(run: RollingRun, host: RemoteHost, members: Members): Promise<Members> {
  const { plan, session, target } = run;
  const status = members.healthy.includes(host.id) ? members.statuses.get(host.id) : undefined;
  const keepsVersion = target === null || target.version === status?.version;
  const planned = isStandalone(members, host.id) ? null : await planRestart(session, host.id, keepsVersion);
  refuseFailed([await checkPlan(session, plan), ...(planned?.findings ?? [])]);
  const bundle = await newBundle(run, host);
  const restart = (): Promise<void> => host.install(bundle, target, status?.incarnation);
  // The workflow verifies a change of version, unless the cluster supports `restartOnly`. It cannot do that for a member
  // that is down. In both cases, its checks have passed, and the recovery is verified here.
  const isSupported =
    planned !== null && status !== undefined && (!keepsVersion || 'restartOnly' in planned.parameters);
  await (isSupported ? inOperation(session, planned, restart) : restart());
  return awaitRecovery(session, members, host.id, target?.version);
}

/** An error whose remedy already says how to continue or go back. */
export class StoppedWithAdvice extends QuorateError {}

/** Returns a handler that adds to an error how far the command has come, and how to continue or go back. */
function stopAt(
  { session, progress, rollbackCommand, target, hosts }: RollingRun,
  host: RemoteHost,
  left: readonly RemoteHost[],
) {
  return (error: unknown): never => {
    if (session.signal.aborted) progress.note(`Interrupted at ${host.id}. To continue, run the same command again.`);
    const { code, message, remedy } = toQuorateError(error);
    const finished = idsOf(hosts.filter((each) => !left.includes(each)));
    const unchanged = idsOf(left.filter(({ mayBeChanged }) => !mayBeChanged));
    const lines = [
      remedy,
      `Done: ${inOrder(finished) || 'no host'}. Not changed: ${inOrder(unchanged) || 'no host'}.`,
      'To continue, correct the cause, and run the same command again.',
      target === null && host.mayBeChanged ? `To go back on ${host.id}: \`${host.goBackLine}\`` : '',
      target !== null && hosts.some((each) => each.mayBeChanged || each.facts.isPending)
        ? `To go back on all hosts: \`${rollbackCommand}\``
        : '',
    ];
    throw new StoppedWithAdvice(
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
