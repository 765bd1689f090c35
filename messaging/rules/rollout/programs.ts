/**
 * Turns a router's report into one entry for each program. On the wire, the facts about a program are spread over parallel
 * fields, and which of them are present depends on the router's release and on its number of programs. Only this module
 * reads those fields. Pure.
 */

import { memoized } from '../../util/memoize.js';
import { plural } from '../../util/words.js';
import { rulesType } from '../../wire/kinds/config.js';
import {
  type Applied,
  driftReportedMax,
  type Program,
  type Rejection,
  type RouterHealth,
  type WindowReport,
  worstHealthOf,
} from '../../wire/schemas/rollout.js';

/** One rule of an agent, or one `onConfig` handler. */
export interface ProgramReport {
  readonly types: readonly string[];
  /** Whether it has a health check. A router that does not say so leaves that unknown until the check passes. */
  readonly check: 'present' | 'absent' | 'unknown';
  /** The result of its own check. Undefined if there is none. */
  readonly health: RouterHealth | undefined;
  /** True if it has no config, in a router with several programs. It may then be switched off. */
  readonly isIdle: boolean;
  readonly rejected: readonly Rejection[];
  /** True if its check is overdue, because other work holds it up, or because it does not end. */
  readonly isHeldUp: boolean;
  /** True if somebody else has changed or deleted one of its files. */
  readonly hasDrifted: boolean;
  /** Those of its types whose config it has lost, so that it serves nothing for them. */
  readonly lostTypes: readonly string[];
  /** Those of its types whose newest data gave the same files as the data before it. */
  readonly unchangedTypes: readonly string[];
  /**
   * For each of its types, what it runs while it rejects something: `none`, `unknown` or a hash of the data. Empty if it
   * rejects nothing, and undefined if no program of the router says what it runs.
   */
  readonly runs: ReadonlyMap<string, string> | undefined;
  /** Present if it keeps new data back until its window opens. */
  readonly waiting?: NonNullable<WindowReport['waiting']>[number] | undefined;
}

type RouterFields =
  | 'position'
  | 'rejected'
  | 'rejectedCount'
  | 'replaced'
  | 'completeAfter'
  | 'health'
  | 'retries'
  | 'window'
  | 'rules'
  | 'changedByRules'
  | 'chargedToRules';

/** The files that somebody else has changed or deleted. */
export interface Drift {
  /** The first of them. */
  readonly files: readonly string[];
  /** Undefined if the router does not say it. */
  readonly count?: number | undefined;
  /** The folders into which the agent copies edited files. */
  readonly keptIn?: readonly string[] | undefined;
}

export function driftText({ files, count }: Drift): string {
  if (count === undefined) return `${files.join(', ')}${files.length < driftReportedMax ? '' : ' and perhaps more'}`;
  return `${files.join(', ')}${count > files.length ? ` and ${plural(count - files.length, 'more file')}` : ''}`;
}

/** Whether the router has run the rejected data before. An agent of 0.12.0 says so only in its reason. */
export const hasRunBefore = ({ ranBefore, reason }: Rejection): boolean =>
  ranBefore ?? reason.includes('rendered again on the router: ');

/** A report as all other code reads it. */
export interface AppliedReport extends Readonly<Pick<Applied, RouterFields>> {
  readonly programs: readonly ProgramReport[];
  /** False if the router reports its health and its rejections only as a whole. */
  readonly namesPrograms: boolean;
  /** An agent does nothing with configs of other types. Any other program may read them with `config()`. */
  readonly isAgent: boolean;
  readonly drift: Drift | undefined;
  /** For {@link wireFormOf}. */
  readonly received: object;
}

export function readReport(applied: Applied): AppliedReport {
  const { position, rejected, rejectedCount, replaced, completeAfter, health, retries, drift, window } = applied;
  const { rules, changedByRules, chargedToRules } = applied;
  return {
    position,
    rejected,
    rejectedCount,
    replaced,
    completeAfter,
    health,
    retries,
    ...(window && { window }),
    ...(rules && { rules }),
    ...(changedByRules && { changedByRules }),
    ...(chargedToRules && { chargedToRules }),
    programs: programsIn(applied),
    namesPrograms: applied.programs !== undefined,
    isAgent: applied.ignoresOtherTypes === true,
    drift: drift?.length ? { files: drift, count: applied.driftCount, keptIn: applied.editsKeptIn } : undefined,
    received: applied,
  };
}

const readOnce = memoized(readReport);

/** The report in a view of a router. Each view is converted once. */
export function reportOf(view: { readonly applied?: Applied | undefined } | undefined): AppliedReport | undefined {
  return view?.applied && readOnce(view.applied);
}

/** The report as the router has sent it, with the positions that the leader may have lifted since. */
export function wireFormOf({ received, position, rejected, rejectedCount }: AppliedReport): Applied {
  return { ...received, position, rejected, rejectedCount };
}

/** The report once the router has these rules. Their programs stay as they are, or are idle if they are new. */
export function withExpectedRules(
  applied: Applied,
  rules: readonly { readonly types: readonly string[]; readonly hasCheck: boolean }[],
): Applied {
  const { configTypes = [], uncheckedTypes = [], idle = [] } = applied;
  const added = rules.map(({ types }) => ({ types: types.filter((type) => !configTypes.includes(type)) }));
  const checks = new Map(rules.flatMap(({ types, hasCheck }) => types.map((type) => [type, hasCheck])));
  const all = [...configTypes, ...added.flatMap(({ types }) => types)];
  return {
    ...applied,
    configTypes: all,
    uncheckedTypes: all.filter((type) => !(checks.get(type) ?? !uncheckedTypes.includes(type))),
    idle: [...idle, ...added.filter(({ types }) => types.length > 0)],
  };
}

/** The rule or handler for a config type. */
export function programOf(report: AppliedReport | undefined, type: string): ProgramReport | undefined {
  return report?.programs.find(({ types }) => types.includes(type));
}

/** The programs that the router's health stands for: those with a config, or all if none has one. */
export function activePrograms({ programs }: AppliedReport): readonly ProgramReport[] {
  const active = programs.filter(({ isIdle }) => !isIdle);
  return active.length > 0 ? active : programs;
}

export function lostTypesOf(report: AppliedReport | undefined): readonly string[] {
  return report?.programs.flatMap(({ lostTypes }) => lostTypes) ?? [];
}

/** The lost types of a router that serves nothing. Beside a program that works, one without a config is switched off on purpose. */
export function unservedTypesOf(report: AppliedReport | undefined): readonly string[] {
  const works = ({ types, health, isIdle, lostTypes }: ProgramReport): boolean =>
    !types.includes(rulesType) && (health?.healthy === true || (!isIdle && lostTypes.length === 0));
  return report?.programs.some(works) ? [] : lostTypesOf(report);
}

/** The types of the programs that have rejected their first config, and of which nothing shows that they work without one. */
export function unstartedTypesOf(report: AppliedReport | undefined): readonly string[] {
  const isUnstarted = ({ types, isIdle, rejected, health }: ProgramReport): boolean =>
    isIdle && rejected.length > 0 && health === undefined && !types.includes(rulesType);
  return report?.programs.filter(isUnstarted).flatMap(({ types }) => types) ?? [];
}

function programsIn(applied: Applied): readonly ProgramReport[] {
  const { configTypes = [], programs, idle = [], rejected, health } = applied;
  // If all programs are idle, both lists have them.
  const active = (programs ?? []).filter(({ types }) => !idle.some((each) => each.types[0] === types[0]));
  const listedAs =
    (isIdle: boolean) =>
    ({ types, health, unchecked, rejects = [] }: Program) =>
      entryOf(applied, {
        types,
        health,
        isIdle,
        check: unchecked ? 'absent' : 'present',
        rejected: rejected.filter(({ id }) => rejects.includes(id)),
      });
  const listed = [...active.map(listedAs(false)), ...idle.map(listedAs(true))];
  const others = configTypes.filter((type) => !listed.some(({ types }) => types.includes(type)));
  if (others.length === 0) return listed;
  if (programs === undefined) {
    const check = health?.healthy ? 'present' : 'unknown';
    return [entryOf(applied, { types: others, health, isIdle: false, check, rejected }), ...listed];
  }
  // Idle programs are not listed while none of them has a result or a rejection.
  const unlisted = { health: undefined, isIdle: true, check: 'unknown', rejected: [] } as const;
  return [...listed, ...others.map((type) => entryOf(applied, { ...unlisted, types: [type] }))];
}

function entryOf(
  { heldUp, drift, driftTypes, notServing, unchanged, runs, uncheckedTypes, window }: Applied,
  program: Pick<ProgramReport, 'types' | 'health' | 'isIdle' | 'check' | 'rejected'>,
): ProgramReport {
  const { types } = program;
  const own = (listed: readonly string[] = []) => listed.filter((type) => types.includes(type));
  return {
    ...program,
    ...(uncheckedTypes && { check: own(uncheckedTypes).length > 0 ? 'absent' : 'present' }),
    isHeldUp: own(heldUp).length > 0,
    hasDrifted: Boolean(drift?.length) && own(driftTypes ?? types).length > 0,
    lostTypes: own(notServing),
    unchangedTypes: own(unchanged),
    ...(window?.waiting && { waiting: window.waiting.find((each) => own(each.types).length > 0) }),
    runs: runs && new Map(Object.entries(runs).filter(([type]) => types.includes(type))),
  };
}

/** The report as if the router did not have these of its programs. */
export function withoutPrograms(report: AppliedReport, hidden: readonly ProgramReport[]): AppliedReport {
  const programs = report.programs.filter((each) => !hidden.includes(each));
  const rejected = report.rejected.filter((each) => !hidden.some((program) => program.rejected.includes(each)));
  const rejectedCount = report.rejectedCount - report.rejected.length + rejected.length;
  const { health } = worstHealthOf(activePrograms({ ...report, programs }));
  return { ...report, programs, rejected, rejectedCount, health };
}
