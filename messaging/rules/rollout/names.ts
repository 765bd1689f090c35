/** The names by which operators choose one of several rollouts. Pure. */

import type { StagedRollout } from '../../wire/schemas/stages.js';

interface Named {
  readonly id: string;
  readonly title: string;
}

/** Uses the end of the id, because the beginning is a timestamp. */
const shortIdOf = ({ id }: Named): string => id.slice(-8);

/** The entity's name in a title. A title is `KIND NAME`, optionally followed by `and N other changes`. */
const subjectOf = ({ title }: Named): string => title.replace(/^\S+ | and [\d,]+ other changes?$/g, '');

/** The name of the rollout's entity, or its short id if another of these rollouts has the same name. */
export function nameAmong(rollout: Named, all: readonly Named[]): string {
  const subject = subjectOf(rollout);
  return all.some((other) => other.id !== rollout.id && subjectOf(other) === subject) ? shortIdOf(rollout) : subject;
}

export function hasName(rollout: Named, name: string): boolean {
  return [rollout.id, shortIdOf(rollout), rollout.title, subjectOf(rollout)].includes(name);
}

/**
 * The ended rollout whose outcome is shown. That is the newest one, unless a rollout that ran beside it has failed, and the
 * failed rollout's entity has had no later rollout.
 * @param ended newest first
 */
export function lastOutcomeAmong(ended: readonly StagedRollout[]): StagedRollout | undefined {
  const [last] = ended;
  const hasFailedBeside = (each: StagedRollout): boolean =>
    each.reason !== undefined &&
    (each.endedAt ?? 0) > (last?.startedAt ?? 0) &&
    ended.find((other) => subjectOf(other) === subjectOf(each)) === each;
  return ended.find(hasFailedBeside) ?? last;
}
