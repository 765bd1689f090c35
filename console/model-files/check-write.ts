/** Predicts the leader's answer to one write, and counts the routers that it concerns. Nothing is changed. */
import type { ApiClient } from '../../messaging/api-client.js';
import { QuorateError } from '../../messaging/errors.js';
import { checkVersion } from '../../messaging/model/rules.js';
import type { Entity, EntityPatch } from '../../messaging/schemas/model.js';
import { byText } from '../presentation/format.js';
import { Concerned } from './concerned.js';
import { type Draft, entityRules } from './entity-rules.js';
import { Planner } from './planner.js';
import { readModel } from './read-model.js';

type Versioned = Pick<Entity, 'kind' | 'id' | 'version'>;

export type EntityWrite =
  | { readonly verb: 'model.create'; readonly params: Draft }
  | { readonly verb: 'model.update'; readonly params: Versioned & { readonly patch: EntityPatch } }
  | { readonly verb: 'model.delete'; readonly params: Versioned };

export interface Reach {
  /** Names of the routers whose part of the model contains the entity, before or after the write. */
  readonly concerned: readonly string[];
  /** Number of routers in the model. */
  readonly routers: number;
}

/** @throws QuorateError the error with which the leader would refuse the write, or that of reading the model */
export async function checkWrite(client: ApiClient, write: EntityWrite, signal: AbortSignal): Promise<Reach> {
  const { kind } = write.params;
  const { entities, status } = await readModel({ client, kinds: [kind], signal });
  const rules = await entityRules(status, [kind]);
  const planner = new Planner(rules, entities);
  const { before, after } =
    write.verb === 'model.create'
      ? { before: null, after: planner.tryCreate({ ...write.params, spec: rules.checkNew(write.params) }) }
      : tryChange(planner, write);
  if (after !== null) planner.put(after);
  const routersOf = (model: readonly Entity[], entity: Entity | null): Iterable<string> =>
    entity === null ? [] : new Concerned(model).routersOf(entity);
  const concerned = new Set([...routersOf(entities, before), ...routersOf(planner.all(), after)]);
  const routers = [...entities, after ?? []].flat().filter((entity) => entity.kind === 'router');
  const names = new Map(routers.map(({ id, name }) => [id, name]));
  return { concerned: [...concerned].map((id) => names.get(id) ?? id).sort(byText), routers: names.size };
}

function tryChange(
  planner: Planner,
  write: Exclude<EntityWrite, { verb: 'model.create' }>,
): { readonly before: Entity; readonly after: Entity | null } {
  const { kind, id, version } = write.params;
  const before = planner.get(kind, id);
  if (before === undefined) throw new QuorateError('not-found', `there is no ${kind} ${id}`);
  if (write.verb === 'model.update') return { before, after: planner.tryUpdate(before, write.params.patch, version) };
  const outdated = checkVersion(before, version);
  if (outdated !== undefined) throw new QuorateError(outdated.code, outdated.message);
  planner.delete(before);
  return { before, after: null };
}
