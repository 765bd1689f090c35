/** Makes an upgrade final, at the end of `quorate deploy upgrade` or in `quorate deploy finalize`. */

import { worseFindings } from '../../../messaging/rules/operations/confirmed-plan.js';
import { fail, ok } from '../../../messaging/rules/operations/finding.js';
import { toQuorateError } from '../../../messaging/wire/errors.js';
import { isConfirmed, testedSentence } from '../../auth/effect.js';
import { folderFlags } from '../../auth/folder/folder-flags.js';
import { openKeys } from '../../auth/keys.js';
import { confirm } from '../../terminal/confirm.js';
import { type CommandContext, inTarget } from '../../terminal/context.js';
import { done } from '../../terminal/output.js';
import { requireChecks } from '../../terminal/refusal.js';
import type { RemoteHost } from '../remote/remote-host.js';
import { makeFinal, passProbation, probationProblem } from '../rolling/finalize.js';
import { observeMembers, readMembers } from '../rolling/restart.js';
import { findingsOf, idsOf, type RollingRun } from '../rolling/run.js';
import { commandTo, lockHost, type RemoteOptions, withAdvice } from './remote.js';

export const finalPurpose = (context: CommandContext): string => `make the upgrade final${inTarget(context)}`;

function choices(context: CommandContext, given: RemoteOptions, { store, rollbackCommand }: RollingRun): string {
  return `To make it final, when all hosts are upgraded and healthy: \`${commandTo('finalize', context, given, store)}\`\nTo go back on all hosts: \`${rollbackCommand}\``;
}

/** Resolves to whether the upgrade is final. With --node, the upgrade of the last host makes it final. */
export async function concludeUpgrade(
  context: CommandContext,
  given: RemoteOptions,
  run: RollingRun,
): Promise<boolean> {
  const { statuses } = await observeMembers(run.session);
  const others = run.plan.hosts.filter(({ id }) => !idsOf(run.hosts).includes(id));
  const isPending =
    run.hosts.some((host) => host.mayBeChanged || host.facts.isPending) ||
    others.some(({ id }) => statuses.get(id)?.upgradePending === true);
  if (given.noFinalize === true || others.some(({ id }) => statuses.get(id)?.version !== run.target?.version)) {
    if (isPending) context.out.note(`The upgrade is not final.\n${choices(context, given, run)}`);
    return !isPending;
  }
  const locked: RemoteHost[] = [];
  try {
    for (const host of others) locked.push(await lockHost(context, given, host));
    await finalize(context, isPending ? given : { ...given, probationMs: 0 }, {
      ...run,
      hosts: [...run.hosts, ...locked],
    });
  } finally {
    for (const host of locked) host.unlock();
  }
  run.progress.done('the upgrade is final');
  return true;
}

export async function confirmAndFinalize(
  context: CommandContext,
  given: RemoteOptions,
  run: RollingRun,
): Promise<void> {
  const { out } = context;
  const ids = idsOf(run.hosts);
  const members = await readMembers(run.session, ids);
  const problem = probationProblem(ids, members, members);
  const findings = [
    problem === null
      ? ok('upgraded', 'all members are healthy, and run the same version')
      : fail('upgraded', problem, choices(context, given, run)),
    ...(await findingsOf(run, [], members)),
  ];
  requireChecks(out, findings, given.verbose);
  if (!given.dryRun) {
    const recheck = async () => worseFindings(findings, await findingsOf(run, [], await readMembers(run.session, ids)));
    await confirm(context, {
      action: 'finalize',
      word: given.cluster,
      purpose: finalPurpose(context),
      yes: given.yes,
      recheck,
    });
    await finalize(context, given, run);
  }
  const version = members.statuses.get(members.leader ?? ids[0] ?? '')?.version ?? null;
  out.result({ version, dryRun: given.dryRun, findings }, () =>
    given.dryRun ? 'Nothing was changed (--dry-run).' : done(out, `Version ${version} is final${inTarget(context)}`),
  );
}

async function finalize(context: CommandContext, given: RemoteOptions, run: RollingRun): Promise<void> {
  const { progress, session, store } = run;
  const { probationMs = 0 } = given;
  await progress
    .during(`Watching the new version for ${probationMs / 1_000} s`, passProbation(session, probationMs))
    .catch((error: unknown) => {
      throw withAdvice(error, 'the upgrade was not made final: ', choices(context, given, run));
    });
  await progress.during('Making the upgrade final', makeFinal(session, run.hosts)).catch((error: unknown) => {
    throw withAdvice(
      error,
      'the final step is incomplete: ',
      `To complete it: \`${commandTo('finalize', context, given, store)}\``,
    );
  });
  // The permissions change last, because the previous version may not work with them.
  const problem = await progress
    .during('Pushing', pushPermissions(run))
    .catch((error: unknown) => toQuorateError(error).message);
  if (problem === null) progress.done('the keys have the permissions of this version');
  else
    progress.warn(
      `some keys may lack the permissions of this version (${problem}). Run \`quorate auth push${folderFlags(store).dir}\`.`,
    );
}

/** Does what `quorate auth push` does. Resolves to the reason if its effect was not observed. */
async function pushPermissions({ keyAccess, progress }: RollingRun): Promise<string | null> {
  const { keys, access } = await openKeys({ ...keyAccess(), warn: progress.warn }, 'revoke', Date.now());
  const applied = await keys.push(access, Date.now());
  return isConfirmed(applied) ? null : testedSentence(applied);
}
