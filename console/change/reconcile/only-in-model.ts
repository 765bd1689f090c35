/**
 * The entities that the model has, but a copy of the whole model lacks. Either they were created after the copy, or the
 * cluster has lost their deletion. Only the operator can tell, so they are named and never deleted.
 */
import { someNames } from '../../../messaging/util/words.js';
import type { Entity } from '../../../messaging/wire/schemas/model.js';
import { plural } from '../../presentation/format.js';

export type OnlyInModel = Pick<Entity, 'kind' | 'id' | 'name' | 'createdAt'>;

const namedMax = 20;

export const onlyInModelOf = ({ kind, id, name, createdAt }: Entity): OnlyInModel => ({ kind, id, name, createdAt });

/** Lists the oldest entities first, because an entity whose deletion was lost must be older than the copy. */
export function onlyInModelNote(entities: readonly OnlyInModel[], deleteCommand: string): string {
  const oldest = entities.toSorted((one, other) => one.createdAt - other.createdAt).slice(0, namedMax);
  const names = someNames(
    oldest.map(({ kind, name }) => `${kind} ${name}`),
    namedMax,
    { total: entities.length, and: ', and ' },
  );
  const more = entities.length > namedMax ? ' (--json lists all)' : '';
  return `the file lacks ${plural(entities.length, 'entity')} of the model: ${names}${more}. Each is newer than the file, or its deletion was lost. To delete one: \`${deleteCommand}\``;
}
