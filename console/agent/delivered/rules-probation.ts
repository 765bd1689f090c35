/** Decides whether newly delivered rules have harmed a program. Pure. */
import * as z from 'zod';
import type { ProgramState } from '../../../messaging/clients/router/config/config-handler.js';

/** The state of the programs when the rules arrived. Each list has config types. */
export const rulesTrialSchema = z.object({
  /** Identifies the rules. */
  id: z.string(),
  /** The programs whose rule is new or changed. */
  changed: z.array(z.string()),
  unhealthy: z.array(z.string()),
  refusing: z.array(z.string()),
});
export type RulesTrial = Readonly<z.infer<typeof rulesTrialSchema>>;

export interface WatchedProgram extends Pick<ProgramState, 'hasConfig' | 'isRunningConfig' | 'health' | 'refusal'> {
  readonly name: string;
  readonly types: readonly string[];
}

interface Arrival {
  readonly id: string;
  readonly changed: readonly string[];
  readonly programs: readonly WatchedProgram[];
  /** Whether a rollout is testing the rules on this site. */
  readonly isStaged: boolean;
  /** The previous trial, which may be of other rules. */
  readonly last: RulesTrial | undefined;
}

/**
 * Starts a trial, and notes the faults that do not count against the rules: those that the programs already have. On a new site,
 * all changed programs are excused, because there is nothing to go back to, and one program that cannot start must not block the
 * rules for the others. A retry of the same rules is not excused for a program that an earlier attempt made unhealthy.
 */
export function trialOf({ id, changed, programs, isStaged, last }: Arrival): RulesTrial {
  const isNewSite = !isStaged && !programs.some(({ isRunningConfig }) => isRunningConfig);
  const excused = (fault: 'unhealthy' | 'refusing', hasIt: (program: WatchedProgram) => boolean): string[] => {
    const found = [...programs.filter(hasIt).flatMap(({ types }) => types), ...(isNewSite ? changed : [])];
    return last?.id === id && fault === 'unhealthy' ? found.filter((type) => last.unhealthy.includes(type)) : found;
  };
  return {
    id,
    changed: [...changed],
    unhealthy: excused('unhealthy', ({ health }) => health?.healthy === false),
    refusing: excused('refusing', ({ refusal }) => refusal !== undefined),
  };
}

/**
 * Describes the first harm that the rules have done to a program.
 * @param programs the programs whose data has not changed since, because new data would be the likelier cause
 * @param isRunning false after the agent has gone back. Then only health counts, which shows whether going back has helped.
 */
export function firstHarm(
  trial: RulesTrial,
  programs: readonly WatchedProgram[],
  isRunning: boolean,
): string | undefined {
  const harms = programs.flatMap(({ name, types, hasConfig, health, refusal }) => {
    const isAmong = (listed: readonly string[]): boolean => types.some((type) => listed.includes(type));
    if (hasConfig !== true) return [];
    if (health?.healthy === false && !isAmong(trial.unhealthy)) return `the rule ${name}: ${health.reason}`;
    const isRefused = isRunning && refusal !== undefined && isAmong(trial.changed) && !isAmong(trial.refusing);
    return isRefused ? `the rule ${name}: ${refusal}` : [];
  });
  return harms[0];
}

/**
 * The types of the changed programs whose failures are blamed on the rules, because the rules are newer than the data.
 * @param programs the programs whose data has not changed since
 * @param isRunning false after the agent has gone back. Then only a program that has not yet recovered counts.
 */
export function typesChargedToRules(
  trial: RulesTrial,
  programs: readonly WatchedProgram[],
  isRunning: boolean,
): string[] {
  return programs
    .filter(({ health, refusal }) => isRunning || (health?.healthy === false && refusal === undefined))
    .flatMap(({ types }) => types)
    .filter((type) => trial.changed.includes(type) && !trial.unhealthy.includes(type));
}
