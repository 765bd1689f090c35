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
  if (report?.testingRules === undefined || !changed.includes(rulesType)) return report;
  const expected = changed.map((type) => ({ types: [type], hasCheck: true }));
  return readReport(withExpectedRules(wireFormOf(report), expected));
}

/** The programs on which a config of this type takes effect. For rules, those are also the programs whose rule has changed. */
export function programsReachedBy(report: AppliedReport | undefined, type: string): readonly ProgramReport[] {
  const types = [type, ...(type === rulesType ? (report?.testingRules ?? []) : [])];
  return report?.programs.filter((program) => program.types.some((each) => types.includes(each))) ?? [];
}
