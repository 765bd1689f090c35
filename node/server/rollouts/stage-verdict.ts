/** The verdict on the current stage of a rollout, and the leader's next step. Pure. */
import {
  failingRouters,
  failureText,
  hasFailed,
  timeoutText,
  type Verdict,
} from '../../../messaging/rollout/report-verdict.js';
import { namesText } from '../../../messaging/rollout/reports.js';
import { hasStagePassed, isPaused, type StagedRollout, type StageProgress } from '../../../messaging/schemas/stages.js';

export interface Canaries {
  readonly routers: readonly string[];
  readonly writes: readonly number[];
}

/**
 * - `tested`: the stage has tested the change, or there is nothing to test.
 * - `untested`: further routers can test it. With `bakesFirst`, routers of the stage have changed, and bake before that.
 * - `missing`: no router can test it at present.
 * - `refuted`: the only routers that have tested a part of it have failed.
 */
export type Evidence =
  | { readonly type: 'tested' | 'missing' | 'refuted' }
  | { readonly type: 'untested'; readonly next: Canaries; readonly bakesFirst: boolean };

export interface StageFacts {
  /** What the routers of the stages so far report, without those that are excused, withdrawn or unhealthy as before. */
  readonly reports: Verdict;
  readonly evidence: Evidence;
  /** Whether the bake time is over, and each of those routers has been heard since. */
  readonly isBaked: boolean;
}

export function stageVerdict({ reports, evidence, isBaked }: StageFacts): {
  readonly state: StageProgress['state'];
  readonly canaries?: Canaries;
} {
  if (hasFailed(reports)) return { state: 'failed' };
  // All canaries were offline before the change, and others can take their place.
  if (reports === 'unconfirmed' && evidence.type === 'untested') return { state: 'baking', canaries: evidence.next };
  if (reports !== 'confirmed') return { state: 'waiting' };
  switch (evidence.type) {
    case 'missing':
      return { state: 'waiting' };
    case 'refuted':
      return { state: 'failed' };
    case 'untested':
      return { state: 'baking', canaries: isBaked || !evidence.bakesFirst ? evidence.next : undefined };
    case 'tested':
      return { state: isBaked ? 'passed' : 'baking' };
  }
}

export interface JudgedStage {
  readonly progress: StageProgress;
  /** Whether the routers have had their time to apply the change. */
  readonly isOverdue: boolean;
  /** Present if further routers must test the change. */
  readonly canaries?: Canaries;
  /** The routers that are healthy with the change, and evidently would not be without it. */
  readonly healed: readonly string[];
  /** The routers that were unhealthy before, and fell silent after they were given the change. */
  readonly unknown?: readonly string[];
}

export type RolloutStep =
  | { readonly type: 'wait' | 'complete' }
  | { readonly type: 'write'; readonly stage: number }
  | { readonly type: 'pass'; readonly progress: StageProgress }
  | { readonly type: 'add-canaries'; readonly canaries: Canaries }
  | { readonly type: 'halt'; readonly reason: string }
  | { readonly type: 'undo'; readonly reason?: string; readonly progress?: StageProgress };

/** @param judged null unless the rollout is running, and the writes of its stage are complete */
export function nextStep(rollout: StagedRollout, judged: JudgedStage | null): RolloutStep {
  const { state, stage, stages, drive } = rollout;
  if (state === 'running' && rollout.halted !== undefined) return { type: 'wait' };
  if (judged?.canaries !== undefined) return { type: 'add-canaries', canaries: judged.canaries };
  if (judged?.progress.state === 'passed' && !hasStagePassed(rollout))
    return { type: 'pass', progress: judged.progress };
  // A client of 0.4.0 asks for all other steps itself.
  if (drive === undefined) return { type: 'wait' };
  if (state === 'undoing') return { type: 'undo' };
  if (judged === null) return { type: 'write', stage: Math.max(1, stage) };
  const { progress, isOverdue, healed, unknown = [] } = judged;
  if (progress.state === 'failed' || isOverdue) {
    const reason = failureText(
      progress,
      progress.state === 'failed' ? undefined : timeoutText(progress.routers, drive.timeoutMs),
    );
    const spared = failingRouters(progress, true).length > 0 ? healed : [...healed, ...unknown];
    if (spared.length === 0) return { type: 'undo', reason, progress };
    return {
      type: 'halt',
      reason: `${reason}; it was not undone, because that could take a fix from ${namesText(spared, spared.length)}`,
    };
  }
  if (progress.state !== 'passed' || isPaused(rollout)) return { type: 'wait' };
  return stage < stages.length ? { type: 'write', stage: stage + 1 } : { type: 'complete' };
}

/** Whether the leader attends to the rollout although no client asks. */
export function needsNoClient(rollout: StagedRollout): boolean {
  const { state, drive } = rollout;
  if (drive === undefined) return false;
  return state === 'undoing' || (state === 'running' && (drive.detach === true || isPaused(rollout)));
}
