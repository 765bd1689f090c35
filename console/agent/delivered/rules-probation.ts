/** Decides whether newly delivered rules have harmed a program. Pure. */
import * as z from 'zod';
import type { ProgramState } from '../../../messaging/clients/router/config/config-handler.js';

/** The programs when the rules arrived, each named by its config types. */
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
  /** The last trial, of whichever rules. */
  readonly last: RulesTrial | undefined;
}

/**
 * A fault from before the rules is no harm. A new site has nothing to go back to, so one program that cannot start must not keep
 * the rules from its others. A further attempt cannot plead the harm that an earlier one has left.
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
 * Names the first program that the rules have harmed.
 * @param programs those that have got no other data since, which would be the likelier cause
 * @param isRunning false after the agent has gone back, when only the health shows whether that has helped
 */
export function harmIn(trial: RulesTrial, programs: readonly WatchedProgram[], isRunning: boolean): string | undefined {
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
 * The changed programs whose trouble counts against the rules rather than against their data, because the rules are newer.
 * @param programs those that have got no other data since
 * @param isRunning false after the agent has gone back, when only a program that has yet to recover counts
 */
export function chargedIn(trial: RulesTrial, programs: readonly WatchedProgram[], isRunning: boolean): string[] {
  return programs
    .filter(({ health, refusal }) => isRunning || (health?.healthy === false && refusal === undefined))
    .flatMap(({ types }) => types)
    .filter((type) => trial.changed.includes(type) && !trial.unhealthy.includes(type));
}
