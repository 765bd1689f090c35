/** Notices that routers without the change fall silent, as they do if a canary stops forwarding for them. Pure. */
import { isPaused, type StagedRollout } from '../../../messaging/wire/schemas/stages.js';
import type { Progress } from '../routers/index.js';

type Watched = StagedRollout['onlineAtStart'];
type Report = Pick<Progress, 'id' | 'presence' | 'isSilent'>;

/** The record has room for this many routers. An even sample stands for a larger fleet. */
const watchedMax = 1_000;

export function watchedAtStart(reports: readonly Report[]): Watched {
  const online = reports.filter(({ presence }) => presence === 'online');
  const stride = Math.ceil(online.length / watchedMax);
  const routers = online.filter((_, at) => at % stride === 0).map(({ id }) => id);
  return { count: routers.length, routers };
}

/** A pause can last all night, so the routers that have gone meanwhile are no longer watched. */
export function watchedAfterPause(watched: Watched, reports: readonly Report[]): Watched {
  const offline = new Set(reports.flatMap(({ id, presence }) => (presence === 'offline' ? id : [])));
  return watched && { ...watched, routers: watched.routers.filter((id) => !offline.has(id)) };
}

/** @param reached the routers that have got the change */
export function silentWithoutChange(
  rollout: StagedRollout,
  reports: ReadonlyMap<string, Report>,
  reached: ReadonlySet<string>,
): readonly string[] {
  if (isPaused(rollout)) return [];
  return (rollout.onlineAtStart?.routers ?? []).filter((id) => reports.get(id)?.isSilent && !reached.has(id));
}

/** A smaller loss is only named, because sites close at night. */
export function isCutOff({ silent, onlineAtStart }: { silent: readonly string[]; onlineAtStart: number }): boolean {
  return silent.length >= 2 && silent.length > onlineAtStart / 2;
}
