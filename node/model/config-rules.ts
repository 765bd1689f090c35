/**
 * The rules for configs that depend on the rest of the model. They are checked when a command is applied.
 *
 * The leader validates a config's data before it proposes the command, because members of different versions might
 * interpret a schema differently. The command carries the hash of that schema, and is refused here if the config type
 * has been replaced in the meantime.
 */
import { createHash } from 'node:crypto';
import { canonicalJson } from '../../messaging/entity-hash.js';
import { configIdsOf, typeOfConfig } from '../../messaging/kinds/config.js';
import type { KindDefinition } from '../../messaging/kinds/index.js';
import type { Entity } from '../../messaging/schemas/model.js';
import { type EntityCommand, subjectOf } from './commands.js';
import type { EntityStore } from './store.js';

export interface BrokenRule {
  readonly code: string;
  readonly message: string;
}

export function schemaSha256Of(type: Entity): string {
  return createHash('sha256').update(canonicalJson(type.spec['schema'])).digest('hex');
}

/**
 * Returns the config rule that the command would violate, if any.
 * @param entity the entity as it would be after the command. All entities that it refers to exist.
 */
export function brokenConfigRule(
  store: Pick<EntityStore, 'get'>,
  entity: Entity,
  command: EntityCommand,
): BrokenRule | undefined {
  if (entity.kind !== 'config') return repeatedType(store, entity);
  if (subjectOf(command).spec?.['data'] === undefined) return undefined;
  const type = store.get('configType', typeOfConfig(entity));
  if (type !== undefined && schemaSha256Of(type) === command.schemaSha256) return undefined;
  const message = `the config ${entity.name} or its type ${typeOfConfig(entity)} was created while its data was being checked`;
  return { code: 'version-mismatch', message };
}

/** Checks the rule that a router or service has at most one config of each type. */
export function repeatedType(
  store: Pick<EntityStore, 'get'>,
  holder: Pick<Entity, 'kind' | 'spec'>,
): BrokenRule | undefined {
  const ids = configIdsOf(holder);
  if (ids.length < 2) return undefined;
  const idByType = new Map<string, string>();
  for (const id of ids) {
    const config = store.get('config', id);
    if (config === undefined) continue;
    const type = typeOfConfig(config);
    const other = idByType.get(type);
    if (other !== undefined) {
      const message = `${holder.kind}: configs: ${other} and ${id} are both of the type ${type}, and only one of each type is allowed`;
      return { code: 'invalid-entity', message };
    }
    idByType.set(type, id);
  }
  return undefined;
}

export function changedFixedField(
  { kind, fixed }: KindDefinition,
  before: Entity,
  after: Entity,
): BrokenRule | undefined {
  const textOf = (entity: Entity, field: string) => canonicalJson(field === 'name' ? entity.name : entity.spec[field]);
  const field = fixed.find((each) => textOf(before, each) !== textOf(after, each));
  if (field === undefined) return undefined;
  return { code: 'invalid-entity', message: `${kind}: ${field}: cannot be changed; create another ${kind} instead` };
}
