/** Tells a router whether its configs come from an automatic undo, which it need not obey if they fail. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { isAutomaticUndo } from '../../../messaging/wire/identifiers.js';
import { configOf, dataOfConfig } from '../../../messaging/wire/kinds/config.js';
import { comparable } from '../../../messaging/wire/position.js';
import type { UndoQuestion } from '../../../messaging/wire/schemas/router.js';
import type { RouterModelReader } from './model-reader.js';

/** Judges the newest change up to `position` that gave the router other data of these types. */
export async function followsAutomaticUndo(model: RouterModelReader, id: string, { types, position }: UndoQuestion) {
  const present = model.position();
  if (present === null || !comparable(present, position)) return false;
  const configs = types.map((type) => configOf({ get: model.entity }, model.entity('router', id), type)?.id);
  for (const { entity, before, requestId } of model.changesBack?.(position.index) ?? []) {
    const isConfig = entity.kind === 'config' && configs.includes(entity.id);
    const [was, is] = [before, entity].map(
      (each) => each && (isConfig ? dataOfConfig(each, id) : each.spec['configs']),
    );
    const isOwn = isConfig || (entity.kind === 'router' && entity.id === id);
    if (isOwn && !isDeepStrictEqual(was, is)) return isAutomaticUndo(requestId);
    await nextTurn();
  }
  return false;
}
