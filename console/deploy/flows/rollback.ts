/** What `quorate deploy rollback` checks, asks and prints. */

import { worseFindings } from '../../../messaging/rules/operations/confirmed-plan.js';
import { fail, warn } from '../../../messaging/rules/operations/finding.js';
import { inOrder, plural } from '../../../messaging/util/words.js';
import { QuorateError, toQuorateError } from '../../../messaging/wire/errors.js';
import type { Finding } from '../../../messaging/wire/schemas/operations.js';
import { inOperatorMode } from '../../auth/folder/deployment.js';
import { type HostsPlan, type PlannedHost, readHostsPlan } from '../../auth/folder/plan-file.js';
import { AuthStore } from '../../auth/folder/store.js';
import { withSession } from '../../session/session.js';
import { confirm, replanning } from '../../terminal/confirm.js';
import { type CommandContext, inTarget } from '../../terminal/context.js';
import { done } from '../../terminal/output.js';
import { bareReason, requireChecks } from '../../terminal/refusal.js';
import { plannedHost } from '../plan/plan.js';
import type { RemoteHost } from '../remote/remote-host.js';
import { staleFolderRemedy } from '../rolling/checks.js';
import {
  clusterPatienceMs,
  type HostRollback,
  restartAdvice,
  rollBack,
  settledMembers,
  withPresentMembers,
} from '../rolling/rollback.js';
import {
  areServing,
  goesBack,
  type RollbackFacts,
  restartFinding,
  rollbackFinding,
} from '../rolling/rollback-checks.js';
import { idsOf } from '../rolling/run.js';
import { refuseOtherCluster } from './folder.js';
import { lockHost, progressOn, type RemoteOptions, withAdvice } from './remote.js';

const answerMaxMs = 5_000;
const bothWork = 'Both versions work side by side. Run the same command again when every host can go back.';

interface Reached {
  readonly hosts: RemoteHost[];
  readonly facts: RollbackFacts[];
  readonly findings: Finding[];
}

export async function rollBackHosts(
  context: CommandContext,
  given: RemoteOptions & { readonly acceptsDowntime: boolean },
): Promise<void> {
  const store = new AuthStore(given.directory);
  const stored = readHostsPlan(store);
  refuseOtherCluster(context, given, store);
  const { account } = inOperatorMode(store.read(), 'a rollback').trust;
  const reached: Reached = { hosts: [], facts: [], findings: [] };
  const { signal } = context;
  const rollbackOf = (plan: HostsPlan): HostRollback => ({
    cluster: given.cluster,
    plan,
    hosts: reached.hosts,
    acceptsDowntime: given.acceptsDowntime,
    signal,
    progress: progressOn(context),
    withCluster: (work) =>
      withSession(context, { ...given, timeoutMs: Math.min(given.timeoutMs, answerMaxMs) }, ({ client }) =>
        work({ client, cluster: given.cluster, hosts: plan.hosts, signal, timeoutMs: clusterPatienceMs }),
      ),
  });
  const plan = await withPresentMembers(rollbackOf(stored));
  const chosen = given.only === undefined ? plan.hosts : [plannedHost(plan, given.only)];
  try {
    for (const planned of chosen) await reach(context, given, { ...planned, account }, reached);
    const leftOut = idsOf(chosen).filter((id) => !idsOf(reached.facts).includes(id));
    await replanning(() => checkAndRollBack(context, given, rollbackOf(plan), reached, leftOut));
  } finally {
    for (const host of reached.hosts) host.unlock();
  }
}

async function reach(
  context: CommandContext,
  given: RemoteOptions,
  planned: PlannedHost & { account: string },
  { hosts, facts, findings }: Reached,
): Promise<void> {
  try {
    const host = await lockHost(context, given, planned);
    hosts.push(host);
    const { installed, isPending } = host.facts;
    if (installed.account === planned.account && installed.id === planned.id)
      facts.push({ id: host.id, isPending, ...(await host.previous()) });
    else
      findings.push(
        fail('host-ready', `${planned.address} is not the host of ${planned.id} of this deployment`, staleFolderRemedy),
      );
  } catch (error) {
    const { details, remedy } = toQuorateError(error);
    if (context.signal.aborted || details?.['isLocked'] === true) throw error;
    findings.push(warn('host-ready', `${bareReason(error)}; it is left out`, remedy));
  }
}

async function checkAndRollBack(
  context: CommandContext,
  given: RemoteOptions,
  run: HostRollback,
  reached: Reached,
  leftOut: readonly string[],
): Promise<void> {
  const { out } = context;
  const due = reached.facts.filter(goesBack);
  const ids = idsOf(due);
  const restarts = async () => {
    const members = await settledMembers(run);
    return ids.map((id) => restartFinding(id, ids, members, run.acceptsDowntime));
  };
  const findings = [...reached.findings, rollbackFinding(reached.facts, leftOut), ...(await restarts())];
  requireChecks(out, findings, given.verbose);
  const preview = reached.facts
    .map(({ id, version }) => `  ${id} ${ids.includes(id) ? 'returns to' : 'stays at'} version ${version}`)
    .join('\n');
  const refuseMissed = (missed: readonly string[], outcome: string, finished: readonly string[]): void => {
    if (missed.length === 0) return;
    throw new QuorateError('operation-failed', `${outcome}, but ${inOrder(missed)} could not be taken back`, {
      remedy: [...reached.findings.map(({ sentence, remedy }) => `${sentence}. ${remedy}`), bothWork].join('\n'),
      details: { done: finished, unchanged: missed },
    });
  };
  if (given.dryRun) refuseMissed(leftOut, `the previous package would run on ${inOrder(ids)}`, []);
  else {
    out.note(preview);
    const purpose = `take ${plural(due.length, 'host')} back${inTarget(context)}`;
    const recheck = async () => worseFindings(findings, await restarts());
    await confirm(context, { action: 'roll back', word: given.cluster, purpose, yes: given.yes, recheck });
    const after = await rollBack(
      run,
      run.hosts.filter(({ id }) => ids.includes(id)),
    ).catch((error: unknown) => {
      throw withAdvice(error, '', 'To continue, run the same command again.');
    });
    const unknown = [...after.statuses].flatMap(([id, { upgradePending }]) =>
      upgradePending === true && given.only === undefined ? id : [],
    );
    const missed = [...new Set([...leftOut, ...unknown])];
    const outcome = `the previous package runs on ${inOrder(ids)}`;
    refuseMissed(missed, outcome, ids);
    if (!areServing(ids, after))
      throw new QuorateError('timeout', `${outcome}, but the cluster was not seen to recover`, {
        remedy: restartAdvice(run.hosts.filter(({ id }) => !areServing([id], after))),
      });
  }
  out.result({ dryRun: given.dryRun, findings, hosts: due.map(({ id, version }) => ({ id, version })) }, () =>
    given.dryRun
      ? `${preview}\nNothing was changed (--dry-run).`
      : done(
          out,
          `Version ${inOrder([...new Set(due.map(({ version }) => version))])} runs again on ${inOrder(ids)}${inTarget(context)}`,
        ),
  );
}
