import type { Finding } from '../../../../messaging/schemas/operations.js';
import { refuseUnwritable } from '../../../../messaging/util/new-folder.js';
import { inOrder, plural } from '../../../../messaging/util/words.js';
import { accessTo } from '../../../admin/auth/access.js';
import { folderFlags } from '../../../admin/auth/folder-flags.js';
import { refuseReadOnly } from '../../../admin/read-only.js';
import type { PackageFile } from '../../../deploy/package-file.js';
import { plannedHost, readHostsPlan } from '../../../deploy/plan.js';
import { RemoteHost } from '../../../deploy/remote-host.js';
import { inRollingOrder } from '../../../deploy/rolling/checks.js';
import { abandonedOperation, cancelOperation, readMembers } from '../../../deploy/rolling/restart.js';
import {
  changeAll,
  checkPlan,
  findingsOf,
  idsOf,
  isDue,
  isFailed,
  manualProcedure,
  type Progress,
  type RollingRun,
} from '../../../deploy/rolling/run.js';
import { confirm } from '../../output/confirm.js';
import { done, openStore } from '../auth/common.js';
import { type CommandContext, followUp, inTarget } from '../command.js';
import { type ClientSettings, originOf, withSession } from '../session.js';
import { detourOf, refuseOtherCluster, requireChecks } from './common.js';

interface Given extends ClientSettings {
  readonly sshUser: string;
  readonly only: string | undefined;
  readonly hostTimeoutMs: number;
  readonly directory: string;
  readonly dryRun: boolean;
  readonly yes: boolean;
  readonly verbose: boolean;
}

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
      const session = { client, cluster: given.cluster, hosts: plan.hosts, signal, timeoutMs };
      const current = await checkPlan(session, plan);
      hasAnswered = true;
      if (!given.dryRun) await refuseReadOnly(connection, given);
      if (isFailed(current)) requireChecks(out, [current], given.verbose);
      // Every command locks the hosts in the same order, so one of two simultaneous commands gets all of them.
      for (const host of chosen) {
        const locking = RemoteHost.lock({ ...host, user: given.sshUser }, originOf(), { env, signal, timeoutMs });
        hosts.push(await out.during(`Logging in to ${host.address}`, locking));
      }
      const run: RollingRun = {
        store,
        keyAccess: () => ({ ...accessTo(store, detourOf(given, store)), tlsFirst: given.tlsFirst }),
        plan,
        session,
        target,
        hosts,
        isNamed: given.only !== undefined,
        downgradeCommand: followUp(
          context,
          `deploy upgrade OLD_PACKAGE --ssh ${given.sshUser}${folderFlags(store).dir}`,
        ),
        progress: progressOn(context),
      };
      await checkAndChange(context, given, run, current);
    });
  } catch (error) {
    if (!hasAnswered) out.note(`If the cluster is down or its certificates have expired, ${manualProcedure}`);
    throw error;
  } finally {
    for (const host of hosts) host.unlock();
  }
}

function progressOn({ out }: CommandContext): Progress {
  return {
    note: (line) => out.note(line),
    warn: (line) => out.warn(line),
    done: (step, detail) => out.note(`  ${done(out, step)}${detail === undefined ? '' : `. ${detail}`}`),
    during: (activity, work) => out.during(activity, work),
  };
}

async function checkAndChange(
  context: CommandContext,
  given: Given,
  run: RollingRun,
  planChecked: Finding,
): Promise<void> {
  const { session, target, hosts } = run;
  const { out, signal } = context;
  const members = await readMembers(session, idsOf(hosts));
  const due = inRollingOrder(
    hosts.filter((host) => isDue(run, host, members)),
    members,
  );
  const abandoned = await abandonedOperation(session, idsOf(hosts));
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
    if (abandoned !== undefined) await cancelOperation(session, abandoned);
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
