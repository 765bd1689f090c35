/** The entities that a restore would change, in words. */
import type { OperationPlan } from '../../messaging/wire/schemas/operations.js';

const listedMax = 100;
const verbs = { created: 'restores', updated: 'changes', deleted: 'deletes' } as const;

/**
 * A text for each entity, such as `restores service web`, with the lines that change in its data. The leader lists up
 * to 100 entities of each kind.
 */
export function restoredEntities({ entities = [], diffs }: Pick<OperationPlan, 'entities' | 'diffs'>): readonly {
  readonly text: string;
  readonly lines?: readonly string[] | undefined;
}[] {
  if (entities.length === 0) return [{ text: 'No entity would change.' }];
  const isCut = [...Map.groupBy(entities, ({ type, kind }) => `${type} ${kind}`).values()].some(
    ({ length }) => length >= listedMax,
  );
  const more = { text: `… only ${listedMax} of each kind are listed; the warning above counts all` };
  const listed = entities.map(({ type, kind, name }) => ({
    text: `${verbs[type]} ${kind} ${name}`,
    lines: type === 'updated' && kind === 'config' ? diffs?.find(({ config }) => config === name)?.lines : undefined,
  }));
  const hasUnshown = isCut || listed.some(({ lines }, at) => entities[at]?.type === 'updated' && lines === undefined);
  const rest = hasUnshown ? [{ text: '`quorate diff -f SNAPSHOT` shows every changed value.' }] : [];
  return [...listed, ...rest, ...(isCut ? [more] : [])];
}
