/** Corrects the leader's advice for members that it does not hear, but this command does. */

import { remedyFor } from '../../messaging/rules/health/causes.js';
import { shellCommands } from '../../messaging/rules/health/commands.js';
import { behindLostRoute } from '../../messaging/rules/health/route-reasons.js';
import type { ShownPlan } from '../../messaging/rules/operations/confirmed-plan.js';
import { readWholeCluster } from '../session/cluster-view.js';
import type { Session } from '../session/session.js';

/** The leader cannot tell a dead controller from one whose routes drop all bytes. */
export async function withRouteAdvice<Plan extends ShownPlan>(
  session: Session,
  cluster: string,
  plan: Plan,
): Promise<Plan> {
  if (!plan.findings.some(({ cause }) => cause?.type === 'unreachable')) return plan;
  const { facts } = await readWholeCluster(session, cluster);
  const context = { facts, commands: shellCommands, during: plan.parameters };
  const findings = plan.findings.map((finding) =>
    finding.cause?.nodes.some((id) => behindLostRoute(facts, id) === 'runs')
      ? { ...finding, remedy: remedyFor(finding.cause, context) }
      : finding,
  );
  return { ...plan, findings };
}
