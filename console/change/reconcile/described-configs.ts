/** Finds the routers that a set of files is about. Pure. */

import { configIdsOf, typeOfConfig } from '../../../messaging/wire/kinds/config.js';
import { byIdOfKind } from '../../../messaging/wire/model/entity-key.js';
import type { Entity } from '../../../messaging/wire/schemas/model.js';

/** By router: the names of its described configs by type, and whether the router itself is described. */
export type DescribedConfigs = ReadonlyMap<
  string,
  { readonly configs: ReadonlyMap<string, string>; readonly isWhole: boolean }
>;

/**
 * Returns each enabled router that the files describe, with all its configs, and each that uses a described config, with that
 * config.
 */
export function describedConfigs(model: readonly Entity[], isDescribed: (entity: Entity) => boolean): DescribedConfigs {
  const configs = byIdOfKind(model, 'config');
  const routers = model.filter(({ kind, spec }) => kind === 'router' && spec['disabled'] !== true);
  return new Map(
    routers.flatMap((router) => {
      const isWhole = isDescribed(router);
      const own = configIdsOf(router).flatMap((id) => configs.get(id) ?? []);
      const named = own.flatMap((each) =>
        isWhole || isDescribed(each) ? [[typeOfConfig(each), each.name] as const] : [],
      );
      return isWhole || named.length > 0 ? [[router.id, { configs: new Map(named), isWhole }] as const] : [];
    }),
  );
}
