/**
 * Decides for the whole cluster which members to give up, and which controller takes whose place. The status, the checks of
 * workflows and the console word these steps, so their advice agrees. Pure.
 */

import type { OperationParameters } from '../../../wire/schemas/operations.js';
import { staleAfterMs } from '../judge/limits.js';
import { type ClusterFacts, leaderOf, type MemberRow, mayJoin, membersOf } from '../judge/members.js';
import { placeOf } from '../judge/places.js';
import { inabilityForChange, isUnheard, majority } from '../judge/voters.js';
import { emptyVolume, isPod } from '../word/pods.js';
import { replaceCommand } from '../word/remedies.js';
import { behindLostRoute } from '../word/route-reasons.js';
import { type JoinObstacle, joinObstacleOf, joinObstacles } from './joining.js';
import { joinerOf } from './operator-wait.js';
import type { WorkflowStep } from './workflow-step.js';

export type RepairStep =
  | WorkflowStep
  /** The member runs or may run behind a lost route, so it is not given up. */
  | { readonly kind: 'fix-route'; readonly node: string }
  /** The running operation removes, replaces or adds the controller. */
  | { readonly kind: 'await'; readonly node: string }
  /** Removing only the member would leave the key of a deployed host valid, and the host in the plan. */
  | { readonly kind: 'replace-host' | 'renew-volume'; readonly node: string; readonly command: string };

export interface RepairOptions {
  /** The operator's own choice, which decides between equally good steps. */
  readonly during?: OperationParameters | undefined;
  /** Members that the leader has lost, which their statuses may not show yet. */
  readonly lost?: readonly string[];
}

/** The steps that restore the most come first. Each controller is in at most one step. */
export function repairPlan(facts: ClusterFacts, { during, lost = [] }: RepairOptions = {}): readonly RepairStep[] {
  const rows = membersOf(facts);
  const busy = leaderOf(facts)?.record.status.operationNodes ?? [];
  const spares = sparesOf(facts, rows, during).filter((id) => !busy.includes(id));
  const hasUsableSpare = (): boolean => spares[0] !== undefined && obstacleOf(facts, spares[0]) === undefined;
  const learners = rows.filter(({ membership }) => membership === 'learner');
  const isLearner = (id: string): boolean => learners.some((row) => row.id === id);
  const turnOf = (id: string): number => {
    if (during?.workflow === 'replace' && during.node === id) return -1;
    return during?.workflow === 'remove' && during.node === id ? 1 : 0;
  };
  const gone = [...new Set([...rows.filter(isLost).map(({ id }) => id), ...lost])].sort(
    (a, b) => turnOf(a) - turnOf(b),
  );
  const standbys = learners
    .filter((row) => inabilityAt(row) === null && behindLostRoute(facts, row.id) === null)
    .flatMap(({ id }) => (gone.includes(id) || busy.includes(id) ? [] : id));
  const stepFor = (node: string, standbysLeft: number): RepairStep => {
    if (behindLostRoute(facts, node) !== null) return { kind: 'fix-route', node };
    if (busy.includes(node)) return { kind: 'await', node };
    const place = placeOf(facts, node);
    const command = replaceCommand(place, node);
    if (command !== null) return { kind: 'replace-host', node, command };
    if (isPod(place)) return { kind: 'renew-volume', node, command: emptyVolume(place) };
    // A learner that is ready is better than a spare that must be repaired first.
    const spare = hasUsableSpare() || standbysLeft <= 0 ? spares.shift() : undefined;
    return spare === undefined ? { kind: 'remove', node } : { kind: 'replace', node, spare };
  };
  const steps: RepairStep[] = [];
  const removals = (): number => steps.filter(({ kind }) => kind === 'remove').length;
  for (const node of gone.filter((id) => !isLearner(id))) steps.push(stepFor(node, standbys.length - removals()));
  // Voters are added up to an odd number: as many as there were, and at least three.
  const count = rows.filter(({ membership }) => membership === 'voter' || membership === 'joining').length;
  const wanted = Math.max(3, count - 1 + (count % 2), removals() === 0 ? count + 1 - (count % 2) : 0);
  for (let voters = count - removals(); voters < wanted && busy.length === 0; voters += 1) {
    const kind = hasUsableSpare() ? 'join' : 'promote';
    const node = (kind === 'join' ? spares : standbys).shift();
    if (node !== undefined) steps.push({ kind, node });
  }
  for (const node of gone.filter(isLearner)) steps.push(stepFor(node, 0));
  steps.sort((a, b) => Number(b.kind === 'fix-route') - Number(a.kind === 'fix-route'));
  const awaited = rows.filter((row) => mayJoin(row) && busy.includes(row.id) && !gone.includes(row.id));
  return [
    ...steps,
    ...awaited.map(({ id }): RepairStep => ({ kind: 'await', node: id })),
    ...spares.map((node): RepairStep => ({ kind: 'join', node })),
  ];
}

/** The blank controllers whose id may join: the operator's choice, then those that can join at once, then the others. */
function sparesOf(facts: ClusterFacts, rows: readonly MemberRow[], during: OperationParameters | undefined): string[] {
  const chosen = during && joinerOf({ parameters: during });
  const rankOf = (id: string): number => {
    const obstacle = obstacleOf(facts, id);
    return obstacle === undefined ? Number(id !== chosen) : 2 + joinObstacles.indexOf(obstacle);
  };
  return rows
    .filter(mayJoin)
    .map(({ id }) => id)
    .sort((a, b) => rankOf(a) - rankOf(b));
}

/** What must be repaired before a blank controller can join. */
export function obstacleOf(facts: ClusterFacts, id: string): JoinObstacle | undefined {
  const [candidate, leader] = [facts.nodes.get(id)?.status, leaderOf(facts)?.record.status];
  return candidate && leader && joinObstacleOf(candidate, leader);
}

/** The voters whose disks must be freed before the membership can change, because the others are no majority. */
export function fullVotersInTheWay(facts: ClusterFacts, lost: readonly string[] = []): readonly string[] {
  const voters = membersOf(facts).filter(({ membership }) => membership === 'voter');
  const having = (inability: string | null) =>
    voters.filter((row) => !lost.includes(row.id) && inabilityAt(row) === inability);
  return having(null).length >= majority(voters.length) ? [] : having('full').map(({ id }) => id);
}

/** The step in which the controller is repaired, or used as the spare. */
export const repairStepOf = (steps: readonly RepairStep[], id: string): RepairStep | undefined =>
  steps.find((step) => step.node === id || (step.kind === 'replace' && step.spare === id));

/** The first workflow that restores a member or a voter, if nothing must happen before it. */
export function nextWorkflowOf(facts: ClusterFacts): WorkflowStep | undefined {
  const [step] = repairPlan(facts);
  const voters = leaderOf(facts)?.raft.configuration.voters.length;
  if (step === undefined || voters === undefined || !mayStart(facts, step)) return undefined;
  return step.kind !== 'join' || voters < 3 || voters % 2 === 0 ? step : undefined;
}

/** Whether the step is a workflow that no full disk and no fault of its spare holds up. */
function mayStart(facts: ClusterFacts, step: RepairStep): step is WorkflowStep {
  if (!['replace', 'remove', 'join', 'promote'].includes(step.kind) || fullVotersInTheWay(facts).length > 0)
    return false;
  const spare = step.kind === 'replace' ? step.spare : step.kind === 'join' ? step.node : undefined;
  return spare === undefined || obstacleOf(facts, spare) === undefined;
}

export const runsOperation = (facts: ClusterFacts): boolean => leaderOf(facts)?.record.status.operation != null;

/** Like {@link mayStart}, but also requires that no operation is running. */
export const mayStartNow = (facts: ClusterFacts, step: RepairStep): step is WorkflowStep =>
  !runsOperation(facts) && mayStart(facts, step);

const inabilityAt = ({ progress, record, silent, leads }: MemberRow) =>
  inabilityForChange({ progress, status: silent ? null : record?.status, leads });

function isLost({ membership, leads, silent, progress, ageMs, record }: MemberRow): boolean {
  if (membership === 'none' || leads) return false;
  if (record?.status.state === 'damaged') return true;
  if (progress?.active === true && !isUnheard(progress)) return false;
  return silent || (progress !== null && (ageMs ?? 0) > staleAfterMs);
}
