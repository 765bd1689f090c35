/** Describes a staged rollout, for the command line and the console. Pure. */

import { excusedText, foreignHarmText } from '../../messaging/rules/rollout/report-verdict.js';
import { namesText, outcomeText, withoutChangeText } from '../../messaging/rules/rollout/reports.js';
import { awaitedText, waitingText } from '../../messaging/rules/rollout/windows.js';
import { policyText } from '../../messaging/rules/rollout-policy/settings.js';
import type { ReportSummary } from '../../messaging/wire/schemas/rollout.js';
import type { StagedRollout, StageProgress } from '../../messaging/wire/schemas/stages.js';
import type { NodeStatus } from '../../messaging/wire/schemas/status.js';
import { type Aim, aimedText } from './aimed-commands.js';
import { formatAge, formatDuration, plural } from './format.js';
import { clean } from './text.js';

/** `stage 2 of 3`. A rollout that has not begun its first stage is shown as being at that stage. */
export function stageText(stage: number, stages: number): string {
  return `stage ${Math.max(1, stage)} of ${stages}`;
}

export function stageRoutersText(routers: readonly string[], stage: number, { openStage }: StagedRollout): string {
  const none = stage === openStage ? 'the first router that comes online' : 'no further routers';
  return namesText(routers, routers.length) || none;
}

/** Routers with long keepalive intervals must answer before they get a change. */
export const rollCallText = 'checking that the routers of the first stage are online';

/** Precedes the first stage of a replacement. */
export function returnText(routers: readonly string[]): string {
  return `returning to the stable data, for one bake time: ${namesText(routers, routers.length)}`;
}

/** `1 applied, 1 offline (edge-9); baking, 42 s left` */
export function progressText(progress: StageProgress, isJudged = true): string {
  const counts = outcomeText(progress.routers) + (progress.excused ? `, ${excusedText(progress.excused)}` : '');
  return (progress.state === 'baking' || progress.harmedByOthers || progress.routers.waiting?.[0]?.offline) && isJudged
    ? `${counts}; ${stageStateText(progress)}`
    : counts;
}

/** A promotion or a replacement skips the stages that would judge the routers without the change. */
export function indirectHarmWarnings(progress: StageProgress | null | undefined): readonly string[] {
  const troubled = progress ? withoutChangeText(progress.routers) : [];
  return troubled.length === 0 ? [] : [`the unfinished rollout may have harmed other routers: ${troubled.join(', ')}`];
}

export function stageStateText({ state, bakeLeftMs, routers, harmedByOthers }: StageProgress): string {
  if (state === 'waiting' && harmedByOthers) return `waiting, because ${foreignHarmText(harmedByOthers)}`;
  if (state === 'waiting' && routers.waiting && routers.counts.pending === 0)
    return `waiting for ${awaitedText(routers.waiting)}: ${waitingText(routers.waiting)}`;
  if (state === 'waiting' && routers.silent && routers.counts.pending === 0) return 'waiting';
  if (state === 'waiting') return 'waiting for the routers to apply the change';
  if (state !== 'baking') return `the stage has ${state}`;
  if (bakeLeftMs === 0 && routers.onProbation) return probationText(routers.onProbation);
  if (bakeLeftMs === 0 && Object.values(routers.counts).every((count) => !count)) return 'choosing a canary';
  if (bakeLeftMs === 0) return 'baked, waiting to hear from each router';
  return `baking, ${formatDuration(Math.ceil(bakeLeftMs / 1_000) * 1_000)} left`;
}

/** `199 routers never had the change` */
export function sparedText({ stages, stage }: StagedRollout): string {
  const spared = stages.slice(stage).reduce((sum, count) => sum + count, 0);
  return spared === 0 ? 'it had reached its last stage' : `${plural(spared, 'router')} never had the change`;
}

export const probationText = ({ routers, count }: NonNullable<ReportSummary['onProbation']>): string =>
  `waiting for the end of the probation on ${namesText(routers, count)}`;

export function bakeText({ bakeMs, awaitsProbation }: Pick<StagedRollout, 'bakeMs' | 'awaitsProbation'>): string {
  if (bakeMs === 0) return 'no bake time';
  return `bake time ${formatDuration(bakeMs)}${awaitsProbation ? ', or until the probation ends' : ''}`;
}

export function undoneText({ kept }: StagedRollout): string {
  return kept === undefined ? 'undone' : 'partly undone';
}

/** Why an undone rollout was stopped. */
export function causeText({ reason, endedBy }: StagedRollout): string {
  return reason ?? `aborted by ${endedBy}`;
}

/** The rollout policy in one line, unless it is the default one. */
export function policyNote(leader: NodeStatus | undefined, aim?: Aim): string | null {
  if (leader?.rolloutPolicy) return `Rollout policy: ${clean(policyText(leader.rolloutPolicy))}`;
  return leader?.defaultPolicyOff ? aimedText('The rollout policy is off: see `quorate rollout policy`.', aim) : null;
}

/** ` (5 min so far)`, to follow a statement that the rollout is paused. Empty if the leader did not record when the pause began. */
export function pausedText(
  { passedAt, stage, passed = stage }: Pick<StagedRollout, 'passedAt' | 'stage' | 'passed'>,
  nowMs: number,
): string {
  return passedAt === undefined || passed < stage ? '' : ` (${formatAge(nowMs - passedAt)} so far)`;
}

export const heldText = (title: string): string =>
  `waiting for a stage of the rollout of ${title} to pass, because the policy's spread applies across both rollouts`;
