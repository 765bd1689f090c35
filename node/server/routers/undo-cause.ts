/** Tells a router whether its configs come from an undo. It need not obey an automatic one if they fail. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { isAutomaticUndo, isRevertId } from '../../../messaging/wire/identifiers.js';
import { configOf, dataOfConfig } from '../../../messaging/wire/kinds/config.js';
import { comparable } from '../../../messaging/wire/position.js';
import type { UndoAnswer, UndoQuestion } from '../../../messaging/wire/schemas/router.js';
import type { RouterModelReader } from './model-reader.js';

/** Judges the newest change up to `position` that gave the router other data of these types. */
export async function undoBehind(
  model: RouterModelReader,
  id: string,
  { types, position }: UndoQuestion,
): Promise<UndoAnswer> {
  const present = model.position();
  if (present === null || !comparable(present, position)) return { automatic: false };
  const configs = types.map((type) => configOf({ get: model.entity }, model.entity('router', id), type)?.id);
  for (const { entity, before, requestId, undoes } of model.changesBack?.(position.index) ?? []) {
    const isConfig = entity.kind === 'config' && configs.includes(entity.id);
    const [was, is] = [before, entity].map(
      (each) => each && (isConfig ? dataOfConfig(each, id) : each.spec['configs']),
    );
    const isOwn = isConfig || (entity.kind === 'router' && entity.id === id);
    if (isOwn && !isDeepStrictEqual(was, is))
      return { automatic: isAutomaticUndo(requestId), isUndo: undoes !== undefined || isRevertId(requestId) };
    await nextTurn();
  }
  return { automatic: false };
}
