/** The one remedy for each cause of trouble with a member. The health and the checks of workflows both print it. Pure. */

import { inOrder } from '../../../util/words.js';
import type { Place } from '../../../wire/schemas/hosts.js';
import type { Cause, OperationParameters } from '../../../wire/schemas/operations.js';
import { type ClusterFacts, leaderOf } from '../judge/members.js';
import { placeOf, statusesOf } from '../judge/places.js';
import type { RemedyCommands } from '../word/commands.js';
import { forPod, ifNodeIsOff, isPod } from '../word/pods.js';
import { howTo } from '../word/remedies.js';
import { behindLostRoute, mayRunAdvice, routeRemedy } from '../word/route-reasons.js';
import type { JoinObstacle } from './joining.js';
import { joinerOf } from './operator-wait.js';
import { fullVotersInTheWay, obstacleOf, type RepairStep, repairPlan } from './repair-plan.js';

export interface RemedyContext {
  readonly facts: ClusterFacts;
  readonly commands: RemedyCommands;
  /** The workflow whose checks have met the cause. Without it, the sentence before the remedy names the member. */
  readonly during?: OperationParameters;
  /** Whether another operation runs, beside which a change of membership is refused. By default, the leader's status says. */
  readonly isBusy?: boolean;
  /** True if the workflow is itself the next step, so that no other command must distract from it. */
  readonly isLater?: boolean;
}

/** The commands that start these controllers, in parentheses. Empty if none is known. */
export function howToStart(facts: ClusterFacts, ids: readonly string[], commands: RemedyCommands): string {
  const own = ids.flatMap((id) => {
    const kill = commands.kill?.(id);
    return commands.start?.(id) ?? (kill === undefined ? [] : `if ${id} hangs, first ${kill}`);
  });
  const places = ids.map((id) => placeOf(facts, id));
  return own.length > 0 ? ` (${own.join(', ')})` : howTo(places, 'start');
}

/** A pod frees its directory when it restarts, because it then refuses to run on it. */
export function keepDamaged(place: Place | null | undefined): string {
  const examine = isPod(place) ? `Restart it${howTo([place], 'restart')}, and examine` : 'Examine';
  return forPod(
    `Keep its data directory while there is no leader: it may have the newest data. ${examine} it with \`quorate doctor --data-dir DIR\`.`,
    place,
    false,
  );
}

/** Empty for a cause that only a newer version knows. */
export function remedyFor({ type, nodes }: Cause, context: RemedyContext): string {
  const { facts, during } = context;
  const isImplied = during === undefined && nodes.length === 1;
  const names = isImplied ? 'it' : inOrder(nodes);
  const its = (thing: string): string => (isImplied ? `its ${thing}` : `the ${thing} of ${names}`);
  switch (type) {
    case 'route-lost':
      return routeRemedy(statusesOf(facts), nodes);
    case 'unreachable':
      return unreachableRemedy(nodes, names, context);
    case 'damaged':
      return isLed(context) ? retirementOf(nodes, context).ifDamaged : keepDamaged(placeOf(facts, nodes[0] ?? ''));
    case 'out-of-contact':
      return `Check the network to the leader, and ${its('permissions')} on raft subjects.`;
    case 'disk-full':
      return `Free space on the data disk of ${inOrder(nodes)}; writes then resume automatically.`;
    case 'not-acknowledging':
      return `Check ${its('disk')} (sync latency), and its connections at its NATS server.`;
    case 'catching-up':
      return `Wait until ${names} ${nodes.length === 1 ? 'has' : 'have'} caught up. If it installs one snapshot after another, its link or disk is slower than the writes.`;
    default:
      return '';
  }
}

/** Checks with a cause run only on a leader. */
const isLed = ({ facts, during }: RemedyContext): boolean => during !== undefined || leaderOf(facts) !== null;

function unreachableRemedy(nodes: readonly string[], names: string, context: RemedyContext): string {
  const { facts, commands } = context;
  const { runs, 'may-run': mayRun } = Object.groupBy(nodes, (id) => behindLostRoute(facts, id) ?? 'silent');
  if (runs !== undefined) return routeRemedy(statusesOf(facts), runs);
  if (mayRun !== undefined) return mayRunAdvice(mayRun);
  const start = howToStart(facts, nodes, commands);
  const orElse = isLed(context)
    ? retirementOf(nodes, context).ifLost
    : 'It cannot be removed while there is no leader.';
  const kill = nodes.length === 1 ? commands.kill?.(nodes[0] ?? '') : undefined;
  if (kill !== undefined)
    return `${nodes[0]} runs, but does not answer: resume its process, or end it (${kill}) and start it again. ${orElse}`;
  const pod = placeOf(facts, nodes[0] ?? '');
  if (isPod(pod))
    return `Find out why ${pod.name} does not run${howTo([pod], 'start')}, and read its log${howTo([pod], 'log')}. ${ifNodeIsOff(pod)} ${isLed(context) ? orElse : 'Keep its volume while there is no leader.'}`;
  return nodes.every((id) => placeOf(facts, id)?.isUninstalled)
    ? `Install ${names} again${start}. ${orElse}`
    : `Start ${names}${start}, or fix ${nodes.length === 1 ? 'its' : 'their'} network. ${orElse}`;
}

const obstacleRemedies: Readonly<Record<JoinObstacle, (spare: string) => string>> = {
  route: (spare) => `repair the lost route to ${spare}`,
  disk: (spare) => `free space on the data disk of ${spare}`,
  release: (spare) => `install the version of the members on ${spare}`,
};

/** What must happen before the checks accept a change of membership with this spare. Undefined if nothing must. */
export function prerequisiteOf(facts: ClusterFacts, spare?: string, lost?: readonly string[]): string | undefined {
  const full = fullVotersInTheWay(facts, lost);
  if (full.length > 0) return obstacleRemedies.disk(inOrder(full));
  const obstacle = spare === undefined ? undefined : obstacleOf(facts, spare);
  return obstacle && obstacleRemedies[obstacle](spare ?? '');
}

/** The command that adds a voter after the removals of a plan. */
export function additionIn(steps: readonly RepairStep[], commands: RemedyCommands): string | undefined {
  const promotion = steps.find(({ kind }) => kind === 'promote');
  return promotion && commands.promote(promotion.node);
}

/** Words the first step of the plan of repair for these members. Only one membership change can run at a time. */
function retirementOf(
  nodes: readonly string[],
  { facts, commands, during, isLater, isBusy = leaderOf(facts)?.record.status.operation != null }: RemedyContext,
): { readonly ifLost: string; readonly ifDamaged: string } {
  const steps = repairPlan(facts, { during, lost: nodes });
  const step = steps.find(({ node }) => nodes.includes(node));
  const id = step?.node ?? '';
  const lost = `If ${nodes.length === 1 ? 'it' : id} will not return${isBusy ? ', and once the running operation is over or cancelled' : ''}`;
  if (during?.workflow === 'rollback') {
    const way = during.node === id ? 'choose another voter to stay.' : 'continue: the rollback removes it.';
    return { ifLost: `${lost}, ${way}`, ifDamaged: `${id} is damaged, so ${way}` };
  }
  const wait = isBusy ? 'Wait until the running operation is over, or cancel it. ' : '';
  if (step?.kind === 'fix-route') {
    const remedy = routeRemedy(statusesOf(facts), [id]);
    return { ifLost: remedy, ifDamaged: remedy };
  }
  if (step?.kind === 'await') {
    const remedy = `The running operation concerns ${id}. Wait until it is over, or cancel it.`;
    return { ifLost: remedy, ifDamaged: remedy };
  }
  if (isLater) return { ifLost: `${lost}, repair it afterwards.`, ifDamaged: `Repair ${id} afterwards.` };
  const first = prerequisiteOf(facts, step?.kind === 'replace' ? step.spare : undefined, nodes);
  if (first !== undefined && step?.kind !== 'renew-volume')
    return { ifLost: `${lost}, first ${first}.`, ifDamaged: `To give it up, first ${first}.` };
  if (step?.kind === 'replace-host')
    return { ifLost: `${lost}, replace it: \`${step.command}\``, ifDamaged: `${wait}Replace it: \`${step.command}\`` };
  if (step?.kind === 'renew-volume') {
    const renew = `delete its volume claim, and the leader sends the data again: \`${step.command}\``;
    return { ifLost: `If its volume is lost or damaged, ${renew}`, ifDamaged: `To replace its data, ${renew}` };
  }
  const addition = leaderOf(facts)?.raft.configuration.voters.includes(id) ? additionIn(steps, commands) : undefined;
  if (step?.kind !== 'replace')
    return {
      // A removal alone gives a restart no further voter to rely on.
      ifLost:
        during?.workflow === 'upgrade'
          ? `${lost}, start a blank controller: ${commands.replace(id, 'NEW')}`
          : `${lost}: ${commands.remove(id)}${addition === undefined ? '' : `, and then ${addition}`}`,
      ifDamaged: `${wait}${commands.remove(id)}, reset its data directory, and join it again.`,
    };
  const replace = commands.replace(id, step.spare);
  const isOwnStep = during?.workflow === 'replace' && during.node === id;
  const isInstead = during !== undefined && joinerOf({ parameters: during }) === step.spare && !isOwnStep;
  return {
    ifLost: isInstead ? `${lost}, give its place to ${step.spare} instead: ${replace}` : `${lost}: ${replace}`,
    ifDamaged: `${wait}Replace it${isInstead ? ' instead' : ''}: ${replace}`,
  };
}
