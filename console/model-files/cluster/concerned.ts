/**
 * Finds the routers that an entity affects: those whose own part of the model contains the entity (see
 * `messaging/router/sync/part.ts`). Pure.
 */
import { configIdsOf, typeOfConfig } from '../../../messaging/kinds/config.js';
import type { Entity } from '../../../messaging/schemas/model.js';
import { type PolicySide, type Selection, selectionOf, selects } from '../../../messaging/selection.js';

export class Concerned {
  readonly #byKind: ReadonlyMap<string, readonly Entity[]>;
  readonly #policies: readonly { readonly policy: Entity; readonly sides: Record<PolicySide, Selection> }[];
  /** The routers and services that refer to each config, by its id. */
  readonly #holders: ReadonlyMap<string, readonly { readonly holder: Entity }[]>;
  readonly #known = new Map<Entity, ReadonlySet<string>>();

  constructor(model: readonly Entity[]) {
    this.#byKind = Map.groupBy(model, ({ kind }) => kind);
    this.#policies = this.#ofKind('policy').map((policy) => ({
      policy,
      sides: {
        routerRoles: selectionOf(policy, 'routerRoles'),
        serviceRoles: selectionOf(policy, 'serviceRoles'),
        identityRoles: selectionOf(policy, 'identityRoles'),
      },
    }));
    const references = model.flatMap((holder) => configIdsOf(holder).map((id) => ({ id, holder })));
    this.#holders = Map.groupBy(references, ({ id }) => id);
  }

  /** Returns the ids of the affected routers. `entity` must be in the model that was passed to the constructor. */
  routersOf(entity: Entity): ReadonlySet<string> {
    const found = this.#known.get(entity) ?? this.#find(entity);
    this.#known.set(entity, found);
    return found;
  }

  #find(entity: Entity): ReadonlySet<string> {
    if (entity.kind === 'router') return new Set([entity.id]);
    if (entity.kind === 'policy') {
      const selection = selectionOf(entity, 'routerRoles');
      return new Set(this.#ofKind('router').flatMap((router) => (selects(selection, router) ? router.id : [])));
    }
    const sets = this.#broughtBy(entity).map((each) => this.routersOf(each));
    const [first, second] = sets;
    return first !== undefined && second === undefined ? first : new Set(sets.flatMap((set) => [...set]));
  }

  /** The entities that cause `entity` to be included in a router's part of the model. */
  #broughtBy(entity: Entity): readonly Entity[] {
    switch (entity.kind) {
      case 'service':
      case 'identity': {
        const side = entity.kind === 'service' ? 'serviceRoles' : 'identityRoles';
        return this.#policies.flatMap(({ policy, sides }) => (selects(sides[side], entity) ? policy : []));
      }
      case 'config':
        return this.#holders.get(entity.id)?.map(({ holder }) => holder) ?? [];
      case 'configType':
        return this.#ofKind('config').filter((config) => typeOfConfig(config) === entity.id);
      default:
        return [];
    }
  }

  #ofKind(kind: string): readonly Entity[] {
    return this.#byKind.get(kind) ?? [];
  }
}
