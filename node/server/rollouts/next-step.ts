/** Decides what the leader does next with a rollout whose stage it has judged. Pure. */
import { failureText, timeoutText } from '../../../messaging/report-verdict.js';
import { hasStagePassed, isPaused, type StagedRollout, type StageProgress } from '../../../messaging/schemas/stages.js';
import type { Canaries } from './canaries.js';

export interface JudgedStage {
  readonly progress: StageProgress;
  /** Whether the routers have had their time to apply the change. */
  readonly isOverdue: boolean;
  /** Present if further routers must test the change. */
  readonly canaries?: Canaries;
}

export type RolloutStep =
  | { readonly type: 'wait' | 'complete' }
  | { readonly type: 'write'; readonly stage: number }
  | { readonly type: 'pass'; readonly progress: StageProgress }
  | { readonly type: 'add-canaries'; readonly canaries: Canaries }
  | { readonly type: 'undo'; readonly reason?: string };

/** @param judged null unless the rollout is running, and the writes of its stage are complete */
export function nextStep(rollout: StagedRollout, judged: JudgedStage | null): RolloutStep {
  const { state, stage, stages, drive } = rollout;
  if (judged?.canaries !== undefined) return { type: 'add-canaries', canaries: judged.canaries };
  if (judged?.progress.state === 'passed' && !hasStagePassed(rollout))
    return { type: 'pass', progress: judged.progress };
  // A client of 0.4.0 asks for all other steps itself.
  if (drive === undefined) return { type: 'wait' };
  if (state === 'undoing') return { type: 'undo' };
  if (judged === null) return { type: 'write', stage: Math.max(1, stage) };
  const { progress, isOverdue } = judged;
  if (progress.state === 'failed') return { type: 'undo', reason: failureText(progress) };
  if (isOverdue) return { type: 'undo', reason: failureText(progress, timeoutText(progress.routers, drive.timeoutMs)) };
  if (progress.state !== 'passed' || isPaused(rollout)) return { type: 'wait' };
  return stage < stages.length ? { type: 'write', stage: stage + 1 } : { type: 'complete' };
}

/** Whether the leader attends to the rollout although no client asks. */
export function needsNoClient(rollout: StagedRollout): boolean {
  const { state, drive } = rollout;
  if (drive === undefined) return false;
  return state === 'undoing' || (state === 'running' && (drive.detach === true || isPaused(rollout)));
}
