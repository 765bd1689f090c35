/** Evaluates and describes the windows of routers, for controllers and commands. Pure. */

import { formatDuration, someNames } from '../../util/words.js';
import { QuorateError } from '../../wire/errors.js';
import { hasMissed, nextChances, openingText, type Windows } from '../../wire/kinds/window.js';
import { rolloutListedMax, type WaitingRouters, type WindowReport } from '../../wire/schemas/rollout.js';

const groupsMax = 8;
const namedMax = 3;

export interface WindowKeeper {
  /** Set for a router of a release before 0.13.0. */
  readonly plainOnly?: boolean | undefined;
  /** Null until the router has reported a model. */
  readonly position: unknown;
  readonly applied?: { readonly window?: WindowReport | undefined } | undefined;
}

/** Whether a router is known to ignore its window. A router that has never reported is assumed to keep it. */
export function ignoresWindow({ plainOnly, position, applied }: WindowKeeper): boolean {
  return plainOnly === true || (position !== null && applied?.window === undefined);
}

export function ignoredWindowError(routers: readonly string[]): QuorateError {
  return new QuorateError(
    'check-failed',
    `${someNames(routers, namedMax)} would not keep a window: only the agent and \`onConfig\` of 0.13.0 or later do`,
    'Nothing was changed. Upgrade the router first, or leave its window out.',
  );
}

/** The problem with a router's window that the status should show, if there is one. */
export function windowTrouble(
  windows: Windows,
  router: WindowKeeper & { readonly offlineForMs?: number | undefined },
  now: number,
): string | undefined {
  const { offlineForMs, applied } = router;
  if (offlineForMs !== undefined)
    return hasMissed(windows, 2, now - offlineForMs, now) ? 'has been offline for two of its windows' : undefined;
  const { lacksZone, clockAheadMs } = applied?.window ?? {};
  if (ignoresWindow(router)) return 'does not keep its window';
  if (lacksZone) return 'does not know its time zone';
  return clockAheadMs
    ? `its clock is ${formatDuration(Math.abs(clockAheadMs))} ${clockAheadMs > 0 ? 'ahead' : 'behind'}`
    : undefined;
}

/**
 * Groups waiting routers by the time at which their windows open; undefined if none waits. If there are too many different times,
 * the last group has all remaining routers.
 */
export function waitingRouters(
  all: readonly { readonly id: string; readonly until: number | null }[],
): WaitingRouters | undefined {
  const times = [...new Set(all.map(({ until }) => until ?? Infinity))].sort((one, other) => one - other);
  const groups = Map.groupBy(all, ({ until }) =>
    times.indexOf(until ?? Infinity) < groupsMax - 1 ? (until ?? Infinity) : times.at(-1),
  );
  const listed = times.flatMap((time) => {
    const ids = groups.get(time)?.map(({ id }) => id);
    return ids
      ? { until: time < Infinity ? time : null, count: ids.length, routers: ids.slice(0, rolloutListedMax) }
      : [];
  });
  return listed.length > 0 ? listed : undefined;
}

/** `shop-1, shop-2 until 2027-01-08 22:00 Europe/Berlin; shop-3 until …` */
export function waitingText(waiting: WaitingRouters): string {
  return waiting
    .map(({ until, count, routers, offline }) => {
      const names = someNames(routers, namedMax, { total: count });
      return offline ? names : `${names} until ${openingText(until)}`;
    })
    .join('; ');
}

/** What a rollout waits for. */
export const awaitedText = (waiting: WaitingRouters): string =>
  waiting[0]?.offline ? 'a router to come online' : 'a window';

/**
 * Estimates when the first router of each stage can take the change, assuming that a stage passes one bake time after its last
 * router has taken it. Undefined if no stage has to wait.
 * @param stages the windows of the online routers of each stage
 */
export function stageBeginnings(
  stages: readonly (readonly (Windows | undefined)[])[],
  bakeMs: number,
  now: number,
): number[] | undefined {
  let [at, waits] = [now, false];
  const beginnings = stages.map((stage) => {
    const times = [...new Set(stage.map(nextChances(at)))];
    const [first, last] = times.length === 0 ? [at, at] : [Math.min(...times), Math.max(...times)];
    waits ||= last > at;
    at = last + bakeMs;
    return first;
  });
  return waits ? beginnings : undefined;
}
