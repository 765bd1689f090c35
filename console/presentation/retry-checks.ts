/** Says what a retry would do on one router, or why it would do nothing. Pure. */
import { hurriedByRetry } from '../../messaging/clients/router/config/retry-rule.js';
import { type Drift, driftText, reportOf } from '../../messaging/rules/rollout/programs.js';
import {
  heldRemedy,
  isHeld,
  isUnhealthyAgent,
  needsRetry,
  unhealthyPrograms,
} from '../../messaging/rules/rollout/reports.js';
import { listed } from '../../messaging/util/words.js';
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

/** Says which waiting changes a retry would apply before the window opens. Undefined if it would apply none. */
export function hurriedText(view: RouterView): string | undefined {
  const report = reportOf(view);
  const programs = (report?.programs ?? []).map(({ types, rejected, health, isIdle, hasDrifted, waiting }) => ({
    types,
    isRejecting: !rejected.every(isHeld),
    isUnhealthy: report?.isAgent === true && health?.healthy === false && !isIdle,
    hasDrifted,
    isWaiting: waiting !== undefined,
    changes: waiting?.changes,
  }));
  const hurried = hurriedByRetry(programs).filter(({ isWaiting }) => isWaiting);
  if (hurried.length === 0) return undefined;
  // A program that gets a new rule also gets its newest data.
  const ruled = hurried.flatMap(({ changes = [] }) => changes).sort();
  const configs = programs
    .filter((each) => each.isWaiting && (hurried.includes(each) || each.types.some((type) => ruled.includes(type))))
    .flatMap(({ types }) => types);
  const rules = ruled.length > 0 ? `the rules for ${listed(ruled)}` : 'its rules';
  const names = [...configs.filter((type) => type !== rulesType), ...(configs.includes(rulesType) ? [rules] : [])];
  return `will apply the changes of ${names.join(', ')} at once, although they wait for its window`;
}

export function retryChecks(view: RouterView | undefined): readonly RetryCheck[] {
  if (view?.online !== true) return [check('bad', 'The router is not online.')];
  const report = reportOf(view);
  const { held = [], rejected = [] } = Object.groupBy(report?.rejected ?? [], (each) =>
    isHeld(each) ? 'held' : 'rejected',
  );
  const ill = report && isUnhealthyAgent(report) ? unhealthyPrograms(report) : [];
  const hurried = hurriedText(view);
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
    ...(hurried ? [check('warn', `It ${hurried}.`)] : []),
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
