/** What a change of delivered rules means to the leader, which does not read them. Pure. */
import { rulesType } from '../../wire/kinds/config.js';
import { type AppliedReport, type ProgramReport, readReport, wireFormOf, withExpectedRules } from './programs.js';

/**
 * The new rules may handle each of the other changed types. That only chooses routers: evidence still comes from their reports.
 * @param changed the types of which the router gets new data
 */
export function expectingRules(
  report: AppliedReport | undefined,
  changed: readonly string[],
): AppliedReport | undefined {
  if (report?.changedByRules === undefined || !changed.includes(rulesType)) return report;
  const expected = changed.map((type) => ({ types: [type], hasCheck: true }));
  return readReport(withExpectedRules(wireFormOf(report), expected));
}

/** The programs that run a config under a rule which the last delivery has added or changed. Only they test the rules. */
export function programsTestingRules(report: AppliedReport | undefined): readonly ProgramReport[] {
  const changed = report?.changedByRules ?? [];
  return report?.programs.filter(({ types, isIdle }) => !isIdle && types.some((type) => changed.includes(type))) ?? [];
}

/**
 * What the routers that have taken new rules show about them. Without that knowledge, rules that change no running program
 * would go through a fleet one router at a time, in search of a canary.
 */
export function effectOfRules(reports: readonly AppliedReport[]) {
  const changed = new Set(reports.flatMap(({ changedByRules = [] }) => changedByRules));
  const checked = new Map(
    reports
      .flatMap(({ programs }) => programs)
      .filter(({ types, check }) => check === 'present' && types.some((type) => changed.has(type)))
      .flatMap((program) => program.types.map((type) => [type, program])),
  );
  return {
    /** The changed programs that a router with configs of these types runs. Each needs evidence of its own. */
    programsFor: (types: readonly string[]): readonly ProgramReport[] =>
      types.flatMap((type) => checked.get(type) ?? []),
    /** Whether they change a running program somewhere. A router on which they change none then proves nothing. */
    isTested: reports.some((each) => programsTestingRules(each).length > 0),
    /** Whether a router with configs of these types could test them. */
    mayReach: (types: readonly string[]): boolean => reports.length === 0 || types.some((type) => changed.has(type)),
  };
}
