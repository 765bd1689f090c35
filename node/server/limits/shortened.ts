/**
 * Shortens answers about past changes, which hold several versions of an entity, and so may not fit into a message. Each call
 * leaves out the least important part, and returns null if there is none left. Pure.
 */
import { isDeepStrictEqual } from 'node:util';
import type { ApiResult } from '../../../messaging/wire/schemas/api.js';
import type { Content, PastChange } from '../../../messaging/wire/schemas/changes.js';

type UndoPlan = ApiResult<'model.plan-undo'>;
type History = ApiResult<'model.history'>;

export const withoutValues = <T extends Content>(content: T): T => ({ ...content, tags: {}, spec: {} });

const withoutBefore = (change: PastChange): PastChange =>
  change.before ? { ...change, before: undefined, tooLarge: true } : change;

/**
 * The values of the change go first, because the steps repeat them. The writes go last, because a rollout policy may need them.
 * The counts still cover every step.
 */
export function shorterUndoPlan(plan: UndoPlan): UndoPlan | null {
  const { change, steps, obstacles, writes } = plan;
  if (change.trimmed !== true)
    return {
      ...plan,
      change: { ...change, entity: withoutValues(change.entity), before: undefined, trimmed: true },
    };
  if (steps.length > 1) return { ...plan, steps: steps.slice(0, steps.length / 2) };
  if (obstacles.some(({ later }) => later?.before))
    return {
      ...plan,
      obstacles: obstacles.map((each) => ({ ...each, later: each.later && withoutBefore(each.later) })),
    };
  // One step stays, because clients take a plan without steps for one that changes nothing.
  const named = steps.map((step) => ({
    ...step,
    before: step.before && withoutValues(step.before),
    after: step.after && withoutValues(step.after),
  }));
  if (!isDeepStrictEqual(named, steps)) return { ...plan, steps: named };
  return writes === undefined ? null : { ...plan, writes: undefined };
}

/** A page is too large only if it has a single change. */
export function shorterHistory(page: History): History | null {
  const changes = page.changes.map(withoutBefore);
  return page.changes.length === 1 && page.changes[0]?.before ? { ...page, changes } : null;
}
