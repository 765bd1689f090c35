/**
 * Groups the policies that join the same routers with the same services, or with the same identities. One policy stands
 * for its group, so a lookup costs no more if a thousand services each have a policy for the same identities.
 */
import type { Entity } from '../schemas/model.js';
import { attributesOf, type PolicySide } from '../selection.js';

const joinedSides = { service: 'serviceRoles', identity: 'identityRoles' } as const;

export class PolicyGroups {
  /** The groups under `JOINED-KIND KIND ROLE`, each with its policies by id. */
  readonly #index = new Map<string, Set<Map<string, Entity>>>();
  /** The groups by their roles. */
  readonly #groups = new Map<string, Map<string, Entity>>();

  add(policy: Entity): void {
    for (const { key, terms } of placesOf(policy)) {
      const group = this.#groups.get(key) ?? new Map<string, Entity>();
      this.#groups.set(key, group.set(policy.id, policy));
      for (const term of terms) this.#index.set(term, (this.#index.get(term) ?? new Set()).add(group));
    }
  }

  delete(policy: Entity): void {
    for (const { key, terms } of placesOf(policy)) {
      const group = this.#groups.get(key);
      if (!group?.delete(policy.id) || group.size > 0) continue;
      this.#groups.delete(key);
      for (const term of terms)
        if (this.#index.get(term)?.delete(group) && this.#index.get(term)?.size === 0) this.#index.delete(term);
    }
  }

  /** The sides of a policy for which there is no group. */
  newSidesOf(policy: Entity): readonly PolicySide[] {
    return placesOf(policy).flatMap(({ key, side }) => (this.#groups.has(key) ? [] : side));
  }

  /**
   * The policies that name a role of the entity, one for each group. The caller has to test whether they select it.
   * @param kind whether the groups are those for services, or those for identities
   */
  naming(entity: Entity, kind = entity.kind): { readonly count: number; readonly policies: Generator<Entity> } {
    const found = rolesOf(entity).flatMap((role) => this.#index.get(`${kind} ${entity.kind} ${role}`) ?? []);
    return { count: found.reduce((sum, { size }) => sum + size, 0), policies: firstOfEach(found) };
  }
}

/** The roles by which a policy can name the entity. */
export function rolesOf(entity: Entity): readonly string[] {
  return ['#all', `@${entity.id}`, ...attributesOf(entity).map((each) => `#${each}`)];
}

function* firstOfEach(found: readonly ReadonlySet<Map<string, Entity>>[]): Generator<Entity> {
  for (const groups of found) for (const [first] of groups) if (first !== undefined) yield first[1];
}

function placesOf({ spec }: Entity): readonly { side: PolicySide; key: string; terms: readonly string[] }[] {
  const roles = (side: PolicySide) => [spec[side] ?? []].flat();
  return Object.entries(joinedSides).map(([kind, side]) => ({
    side,
    key: JSON.stringify([kind, spec['semantic'], roles('routerRoles'), roles(side)]),
    terms: [
      ...roles('routerRoles').map((role) => `${kind} router ${role}`),
      ...roles(side).map((role) => `${kind} ${kind} ${role}`),
    ],
  }));
}
