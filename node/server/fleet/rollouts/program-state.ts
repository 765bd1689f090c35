/**
 * Applies the rules for a router to each of its programs. The router has the state of its worst program, and each good
 * program is evidence for its own types. Pure.
 *
 * Example: the exporter was down at the start, and the change is of nginx. The exporter is left out, so the router is good
 * if nginx is healthy, and harmed if nginx or a third program falls ill.
 */

import { programsTestingRules } from '../../../../messaging/rules/rollout/delivered-rules.js';
import {
  type AppliedReport,
  activePrograms,
  type ProgramReport,
} from '../../../../messaging/rules/rollout/programs.js';
import { rulesType } from '../../../../messaging/wire/kinds/config.js';
import type { Rejection, RouterHealth } from '../../../../messaging/wire/schemas/rollout.js';
import { type Condition, programKeyOf, type RouterReport, type RouterState } from './router-state.js';

export interface ProgramView {
  /** Empty if the view stands for the whole router. */
  readonly key: string;
  readonly condition: Condition;
  /** The router's report, with only the health and the rejections of this program. */
  readonly applied: AppliedReport | undefined;
  /** The changed types that it handles. */
  readonly types: readonly string[];
}

export interface JudgedProgram extends ProgramView {
  readonly report: RouterReport;
  readonly state: RouterState;
}

/**
 * Splits a router into its programs. If the report or the stored rollout has no details of programs, the router counts as one
 * program.
 */
export function programsOf(
  condition: Condition,
  applied: AppliedReport | undefined,
  changed: readonly string[],
): readonly ProgramView[] {
  const { programFaults: faults, offlineAtStage } = condition;
  const whole = { key: '', condition, applied, types: changed };
  if (faults === undefined || !applied?.namesPrograms) return [whole];
  const programs = activePrograms(applied);
  const only = (rejected: readonly Rejection[], health: RouterHealth | undefined): AppliedReport => ({
    ...applied,
    namesPrograms: false,
    health,
    rejected: [...rejected],
    rejectedCount: rejected.length,
  });
  // New rules change only the programs whose rules differ, so only those programs are evidence for the rules.
  const testing = programsTestingRules(applied);
  const handles = (program: ProgramReport, type: string): boolean =>
    type === rulesType && testing.length > 0 ? testing.includes(program) : program.types.includes(type);
  const views = programs.flatMap((program) => {
    const { check, health, rejected } = program;
    const key = programKeyOf(program);
    const types = changed.filter((type) => handles(program, type));
    const rejectedFor = faults.rejecting.find(([each]) => each === key)?.slice(1) ?? [];
    // A program without a health check takes the health of its router.
    if (check !== 'present' && health === undefined)
      return types.length + rejected.length === 0
        ? []
        : { key, types, condition: { ...condition, rejectedFor }, applied: only(rejected, applied.health) };
    const [wasUnhealthy, unhealthyAtStage] = [faults.unhealthy.includes(key), faults.unhealthyAtStage.includes(key)];
    const own = { wasUnhealthy, unhealthyAtStage, rejectedFor, offlineAtStage };
    return { key, types, condition: own, applied: only(rejected, health) };
  });
  // The router's program may also read configs without a handler, and reject entities of other kinds.
  const types = changed.filter((type) => !programs.some((program) => program.types.includes(type)));
  const others = applied.rejected.filter(
    ({ id }) => !programs.some(({ rejected }) => rejected.some((each) => each.id === id)),
  );
  const hasRest = types.length + others.length > 0 || views.length === 0;
  return hasRest ? [...views, { ...whole, types, applied: only(others, applied.health) }] : views;
}

export function isIllWithoutChange({ condition, report }: JudgedProgram): boolean {
  return (condition.wasUnhealthy || condition.unhealthyAtStage) && report.hasRecovered !== true;
}

/** The program that decides the state of its router. */
export function worstOf(programs: readonly JudgedProgram[]): JudgedProgram {
  return programs.reduce((worst, each) => (rankOf(each) > rankOf(worst) ? each : worst));
}

function rankOf(program: JudgedProgram): number {
  const { condition, report, state, types } = program;
  // A standing fault of a program that the change does not concern neither excuses the others nor blocks them.
  if (types.length === 0 && condition.wasUnhealthy && report.hasRecovered !== true && state.type !== 'harmed') return 0;
  // An undo could take a fix away from a program that has recovered.
  if (state.type === 'good') return condition.unhealthyAtStage ? 2 : 1;
  const rank = { offline: 3, waiting: 3, 'as before': 3, pending: 4, unknown: 5, harmed: 6 }[state.type];
  // Illness that began without the change may be background, so it must not hide anything else.
  return rank > 3 && !isIllWithoutChange(program) ? rank + 3 : rank;
}

/** The health of the programs that were healthy when the rollout started, if one of them no longer is. */
export function newIllnessOf(condition: Condition, applied: AppliedReport | undefined): AppliedReport | undefined {
  return programsOf(condition, applied, []).find(
    (each) => each.applied?.health?.healthy === false && !each.condition.wasUnhealthy,
  )?.applied;
}
