/** What `quorate deploy upgrade` and `renew` check, ask and print. */

import { worseFindings } from '../../../messaging/rules/operations/confirmed-plan.js';
import { inOrder, plural } from '../../../messaging/util/words.js';
import type { Finding } from '../../../messaging/wire/schemas/operations.js';
import { AuthStore } from '../../auth/folder/store.js';
import { requireAccess } from '../../session/access.js';
import { withSession } from '../../session/session.js';
import { confirm, replanning } from '../../terminal/confirm.js';
import { type CommandContext, inTarget } from '../../terminal/context.js';
import { done } from '../../terminal/output.js';
import { requireChecks } from '../../terminal/refusal.js';
import { plannedHost } from '../plan/plan.js';
import type { PackageFile } from '../remote/package-file.js';
import type { RemoteHost } from '../remote/remote-host.js';
import { inRollingOrder } from '../rolling/checks.js';
import { abandonedOperation, cancelOperation, type Members, readMembers } from '../rolling/restart.js';
import {
  adoptAuthority,
  changeAll,
  checkHosts,
  checkPlan,
  findingsOf,
  idsOf,
  isDue,
  isFailed,
  manualProcedure,
  type RollingRun,
  StoppedWithAdvice,
} from '../rolling/run.js';
import { upgradePathFinding } from '../rolling/upgrade-path.js';
import { concludeUpgrade, confirmAndFinalize, finalPurpose } from './finalize.js';
import { currentPlan, folderAccess, refuseOtherCluster, refuseUnwritableFolder } from './folder.js';
import { commandTo, lockHost, progressOn, type RemoteOptions } from './remote.js';

export function changeHosts(context: CommandContext, given: RemoteOptions, target: PackageFile | null): Promise<void> {
  return withHosts(context, given, target, (run, planChecked) =>
    replanning(() => checkAndChange(context, given, run, planChecked)),
  );
}

export function finalizeHosts(context: CommandContext, given: RemoteOptions): Promise<void> {
  return withHosts(context, given, null, (run) => replanning(() => confirmAndFinalize(context, given, run)));
}

async function withHosts(
  context: CommandContext,
  given: RemoteOptions,
  target: PackageFile | null,
  work: (run: RollingRun, planChecked: Finding) => Promise<void>,
): Promise<void> {
  const { out, signal } = context;
  const store = new AuthStore(given.directory);
  const plan = await currentPlan(given, store, out);
  const chosen = given.only === undefined ? plan.hosts : [plannedHost(plan, given.only)];
  refuseUnwritableFolder(context.out, store, given.dryRun);
  refuseOtherCluster(context, given, store);
  const timeoutMs = given.hostTimeoutMs;
  const hosts: RemoteHost[] = [];
  const rollbackCommand = commandTo('rollback', context, given, store);
  let hasAnswered = false;
  try {
    await withSession(context, given, async ({ client, connection }) => {
      const session = { client, cluster: given.cluster, hosts: plan.hosts, signal, timeoutMs };
      const current = await checkPlan(session, plan);
      hasAnswered = true;
      await requireAccess('admin', connection, given);
      if (isFailed(current)) requireChecks(out, [current], given.verbose);
      // Every command locks the hosts in the same order, so one of two simultaneous commands gets all of them.
      for (const host of chosen) hosts.push(await lockHost(context, given, host));
      const run: RollingRun = {
        store,
        keyAccess: () => folderAccess(given, store),
        plan,
        session,
        target,
        hosts,
        isNamed: given.only !== undefined,
        isDryRun: given.dryRun,
        rollbackCommand,
        progress: progressOn(context),
      };
      if (!given.dryRun) adoptAuthority(run);
      await work(run, current);
    });
  } catch (error) {
    if (!hasAnswered) out.note(`If the cluster is down or its certificates have expired, ${manualProcedure}`);
    const mayBePending = !hasAnswered || hosts.some((host) => host.mayBeChanged || host.facts.isPending);
    if (target !== null && mayBePending && !(error instanceof StoppedWithAdvice))
      out.note(`To go back from an upgrade that is not final: \`${rollbackCommand}\``);
    throw error;
  } finally {
    for (const host of hosts) host.unlock();
  }
}

/**
 * Checks the upgrade path. An upgrade considers all hosts, even with --node. A renewal changes no version, so it considers only
 * its own hosts.
 */
async function checkPath(
  { session, plan, hosts, target }: RollingRun,
  { statuses }: Members,
  finalizeCommand: string,
): Promise<Finding> {
  const { members } = await session.client.request('members.list', {});
  const versions = idsOf(target === null ? hosts : plan.hosts).map((id) => {
    const status = statuses.get(id);
    const facts = hosts.find((host) => host.id === id)?.facts;
    return {
      id,
      running: (status ?? members.find((member) => member.id === id))?.version,
      installed: facts?.version ?? undefined,
      isPending: facts?.isPending ?? status?.upgradePending === true,
    };
  });
  const raised = plan.hosts.flatMap(({ id }) => statuses.get(id)?.gates ?? []);
  return upgradePathFinding({ hosts: versions, target: target?.version ?? null, raised, finalizeCommand });
}

async function checkAndChange(
  context: CommandContext,
  given: RemoteOptions,
  run: RollingRun,
  planChecked: Finding,
): Promise<void> {
  const { session, target, hosts } = run;
  const { out } = context;
  const members = await readMembers(session, idsOf(hosts));
  const path = await checkPath(run, members, commandTo('finalize', context, given, run.store));
  if (isFailed(path)) requireChecks(out, [path], given.verbose);
  const due = inRollingOrder(
    hosts.filter((host) => isDue(run, host, members)),
    members,
  );
  const abandoned = await abandonedOperation(session, idsOf(hosts));
  const checked = await out.during('Running the checks', findingsOf(run, due, members));
  const findings = [planChecked, path, ...checked].filter(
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
  if (given.dryRun) await checkHosts(run, due, members);
  else {
    out.note(preview);
    const finalizes = target !== null && given.noFinalize !== true && hosts.some(({ facts }) => facts.isPending);
    const recheck = async () =>
      worseFindings(checked, await findingsOf(run, due, await readMembers(session, idsOf(hosts))));
    const question = { action, word: given.cluster, yes: given.yes };
    if (due.length > 0) await confirm(context, { ...question, purpose, recheck });
    else if (finalizes) await confirm(context, { ...question, purpose: finalPurpose(context) });
    if (abandoned !== undefined) await cancelOperation(session, abandoned);
    await changeAll(run, due, members);
  }
  const finality = target === null || given.dryRun ? {} : { final: await concludeUpgrade(context, given, run) };
  const outcome = target === null ? 'New bundles are installed' : `Version ${target.version} runs`;
  out.result({ version: target?.version ?? null, dryRun: given.dryRun, findings, hosts: order, ...finality }, () =>
    given.dryRun
      ? `${preview}\nNothing was changed (--dry-run).`
      : done(out, `${outcome} on ${inOrder(idsOf(hosts))}${inTarget(context)}`),
  );
}
