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
  /** Whether the program has a health check. If the router does not report that, it is `unknown` until a check passes. */
  readonly check: 'present' | 'absent' | 'unknown';
  /** The result of the program's own health check. Undefined if there is none. */
  readonly health: RouterHealth | undefined;
  /** True if the program has no config, in a router with several programs. It may then be switched off. */
  readonly isIdle: boolean;
  readonly rejected: readonly Rejection[];
  /** True if the health check is overdue, because other work delays it or because it does not end. */
  readonly isHeldUp: boolean;
  /** True if somebody else has changed or deleted one of its files. */
  readonly hasDrifted: boolean;
  /** The types whose config the program has lost, so that it serves nothing for them. */
  readonly lostTypes: readonly string[];
  /** The types whose newest data rendered to the same files as the data before it. */
  readonly unchangedTypes: readonly string[];
  /**
   * For each type, the data that the program runs while it rejects a config: `none`, `unknown` or a hash. Empty if the program
   * rejects nothing, and undefined if the router reports this for none of its programs.
   */
  readonly runs: ReadonlyMap<string, string> | undefined;
  /** Whether the program may still take its data back by itself. Undefined if the router does not say. */
  readonly isOnProbation?: boolean;
  /** Present if the program has new data that waits for the window. */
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
  /** The first few paths. */
  readonly files: readonly string[];
  /** The total number of files. Undefined if the router does not report it. */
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

/** A router's report in the form that all other modules read. */
export interface AppliedReport extends Readonly<Pick<Applied, RouterFields>> {
  readonly programs: readonly ProgramReport[];
  /** False if the router reports its health and its rejections only as a whole. */
  readonly namesPrograms: boolean;
  /** An agent does nothing with configs of other types. Any other program may read them with `config()`. */
  readonly isAgent: boolean;
  readonly drift: Drift | undefined;
  /** The report as it was received, for {@link wireFormOf}. */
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

/** The report that is expected once the router has these rules. Existing programs keep their state, and new ones are idle. */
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

/** The programs that determine the router's health: those with a config, or all if none has one. */
export function activePrograms({ programs }: AppliedReport): readonly ProgramReport[] {
  const active = programs.filter(({ isIdle }) => !isIdle);
  return active.length > 0 ? active : programs;
}

export function lostTypesOf(report: AppliedReport | undefined): readonly string[] {
  return report?.programs.flatMap(({ lostTypes }) => lostTypes) ?? [];
}

/**
 * The lost types of a router that serves nothing. Empty if any program works, because a program without a config then counts as
 * switched off on purpose.
 */
export function unservedTypesOf(report: AppliedReport | undefined): readonly string[] {
  const works = ({ types, health, isIdle, lostTypes }: ProgramReport): boolean =>
    !types.includes(rulesType) && (health?.healthy === true || (!isIdle && lostTypes.length === 0));
  return report?.programs.some(works) ? [] : lostTypesOf(report);
}

/** The types of the programs that have rejected their first config, and that are not known to work without a config. */
export function unstartedTypesOf(report: AppliedReport | undefined): readonly string[] {
  const isUnstarted = ({ types, isIdle, rejected, health }: ProgramReport): boolean =>
    isIdle && rejected.length > 0 && health === undefined && !types.includes(rulesType);
  return report?.programs.filter(isUnstarted).flatMap(({ types }) => types) ?? [];
}

function programsIn(applied: Applied): readonly ProgramReport[] {
  const { configTypes = [], programs, idle = [], rejected, health } = applied;
  // If all programs are idle, they are listed in both `programs` and `idle`.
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
  { heldUp, drift, driftTypes, notServing, unchanged, runs, uncheckedTypes, window, onProbation }: Applied,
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
    ...(onProbation && { isOnProbation: own(onProbation).length > 0 }),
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
