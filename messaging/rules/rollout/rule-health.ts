/**
 * The health of a router that has a rule for each of several programs. A rule without a config is *idle*: its program may be
 * switched off, so its health counts only for a change of its own types. Pure.
 */

import { worstHealthOf } from '../../wire/schemas/rollout.js';
import type { AppliedReport } from './programs.js';
import { type Models, type Targets, targetsOf } from './targets.js';

/** The report with the health that counts for a change of these config types. */
export function reportFor(report: AppliedReport, changed: readonly string[]): AppliedReport {
  const concerned = report.programs.filter(
    ({ isIdle, types }) => isIdle && types.some((type) => changed.includes(type)),
  );
  if (concerned.length === 0) return report;
  const hasActive = report.programs.some(({ isIdle }) => !isIdle);
  return {
    ...report,
    health: worstHealthOf(hasActive ? [report, ...concerned] : concerned).health,
    programs: report.programs.map((each) => (concerned.includes(each) ? { ...each, isIdle: false } : each)),
  };
}

export type InChange = (router: string, report: AppliedReport | undefined) => AppliedReport | undefined;

/** Applies {@link reportFor} to routers. `read` is called at most once, when the first one with an idle rule appears. */
export function inChange(read: () => Models): InChange {
  let targets: Targets | undefined;
  return (router, report) => {
    if (!report?.programs.some(({ isIdle }) => isIdle)) return report;
    targets ??= targetsOf(read());
    return reportFor(report, targets.touchedTypesOf(router));
  };
}
