/**
 * Decides which programs of a router skip their window at an operator's retry. The router acts on the decision, and the console
 * announces it. Pure.
 */

export interface RetriedProgram {
  readonly types: readonly string[];
  /** Whether it rejects a change. Data that is held because the cluster has lost it does not count. */
  readonly isRejecting: boolean;
  /** Whether an agent's program has a config and fails its health check. */
  readonly isUnhealthy: boolean;
  readonly hasDrifted: boolean;
  readonly isWaiting: boolean;
  /** For delivered rules that wait: the config types whose rules they add, change or remove. */
  readonly changes?: readonly string[] | undefined;
}

/**
 * Returns the troubled programs, and the waiting rules if they change the rule of a failing program and may therefore repair it.
 * If no program is troubled, the operator can only mean the waiting changes, so all waiting programs are returned.
 */
export function hurriedByRetry<Program extends RetriedProgram>(programs: readonly Program[]): readonly Program[] {
  const failing = programs.filter(({ isRejecting, isUnhealthy }) => isRejecting || isUnhealthy);
  const isTroubled = (program: Program): boolean => failing.includes(program) || program.hasDrifted;
  if (!programs.some(isTroubled)) return programs.filter(({ isWaiting }) => isWaiting);
  const failingTypes = failing.flatMap(({ types }) => types);
  return programs.filter((each) => isTroubled(each) || each.changes?.some((type) => failingTypes.includes(type)));
}
