/**
 * Tells a router whether its configs come from an undo, and whether the change was made with `--now`. A router need not obey an
 * automatic undo if the restored configs fail.
 */

import { setImmediate as nextTurn } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { isAutomaticUndo, isRevertId } from '../../../../messaging/wire/identifiers.js';
import { configOf, dataOfConfig, typeOfConfig } from '../../../../messaging/wire/kinds/config.js';
import { changedConfigsBetween } from '../../../../messaging/wire/model/changed-configs.js';
import { comparable } from '../../../../messaging/wire/position.js';
import type { UndoAnswer, UndoQuestion } from '../../../../messaging/wire/schemas/router.js';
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
  // A config that the router has lost may be deleted by now.
  const hasType = (config: string): boolean => {
    const held = model.entity('config', config);
    return held === undefined ? configs.includes(undefined) : types.includes(typeOfConfig(held));
  };
  for (const { entity, before, requestId, undoes, isNow } of model.changesBack?.(position.index) ?? []) {
    const isOwn =
      entity.kind === 'config'
        ? configs.includes(entity.id) &&
          !isDeepStrictEqual(before && dataOfConfig(before, id), dataOfConfig(entity, id))
        : entity.kind === 'router' &&
          entity.id === id &&
          changedConfigsBetween(before ?? { spec: {} }, entity).some(hasType);
    if (isOwn)
      return {
        automatic: isAutomaticUndo(requestId),
        isUndo: undoes !== undefined || isRevertId(requestId),
        ...(isNow?.() && { now: true }),
      };
    await nextTurn();
  }
  return { automatic: false };
}
