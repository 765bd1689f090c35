/** The entities that a restore would change, in words. */
import type { OperationPlan } from '../../messaging/wire/schemas/operations.js';

const verbs = { created: 'restores', updated: 'changes', deleted: 'deletes' } as const;

/** One line for each entity, such as `restores service web`. The leader lists up to 100 entities of each kind. */
export function entityTexts({ entities }: Pick<OperationPlan, 'entities'>): readonly string[] {
  if (entities === undefined) return ['The leader runs an older version, which cannot list the entities.'];
  if (entities.length === 0) return ['No entity would change.'];
  return entities.map(({ type, kind, name }) => `${verbs[type]} ${kind} ${name}`);
}
