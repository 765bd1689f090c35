/** The names by which operators choose one of several rollouts. Pure. */

import type { StagedRollout } from '../../wire/schemas/stages.js';

interface Named {
  readonly id: string;
  readonly title: string;
}

/** The end of the id, because its beginning is the time. */
const shortIdOf = ({ id }: Named): string => id.slice(-8);

/** A title is `KIND NAME`, and may count further changes. */
const subjectOf = ({ title }: Named): string => title.replace(/^\S+ | and [\d,]+ other changes?$/g, '');

/** The name of the entity in its title, unless another of these rollouts has that too. */
export function nameAmong(rollout: Named, all: readonly Named[]): string {
  const subject = subjectOf(rollout);
  return all.some((other) => other.id !== rollout.id && subjectOf(other) === subject) ? shortIdOf(rollout) : subject;
}

export function hasName(rollout: Named, name: string): boolean {
  return [rollout.id, shortIdOf(rollout), rollout.title, subjectOf(rollout)].includes(name);
}

/**
 * The outcome to show. A success does not hide the failure of another rollout that ran beside it, unless that one's entity has had a
 * later rollout.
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
