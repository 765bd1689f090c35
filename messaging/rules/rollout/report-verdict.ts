/** Says when a rejection is final, why a stage has failed, and when a rollout may not move on. Pure. */

import { formatDuration } from '../../util/words.js';
import { isRetryable, QuorateError, toQuorateError } from '../../wire/errors.js';
import type { ReportSummary } from '../../wire/schemas/rollout.js';
import type { ExcusedRouter, RolloutView, StageProgress } from '../../wire/schemas/stages.js';
import { hasStagePassed, type StagedRollout, unfinishedMax } from '../../wire/schemas/stages.js';
import { asBeforeText, lossOf, namesText, reasonsText } from './reports.js';

/** How long a rejection must last if the router does not report its retries. */
const unreportedRetryMs = 3_000;

/** A router that went back has been harmed, and another attempt would harm it again. */
export function isSettled(
  { reverted, final }: Pick<ReportSummary['rejections'][number], 'reverted' | 'final'>,
  lastedMs: number,
): boolean {
  return reverted === true || (final ?? lastedMs >= unreportedRetryMs);
}

/** Ends the wait of a client, also of one that does not know `halted`. @throws QuorateError `rollout-failed` */
export function refuseHalted(rollout: StagedRollout | undefined): void {
  if (rollout?.halted === undefined) return;
  throw new QuorateError('rollout-failed', `the rollout stands still: ${rollout.halted}`, {
    remedy:
      'Apply corrected files, or repair or retire the routers that failed and run `quorate rollout resume`. `quorate rollout abort` undoes the change on all routers.',
    details: { rollout, restored: null },
  });
}

/** `2 excused (edge-1: restarted; edge-7: went offline)` */
export function excusedText(excused: readonly ExcusedRouter[]): string {
  const named = excused.flatMap(({ router, reason }) => (reason === undefined ? [] : `${router}: ${reason}`));
  const more = excused.length > named.length ? [`and ${excused.length - named.length} more`] : [];
  return `${excused.length} excused (${[...named, ...more].join('; ')})`;
}

/** Why a stage has failed, including the routers that used up its tolerance. */
export function failureText(
  { routers, excused, harmedByOthers }: StageProgress,
  cause = stageFailureText(routers) || (harmedByOthers ? foreignHarmText(harmedByOthers) : ''),
): string {
  return excused === undefined
    ? cause
    : `${cause || 'no router has shown that the change works'}; ${excusedText(excused)}`;
}

function hasTrouble({ counts, unhealthy }: ReportSummary): boolean {
  return counts.rejected > 0 || (counts.lost ?? 0) > 0 || unhealthy !== undefined;
}

/** Returns the error that refuses to complete a rollout at once, or null if no router so far has a problem. */
export function promotionRefusal({
  rollout,
  progress,
}: Pick<RolloutView, 'rollout' | 'progress'>): QuorateError | null {
  if (rollout === null || progress === null) return null;
  if (progress.state !== 'failed' && !hasTrouble(progress.routers) && !progress.harmedByOthers) return null;
  // The last stage may have been written by an earlier attempt of the same request.
  const effect = rollout.stage < rollout.stages.length ? 'nothing was changed' : 'the rollout stays in its last stage';
  return new QuorateError('check-failed', `${failureText(progress)}; ${effect}`, {
    remedy: 'Abort the rollout, or repair the router and try again.',
  });
}

/** Names the routers that made a stage fail, such as `edge-7 went back to its previous config: health check failed`. */
function stageFailureText({ counts, rejections, lost = [], unhealthy }: ReportSummary): string {
  const rejected = rejections.map((each) =>
    each.reverted ? each : { ...each, reason: `rejected the change: ${each.reason}` },
  );
  const gone = lost.map(lossOf);
  const parts = [
    ...(rejected.length > 0 ? [reasonsText(rejected, counts.rejected)] : []),
    ...(gone.length > 0 ? [reasonsText(gone, counts.lost ?? 0)] : []),
  ];
  if (parts.length > 0 || unhealthy === undefined) return parts.join('; ');
  return `the health check fails on ${reasonsText(unhealthy.routers, unhealthy.count)}`;
}

export function cutOffText(silent: readonly string[], timeoutMs: number): string {
  return `most routers have fallen silent without the change, and did not return within ${formatDuration(timeoutMs)}: ${namesText(silent, silent.length)}`;
}

export function timeoutText(routers: ReportSummary, timeoutMs: number): string {
  const { counts, pending } = routers;
  const within = `within ${formatDuration(timeoutMs)}`;
  if (hasTrouble(routers)) return stageFailureText(routers);
  if (counts.pending > 0) return `${namesText(pending, counts.pending)} did not confirm the change ${within}`;
  if (routers.unrecovered !== undefined)
    return `no router has shown ${within} that the change works; ${asBeforeText(routers).join(', ')}`;
  return counts.applied + counts.received === 0
    ? `no router was online to confirm the change ${within}`
    : `a part of the change is untested, and none of the routers that could test it was online and healthy ${within}`;
}

/** Whether the model refused a write of the plan, for example because somebody has taken its name since. */
export function isRefusedWrite(error: unknown): boolean {
  const refusals = [
    'invalid-entity',
    'name-taken',
    'already-exists',
    'reference-missing',
    'still-referenced',
    'version-mismatch',
  ];
  return !isRetryable(error) && refusals.includes(toQuorateError(error).code);
}

/** Returns the error that keeps a rollout under a policy from moving to the stage `target` without evidence, or null. */
export function skipRefusal(rollout: StagedRollout, target: number): QuorateError | null {
  const { reservation, stage, stages } = rollout;
  if (reservation === undefined || (hasStagePassed(rollout) && target <= stage + 1)) return null;
  const open = hasStagePassed(rollout) ? stage + 1 : stage;
  return new QuorateError(
    'policy-violation',
    `the rollout policy requires stage ${open} of ${stages.length} to pass first`,
    'Nothing was changed. Continue with `quorate rollout resume`. In an emergency, run `quorate rollout promote --i-understand CLUSTER`.',
  );
}

/** `another program on edge-1 was harmed by the rollout of config web` */
export function foreignHarmText(harmed: NonNullable<StageProgress['harmedByOthers']>): string {
  const routers = namesText(
    harmed.map(({ router }) => router),
    harmed.length,
  );
  return `another program on ${routers} was harmed by ${[...new Set(harmed.map(({ reason }) => reason))].join(' and ')}`;
}

const waitRemedy =
  'Nothing was changed. See `quorate rollout status`. Wait for that rollout, or end it with `quorate rollout resume`, `promote` or `abort`.';

/**
 * @param shared what the two rollouts share, such as `the config web`; absent if the cluster allows only one rollout at a time
 */
export function overlapError(
  { title, startedBy }: Pick<StagedRollout, 'title' | 'startedBy'>,
  shared?: string,
): QuorateError {
  const what = `the unfinished rollout of ${title} by ${startedBy}`;
  return new QuorateError(
    'rollout-running',
    shared === undefined ? `a new rollout cannot start before ${what} has ended` : `${shared} is part of ${what}`,
    `${waitRemedy} \`apply\` with other values replaces it, if the files name all its entities. In an emergency, \`--i-understand CLUSTER\` writes this change at once, and aborts a rollout whose entities get other values.`,
  );
}

export function tooManyRolloutsError(): QuorateError {
  return new QuorateError(
    'rollout-running',
    `${unfinishedMax} rollouts are unfinished, which is the limit`,
    waitRemedy.replace('that rollout', 'one of them'),
  );
}
