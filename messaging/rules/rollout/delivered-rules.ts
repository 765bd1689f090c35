/** Infers the effect of a change of delivered rules from routers' reports, because the leader does not parse the rules. Pure. */
import { rulesType } from '../../wire/kinds/config.js';
import { type AppliedReport, type ProgramReport, readReport, wireFormOf, withExpectedRules } from './programs.js';

/**
 * The report that a router is expected to send under new rules, assuming that they handle each of the changed types. It is used
 * only to choose routers. The evidence still comes from their real reports.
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
 * Infers which programs new rules change, from the reports of the routers that already run them. Without this, rules that change
 * no running program would go through a fleet one router at a time, in search of a canary.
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
    /** Whether the rules change a running program on any router. If so, a router on which they change none proves nothing. */
    isTested: reports.some((each) => programsTestingRules(each).length > 0),
    /** Whether a router with configs of these types could test the rules. */
    mayReach: (types: readonly string[]): boolean => reports.length === 0 || types.some((type) => changed.has(type)),
  };
}
