/** Gives the findings of a workflow the advice of the plan of repair. A client may hear more than the leader. Pure. */
import type { Finding } from '../../../wire/schemas/operations.js';
import { leaderOf } from '../judge/members.js';
import { statusesOf } from '../judge/places.js';
import { behindLostRoute, routeRemedy } from '../word/route-reasons.js';
import { additionIn, prerequisiteOf, type RemedyContext, remedyFor } from './causes.js';
import { joinerOf } from './operator-wait.js';
import { obstacleOf, repairPlan, repairStepOf } from './repair-plan.js';

/** These warnings all follow from the absence of a workflow's target, so they share one remedy. */
const aboutLeaving = [
  'quorum-healthy',
  'failures-survived',
  'voters-odd-after',
  'target-reachable',
  'spare-not-needed',
];

const missesTarget = ({ check, outcome }: Finding): boolean => check === 'target-reachable' && outcome !== 'ok';

const missesSpare = ({ check, outcome }: Finding): boolean => check === 'candidate-reachable' && outcome === 'fail';

export const concernsRepair = (finding: Finding): boolean =>
  finding.cause !== undefined || missesTarget(finding) || missesSpare(finding);

export function withRepairAdvice(findings: readonly Finding[], context: RemedyContext): readonly Finding[] {
  const { facts, during } = context;
  const isDemotingLost =
    during?.workflow === 'demote' && repairStepOf(repairPlan(facts), during.node)?.kind === 'replace';
  const leaving = findings.some(missesTarget) || isDemotingLost ? leavingRemedy(context) : undefined;
  const isLater =
    during?.workflow === 'replace' &&
    leaving !== undefined &&
    rivalOf(context) === undefined &&
    findings.every(({ outcome }) => outcome !== 'fail');
  const spare = during && joinerOf({ parameters: during });
  return findings.map((finding) => {
    const { cause, outcome, check, remedy } = finding;
    if (missesSpare(finding) && spare !== undefined && obstacleOf(facts, spare) === 'route')
      return { ...finding, remedy: `${spare} runs behind a lost route. ${routeRemedy(statusesOf(facts), [spare])}` };
    if (cause !== undefined) return { ...finding, remedy: remedyFor(cause, { ...context, isLater }) || remedy };
    return outcome === 'warn' && aboutLeaving.includes(check) ? { ...finding, remedy: leaving ?? remedy } : finding;
  });
}

/** Confirms the removal or replacement of a silent member, unless the plan has a better step for it. */
function leavingRemedy(context: RemedyContext): string | undefined {
  const { facts, commands, during } = context;
  if (during?.workflow !== 'remove' && during?.workflow !== 'replace' && during?.workflow !== 'demote')
    return undefined;
  const { node } = during;
  const steps = repairPlan(facts, { during, lost: [node] });
  const step = repairStepOf(steps, node);
  const ofStatus = remedyFor({ type: 'unreachable', nodes: [node] }, context);
  if (step?.kind === 'fix-route')
    return behindLostRoute(facts, node) === 'runs' ? `${node} runs behind a lost route. ${ofStatus}` : ofStatus;
  const isHeldUp = prerequisiteOf(facts, undefined, [node]) !== undefined;
  if (step?.kind === 'renew-volume' || step?.kind === 'await' || isHeldUp) return ofStatus;
  if (step?.kind === 'replace-host')
    return `Replace its host instead, which also revokes its key: \`${step.command}\`.`;
  const proceed = `You can continue without ${node}. If it returns, it stays out of the cluster.`;
  if (during.workflow === 'replace') {
    const rival = rivalOf(context);
    return rival === undefined ? proceed : remedyFor({ type: 'unreachable', nodes: [rival] }, context);
  }
  if (step?.kind === 'replace') {
    const first = prerequisiteOf(facts, step.spare);
    return `${step.spare} is blank, and can take its place${first ? `, but first ${first}.` : `: ${commands.replace(node, step.spare)}`}`;
  }
  const voters = leaderOf(facts)?.raft.configuration.voters ?? [];
  const addition = additionIn(steps, commands);
  const left = voters.length - 1;
  if (!voters.includes(node) || (left >= 3 && left % 2 === 1)) return proceed;
  return `${proceed} Afterwards${addition === undefined ? ', start a blank controller, and join it.' : `: ${addition}`}`;
}

/** The other member to which the plan gives the spare of this replacement. */
function rivalOf({ facts, during }: RemedyContext): string | undefined {
  if (during?.workflow !== 'replace') return undefined;
  const steps = repairPlan(facts, { during, lost: [during.node] });
  const taker = repairStepOf(steps, during.with);
  const isLeftWithout = repairStepOf(steps, during.node)?.kind === 'remove';
  return isLeftWithout && taker?.kind === 'replace' ? taker.node : undefined;
}
