/** The table of failures in which the advice is obeyed. */

const conditions = ['running', 'stopped', 'cut off', 'wiped', 'old copy'] as const;
export type Condition = (typeof conditions)[number];

/** A `bootstrapped` spare has begun an empty second cluster while it could not reach the first. */
const spares = ['none', 'blank', 'bootstrapped'] as const;

export interface Situation {
  readonly isStandalone: boolean;
  /** One for each controller. The seed decides which controller gets which, and so what happens to the leader. */
  readonly conditions: readonly Condition[];
  readonly spare: (typeof spares)[number];
  /** Whether the console and the spare ran before the failure, or were started afterwards. */
  readonly sawFailure: boolean;
}

function combinations(size: number, from: readonly Condition[] = conditions): Condition[][] {
  if (size === 0) return [[]];
  return from.flatMap((first, at) => combinations(size - 1, from.slice(at)).map((rest) => [first, ...rest]));
}

export const situations: readonly Situation[] = [0, 1, 3, 5].flatMap((voters) =>
  combinations(voters || 1).flatMap((each) =>
    spares.flatMap((spare) =>
      [true, false].map((sawFailure) => ({ isStandalone: voters === 0, conditions: each, spare, sawFailure })),
    ),
  ),
);

export function titleOf(situation: Situation): string {
  const { isStandalone, spare, sawFailure } = situation;
  return `${isStandalone ? 'standalone' : 'voters'}: ${situation.conditions.join(', ')}; spare: ${spare}; console: ${sawFailure ? 'open' : 'new'}`;
}
