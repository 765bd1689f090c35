/** Reads the cluster, so that a command gives the same advice as the status. */

import { concernsRepair, withRepairAdvice } from '../../messaging/rules/health/advise/workflow-advice.js';
import { leaderOf } from '../../messaging/rules/health/judge/members.js';
import { shellCommands } from '../../messaging/rules/health/word/commands.js';
import type { ShownPlan } from '../../messaging/rules/operations/confirmed-plan.js';
import { readWholeCluster } from '../session/cluster-view.js';
import type { Session } from '../session/session.js';

export async function withShellAdvice<Plan extends ShownPlan>(
  session: Session,
  cluster: string,
  plan: Plan,
): Promise<Plan> {
  if (!plan.findings.some(concernsRepair)) return plan;
  const { facts } = await readWholeCluster(session, cluster);
  // Without the leader's status, the leader knows more than this command.
  if (leaderOf(facts) === null) return plan;
  return {
    ...plan,
    findings: withRepairAdvice(plan.findings, { facts, commands: shellCommands, during: plan.parameters }),
  };
}
