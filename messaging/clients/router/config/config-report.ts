/** Combines what the handlers of `onConfig` have done into the router's report. */

import { type Applied, configTypesReportedMax, driftReportedMax } from '../../../wire/schemas/rollout.js';
import { mergeReports, reasonOf } from '../apply/verdicts.js';
import type { ConfigGuard } from './config-guard.js';
import type { HandlerCalls } from './config-handler.js';
import type { ConfigVersions } from './config-versions.js';
import { hashesByType } from './data-by-type.js';
import type { ConfigTypes } from './effective-config.js';
import { noConfig } from './guard-state.js';
import { healthOfRules, namingRule } from './rule-health.js';
import type { WindowKeeper } from './window-keeper.js';

export interface Reported {
  readonly calls: HandlerCalls;
  readonly versions: ConfigVersions;
  /** Absent until the file of the last good configs has been read. */
  readonly guard?: ConfigGuard | undefined;
}

/**
 * Undefined if there is no handler.
 * @param retries the number of an operator's retries that are finished
 */
export function reportOn(
  all: readonly (readonly [ConfigTypes, Reported])[],
  window: WindowKeeper,
  retries: number,
): Applied | undefined {
  const waiting = all.flatMap(([types, { guard, calls, versions }]) => {
    const content = guard?.waiting;
    const reached = content && versions.openUntil(content);
    const changes = reached && calls.rendering?.supervisor?.changesOfWaiting;
    return reached ? { types, reached, changes, position: versions.report().position } : [];
  });
  const waitOf = (types: ConfigTypes) => waiting.find((each) => each.types === types);
  const merged = mergeReports(
    all.map(([types, { versions }]) => {
      const report = all.length > 1 ? namingRule(versions.report(), [types].flat()) : versions.report();
      return { ...report, position: waitOf(types)?.reached ?? report.position };
    }),
  );
  if (merged === undefined) return undefined;
  const shortened = (paths: readonly string[]) => paths.slice(0, driftReportedMax).map(reasonOf);
  const drifted = all.map(([, each]) => each).filter(({ guard }) => guard?.drift.length);
  const drift = drifted.flatMap(({ guard }) => guard?.drift ?? []);
  const editsKeptIn = shortened(drifted.flatMap(({ calls }) => calls.rendering?.editsFolder ?? []));
  const unchanged = all.flatMap(([, { calls }]) => calls.rendering?.unchanged ?? []);
  const notServing = all.flatMap(([types, { guard }]) => (guard?.hasLostConfig === true ? types : []));
  const runs = all.flatMap(([types, { guard, versions }]) =>
    versions.report().rejectedCount > 0 || waitOf(types)
      ? hashesByType(types, guard?.ran ?? (waitOf(types) ? noConfig : null))
      : [],
  );
  const heldUp = all.flatMap(([types, { guard }]) => (guard?.reportsHeldUpCheck() === true ? types : []));
  const rules = all.flatMap(([, { calls }]) => calls.rendering?.reportedRule ?? []);
  const { changed, charged = [] } = all.flatMap(([, { calls }]) => calls.rendering?.supervisor ?? [])[0] ?? {};
  const isAgent = all.some(([, { calls }]) => calls.rendering);
  const uncheckedTypes = all.flatMap(([types, { calls }]) => (calls.hasHealthCheck ? [] : types));
  const checked = healthOfRules(
    all.map(([types, { guard, calls, versions }]) => ({
      types: [types].flat(),
      health: guard?.health,
      isIdle: guard?.isIdle ?? true,
      isUnchecked: !calls.hasHealthCheck,
      rejects: versions.report().rejected.map(({ id }) => id),
    })),
  );
  return {
    ...merged,
    ...checked,
    configTypes: all.flatMap(([types]) => types),
    onProbation: all.flatMap(([types, { guard }]) => (guard?.isOnProbation ? types : [])),
    window: {
      ...window.report(),
      ...(waiting.length > 0 && {
        waiting: waiting.map(({ types, changes, position }) => ({
          types: [types].flat(),
          position,
          until: window.opensAt() ?? null,
          ...(changes && { changes: changes.slice(0, configTypesReportedMax) }),
        })),
      }),
    },
    // Only an agent ignores other types. Any other program may read further configs with `config()`.
    ...(isAgent && { ignoresOtherTypes: true, uncheckedTypes }),
    ...(isAgent && checked.health?.healthy === false && { retries }),
    ...((rules.length > 0 || changed) && { rules }),
    ...(changed && { changedByRules: [...changed] }),
    ...(charged.length > 0 && { chargedToRules: [...charged] }),
    ...(unchanged.length > 0 && { unchanged }),
    ...(runs.length > 0 && { runs: Object.fromEntries(runs) }),
    ...(drift.length > 0 && {
      drift: shortened(drift),
      driftCount: drift.length,
      driftTypes: all.flatMap(([types, each]) => (drifted.includes(each) ? types : [])),
    }),
    ...(editsKeptIn.length > 0 && { editsKeptIn }),
    ...(notServing.length > 0 && { notServing }),
    ...(heldUp.length > 0 && { heldUp }),
  };
}
