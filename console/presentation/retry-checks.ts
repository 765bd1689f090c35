/** Says what a retry would do on one router, or why it would do nothing. Pure. */
import { type Drift, driftText, type ProgramReport, reportOf } from '../../messaging/rules/rollout/programs.js';
import {
  heldRemedy,
  isHeld,
  isUnhealthyAgent,
  needsRetry,
  unhealthyPrograms,
} from '../../messaging/rules/rollout/reports.js';
import { rulesType } from '../../messaging/wire/kinds/config.js';
import type { RouterView } from '../../messaging/wire/schemas/router.js';
import type { Level } from './tones.js';

export interface RetryCheck {
  readonly level: Level;
  readonly sentence: string;
  /** The sentence without its reason, because the reason may change from one report to the next. */
  readonly effect: string;
}

const check = (level: Level, effect: string, reason?: string): RetryCheck => ({
  level,
  effect,
  sentence: reason ? `${effect} Its reason: ${reason}` : effect,
});

export function editsText(drift: Drift): string {
  const copy = drift.keptIn ? `it keeps edited contents in ${drift.keptIn.join(', ')}` : 'it reports no copy of them';
  return `will replace the changes made by hand to ${driftText(drift)}; ${copy}`;
}

/** Whether a retry would only apply the changes that wait for the router's window. */
export function onlyWaits(view: RouterView): boolean {
  const report = reportOf(view);
  return report?.window?.waiting !== undefined && !needsRetry(report) && !isUnhealthyAgent(report);
}

/** The config types whose waiting changes a retry would apply before the window opens. */
export function hurriedBy(view: RouterView): readonly string[] {
  const programs = reportOf(view)?.programs ?? [];
  const isFailing = ({ rejected, health }: ProgramReport): boolean => rejected.length > 0 || health?.healthy === false;
  const isHurried = (each: ProgramReport): boolean =>
    onlyWaits(view) ||
    isFailing(each) ||
    each.hasDrifted ||
    (each.types.includes(rulesType) && programs.some(isFailing));
  return programs.flatMap((each) => (each.waiting && isHurried(each) ? each.types : []));
}

export const hurriedText = (types: readonly string[]): string =>
  `will apply the changes of ${types.map((type) => (type === rulesType ? 'its rules' : type)).join(', ')} at once, although they wait for its window`;

export function retryChecks(view: RouterView | undefined): readonly RetryCheck[] {
  if (view?.online !== true) return [check('bad', 'The router is not online.')];
  const report = reportOf(view);
  const { held = [], rejected = [] } = Object.groupBy(report?.rejected ?? [], (each) =>
    isHeld(each) ? 'held' : 'rejected',
  );
  const ill = report && isUnhealthyAgent(report) ? unhealthyPrograms(report) : [];
  const hurried = hurriedBy(view);
  const effects = [
    ...rejected.map(({ kind, id, reason }) =>
      check('warn', `It tries ${kind} ${id} again, which may do the same harm.`, reason),
    ),
    ...(report?.drift
      ? [check('warn', `${rejected.length > 0 ? 'If its configs pass, it' : 'It'} ${editsText(report.drift)}.`)]
      : []),
    ...ill.map(({ types, health }) =>
      check('info', `It reloads ${types.join(', ')}, which is unhealthy.`, health?.reason),
    ),
    ...(hurried.length > 0 ? [check('warn', `It ${hurriedText(hurried)}.`)] : []),
  ];
  const holds =
    held.length > 0
      ? [
          check(
            effects.length > 0 ? 'warn' : 'bad',
            `A retry does not replace data that the cluster has lost. ${heldRemedy}`,
          ),
        ]
      : [];
  return effects.length + holds.length === 0
    ? [check('bad', 'The router rejects nothing, reports no drift, and has no program to reload.')]
    : [check('ok', 'The router is online.'), ...effects, ...holds];
}
