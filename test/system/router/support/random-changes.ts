/** Random changes that move entities into the parts of routers and out of them. References may name missing entities. */
import type { ModelChange } from '../../../../messaging/wire/schemas/model.js';
import type { Random } from '../../../support/random.js';
import type { ModelSource } from './source.js';

export const routerIds = [0, 1, 2, 3, 4, 5].map((number) => `router${number}`);

export function randomChange(source: ModelSource, random: Random): ModelChange {
  const some = (from: readonly string[], share = 0.3) => from.filter(() => random.chance(share));
  const roles = (kind: string) => some(['#a', '#b', '#c', '#all', `@${kind}1`], 0.25);
  const roleAttributes = some(['a', 'b', 'c'], 0.5);
  const configs = some(['config0', 'config1', 'config2', 'config3']);
  const specs = {
    router: { roleAttributes, configs },
    service: { roleAttributes, configs },
    identity: { roleAttributes },
    policy: {
      semantic: random.pick(['AnyOf', 'AllOf']),
      routerRoles: roles('router'),
      serviceRoles: roles('service'),
      identityRoles: roles('identity'),
    },
    config: { type: `configType${random.between(0, 2)}` },
    configType: {},
  };
  const [kind, spec] = random.pick(Object.entries(specs));
  const id = kind === 'router' ? random.pick(routerIds) : `${kind}${random.between(0, 3)}`;
  const old = source.entities.get(`${kind}/${id}`);
  if (old !== undefined && random.chance(0.1)) return source.delete(kind, id);
  return source.put(kind, id, id, old !== undefined && random.chance(0.3) ? old.spec : spec);
}
