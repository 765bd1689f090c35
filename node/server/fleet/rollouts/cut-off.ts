/** Notices that routers without the change fall silent, as they do if a canary stops forwarding for them. Pure. */
import { isMostOfFleet } from '../../../../messaging/rules/rollout/fleet-share.js';
import { idsOf } from '../../../../messaging/rules/rollout-policy/admission.js';
import {
  hasStagePassed,
  isMoving,
  type RolloutPlan,
  type StagedRollout,
} from '../../../../messaging/wire/schemas/stages.js';
import type { Progress } from '../routers/index.js';

export type Watched = StagedRollout['onlineAtStart'];
type Report = Pick<Progress, 'id' | 'presence' | 'isSilent'>;
type TimedReport = Report & Pick<Progress, 'heardAt' | 'keepaliveMs'>;

/** The record has room for this many routers. An even sample stands for a larger fleet. */
const watchedMax = 1_000;

export function watchedAtStart(reports: readonly Report[]): Watched {
  const online = reports.filter(({ presence }) => presence === 'online');
  const stride = Math.ceil(online.length / watchedMax);
  const routers = online.filter((_, at) => at % stride === 0).map(({ id }) => id);
  return { count: routers.length, routers };
}

/**
 * A rollout can be paused or stand still all night, so the routers that have gone meanwhile are no longer watched.
 * @param sinceMs routers that were lost before this time stay watched, because the change may have cut them off
 */
export function watchedAfterPause(watched: Watched, reports: readonly TimedReport[], sinceMs: number): Watched {
  // A router with a long keepalive interval may have lived that long after its last message, and may be gone unnoticed.
  const gone = reports.filter(({ presence, heardAt, keepaliveMs }) =>
    presence === 'offline' ? heardAt + (keepaliveMs ?? 0) >= sinceMs : keepaliveMs !== undefined,
  );
  const ids = new Set(idsOf(gone));
  return watched && { ...watched, routers: watched.routers.filter((id) => !ids.has(id)) };
}

/** Whether the stage has no more to show for now, so that the rollout may stay like this for days. */
export function isResting(rollout: StagedRollout): boolean {
  return rollout.waiting !== undefined || (hasStagePassed(rollout) && !isMoving(rollout));
}

/**
 * A rollout that is no longer judged, as when it stands still, answers for one more bake time. A resting one has had that time.
 * @param activeAtMs when the rollout was last judged or written
 */
export function pauseStartOf(rollout: StagedRollout, activeAtMs: number): number {
  return isResting(rollout) ? -Infinity : activeAtMs + rollout.bakeMs;
}

/**
 * If a rollout has cut most routers off, its replacement must bring them back, or else the same harm would
 * pass as their normal state. Any other replacement watches the routers that are online at its own start.
 */
export function watchedByReplacement(
  { rollout, plan }: { readonly rollout: StagedRollout; readonly plan: RolloutPlan },
  reports: readonly TimedReport[],
  sinceMs: number,
): Watched {
  const watched = watchedAfterPause(rollout.onlineAtStart, reports, sinceMs);
  if (watched === undefined || rollout.halted !== undefined) return undefined;
  const reached = new Set(plan.stages.slice(0, rollout.stage).flat());
  for (const id of rollout.offline) reached.delete(id);
  const byId = new Map(reports.map((each) => [each.id, each]));
  const silent = silentWithoutChange({ ...rollout, onlineAtStart: watched }, byId, reached);
  return isCutOff({ silent, onlineAtStart: watched.count }) ? watched : undefined;
}

/** @param reached the routers that have got the change */
export function silentWithoutChange(
  rollout: StagedRollout,
  reports: ReadonlyMap<string, Report>,
  reached: ReadonlySet<string>,
): readonly string[] {
  if (isResting(rollout)) return [];
  return (rollout.onlineAtStart?.routers ?? []).filter((id) => reports.get(id)?.isSilent && !reached.has(id));
}

/** A smaller loss is only named, because sites close at night. */
export function isCutOff({ silent, onlineAtStart }: { silent: readonly string[]; onlineAtStart: number }): boolean {
  return isMostOfFleet(silent.length, onlineAtStart);
}
