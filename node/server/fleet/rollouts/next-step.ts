/** The leader's next step in a rollout. Pure. */

import { namesText } from '../../../../messaging/rules/rollout/reports.js';
import type { WaitingRouters } from '../../../../messaging/wire/schemas/rollout.js';
import {
  hasStagePassed,
  isPaused,
  type StagedRollout,
  type StageProgress,
} from '../../../../messaging/wire/schemas/stages.js';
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

/** After this time without a driver, other files may replace a rollout. */
const abandonedAfterMs = 60_000;

/** @param judged null unless the rollout is running, and the writes of its stage are complete */
export function nextStep(rollout: StagedRollout, judged: JudgedStage | null): RolloutStep {
  const { state, stage, stages, drive } = rollout;
  if (state === 'running' && rollout.halted !== undefined) return { type: 'wait' };
  if (judged && drive && !judged.failure && JSON.stringify(judged.waiting) !== JSON.stringify(rollout.waiting))
    return { type: 'note-waiting', waiting: judged.waiting };
  if (judged?.canaries !== undefined) return { type: 'add-canaries', canaries: judged.canaries };
  if (judged?.progress.state === 'passed' && !hasStagePassed(rollout))
    return { type: 'pass', progress: judged.progress };
  // Without `drive`, the client requests all other steps itself.
  if (drive === undefined) return { type: 'wait' };
  if (state === 'undoing') return { type: 'undo' };
  if (judged === null) return { type: 'write', stage: Math.max(1, stage) };
  const { progress, failure, failedOn } = judged;
  if (failure !== undefined) {
    const { reason, spared } = failure;
    if (failure.isForeign) return { type: 'halt', reason, failedOn: [] };
    if (spared.length === 0) return { type: 'undo', reason, failedOn };
    const why = `it was not undone, because that could take a fix from ${namesText(spared, spared.length)}`;
    return { type: 'halt', reason: `${reason}; ${why}`, failedOn };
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

/** @param undrivenMs for how long this leader has seen the rollout without a driver */
export function hasStalled(rollout: StagedRollout, undrivenMs: number): boolean {
  if (rollout.state !== 'running') return false;
  return (
    rollout.halted !== undefined ||
    isPaused(rollout) ||
    rollout.waiting !== undefined ||
    (!needsNoClient(rollout) && undrivenMs >= abandonedAfterMs)
  );
}
