/**
 * The rule that ties a config's data to the schema against which it was validated.
 *
 * The leader validates a config's data before it proposes the command, because members of different versions might
 * interpret a schema differently. The command carries the hash of that schema, and is refused here if the config type
 * has been replaced in the meantime.
 */
import { hash } from 'node:crypto';
import type { Refusal } from '../../messaging/rules/model/rules.js';
import { memoized } from '../../messaging/util/memoize.js';
import { typeOfConfig } from '../../messaging/wire/kinds/config.js';
import { canonicalJson } from '../../messaging/wire/model/entity-hash.js';
import type { Entity } from '../../messaging/wire/schemas/model.js';
import { type EntityCommand, subjectOf } from './commands.js';
import type { EntityStore } from './store.js';

export const schemaSha256Of = memoized((type: Entity): string => hash('sha256', canonicalJson(type.spec['schema'])));

/**
 * Returns the config rule that the command would violate, if any.
 * @param entity the entity as it would be after the command. All entities that it refers to exist.
 */
export function brokenConfigRule(
  store: Pick<EntityStore, 'get'>,
  entity: Entity,
  command: EntityCommand,
): Refusal | undefined {
  if (entity.kind !== 'config' || subjectOf(command).spec?.['data'] === undefined) return undefined;
  const type = store.get('configType', typeOfConfig(entity));
  if (type !== undefined && schemaSha256Of(type) === command.schemaSha256) return undefined;
  const message = `the config ${entity.name} or its type ${typeOfConfig(entity)} was created while its data was being checked`;
  return { code: 'version-mismatch', message };
}
