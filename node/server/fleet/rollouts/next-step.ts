/** The leader's next step in a rollout. Pure. */

import { namesText } from '../../../../messaging/rules/rollout/reports.js';
import type { WaitingRouters } from '../../../../messaging/wire/schemas/rollout.js';
import {
  hasStagePassed,
  isMoving,
  type StagedRollout,
  type StageProgress,
} from '../../../../messaging/wire/schemas/stages.js';
import { isResting } from './cut-off.js';
import type { Participant } from './participants.js';

export interface JudgedStage {
  readonly progress: StageProgress;
  /** The first routers that have failed, or are suspected of it. */
  readonly failedOn: readonly string[];
  /** Present if the stage has failed. An undo could take a fix from the `spared` routers. */
  readonly failure?:
    | { readonly reason: string; readonly spared: readonly string[]; readonly isForeign?: boolean }
    | undefined;
  /** Present if the stage can go no further until the windows of these routers open. */
  readonly waiting?: WaitingRouters | undefined;
  /** Present if further routers must test the change now. */
  readonly canaries?: readonly Participant[] | undefined;
}

export type RolloutStep =
  | { readonly type: 'wait' | 'complete' }
  | { readonly type: 'write'; readonly stage: number }
  | { readonly type: 'note-waiting'; readonly waiting: WaitingRouters | undefined }
  | { readonly type: 'pass'; readonly progress: StageProgress }
  | { readonly type: 'add-canaries'; readonly canaries: readonly Participant[] }
  | { readonly type: 'undo' | 'halt'; readonly reason?: string; readonly failedOn?: readonly string[] };

/**
 * @param judged null unless the rollout is running, and the writes of its stage are complete
 * @param mayProceed false for a rollout that is paused. It is still judged, and is undone if its routers fail.
 */
export function nextStep(
  rollout: StagedRollout,
  judged: JudgedStage | null,
  mayProceed = isMoving(rollout),
): RolloutStep {
  const { state, stage, stages } = rollout;
  if (state === 'undoing') return { type: 'undo' };
  if (rollout.halted !== undefined) return { type: 'wait' };
  if (judged === null) return mayProceed ? { type: 'write', stage: Math.max(1, stage) } : { type: 'wait' };
  if (!judged.failure && JSON.stringify(judged.waiting) !== JSON.stringify(rollout.waiting))
    return { type: 'note-waiting', waiting: judged.waiting };
  if (judged.canaries !== undefined && mayProceed) return { type: 'add-canaries', canaries: judged.canaries };
  if (judged.progress.state === 'passed' && !hasStagePassed(rollout))
    return { type: 'pass', progress: judged.progress };
  const { progress, failure, failedOn } = judged;
  if (failure !== undefined) {
    const { reason, spared } = failure;
    if (failure.isForeign) return { type: 'halt', reason, failedOn: [] };
    if (spared.length === 0) return { type: 'undo', reason, failedOn };
    const why = `it was not undone, because that could take a fix from ${namesText(spared, spared.length)}`;
    return { type: 'halt', reason: `${reason}; ${why}`, failedOn };
  }
  if (progress.state !== 'passed' || !mayProceed) return { type: 'wait' };
  return stage < stages.length ? { type: 'write', stage: stage + 1 } : { type: 'complete' };
}

/**
 * The time until the stage is judged again. A judgement reads all routers of the rollout, so a large one is judged less often.
 * Most routers report within milliseconds, so the intervals after a step begin short. They stay well below `watchGapMaxMs`.
 */
export function judgedAgainInMs(
  rollout: StagedRollout,
  progress: Pick<StageProgress, 'state' | 'bakeLeftMs'> | undefined,
  { sinceStepMs, at }: { readonly sinceStepMs: number; readonly at: number },
): number {
  if ((rollout.waiting?.[0]?.until ?? -Infinity) - at > beforeWindowMs) return beforeWindowMs;
  if (rollout.waiting?.[0]?.offline) return beforeWindowMs / 2;
  const routers = rollout.stages.reduce((sum, count) => sum + count, 0);
  const shortestMs = Math.min(2_000, Math.max(50, routers));
  const bakeLeftMs = progress?.state === 'baking' ? progress.bakeLeftMs : 0;
  const usualMs = Math.max(shortestMs, isResting(rollout) || bakeLeftMs > 0 ? 500 : Math.min(500, sinceStepMs / 10));
  return bakeLeftMs > 0 ? Math.min(usualMs, bakeLeftMs) : usualMs;
}

const beforeWindowMs = 4_000;
