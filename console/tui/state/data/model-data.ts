/**
 * Reads the model: either a paged list, which is polled while its screen is open, or one entity in detail. Events
 * update the list between polls.
 */

import { entityCountsOf, membersOf } from '../../../../messaging/rules/health/judge/members.js';
import { firstWithin } from '../../../../messaging/util/json-size.js';
import type { EntityChangeEvent } from '../../../../messaging/wire/schemas/events.js';
import { type Entity, entityTypeOfKind } from '../../../../messaging/wire/schemas/model.js';
import { byText, formatCount } from '../../../presentation/format.js';
import { servingStatus } from '../../../presentation/rejections.js';
import { entitiesMax, entitiesPageLimit, entityBytesMax, modelPollMs, modelPollMsPerEntity } from '../limits.js';
import { selected, splitFilter } from '../lists/search.js';
import type { AnswerTo, Step } from '../messages.js';
import { answered, failed, isDue, pollRequest, unread } from '../poll.js';
import { type ModelData, mayAsk, placeOf, type State, withList } from '../state.js';

const wellKnownKinds = ['router', 'service', 'identity', 'policy', 'config', 'configType'];

export interface KindCount {
  readonly kind: string;
  /** Null while no controller has reported it. */
  readonly count: number | null;
}

/** The known kinds, followed by others that the controllers report. */
export function kindsOf(state: State): readonly KindCount[] {
  const counts = entityCountsOf(state);
  const kinds = [
    ...wellKnownKinds,
    ...Object.keys(counts ?? {})
      .filter((kind) => !wellKnownKinds.includes(kind))
      .sort(byText),
  ];
  return kinds.map((kind) => ({ kind, count: counts === null ? null : (counts[kind] ?? 0) }));
}

function withModel(state: State, change: Partial<ModelData>): State {
  return { ...state, model: { ...state.model, ...change } };
}

/** Reads the list, or the entity, only while its screen is open. */
export function pollModel(state: State): Step<State> {
  if (!mayAsk(state)) return [state, []];
  const place = placeOf(state);
  if (place.screen === 'model' && isDue(state.model, state.now)) return readModel(state);
  if (place.screen === 'entity' && isDue(state.entity, state.now)) return readEntity(state, place.kind, place.id);
  return [state, []];
}

/** Addresses a read to the leader or, if there is none, to the member that has applied the most. */
function addressed<Params>(state: State, params: Params): { readonly params: Params; readonly node?: string } {
  if (servingStatus(state) !== undefined) return { params };
  const [best] = membersOf(state)
    .filter(({ silent, membership, record }) => !silent && membership !== 'none' && record?.status.state === 'member')
    .sort((a, b) => (b.raft?.applied ?? 0) - (a.raft?.applied ?? 0));
  return best === undefined ? { params } : { params: { ...params, stale: true }, node: best.id };
}

/** Starts reading the list of the chosen kind. Answers to an earlier read are ignored. */
export function readModel(state: State): Step<State> {
  const number = state.count + 1;
  const { kind, filter } = state.model;
  const reading = withModel({ ...state, count: number }, { pending: 1, reading: { number, pages: [], read: 0 } });
  const params = { kind, limit: entitiesPageLimit, filter: filter === '' ? undefined : filter };
  return [reading, [pollRequest({ verb: 'model.list', number, ...addressed(state, params) })]];
}

/** Text of a kind's tab above the list of entities. */
export function kindTabText({ kind, count }: KindCount): string {
  return `  ${kind} ${count === null ? '-' : formatCount(count)} `;
}

export function chooseKind(state: State, kind: string): Step<State> {
  const cleared = withList(state, 'model', { filter: '', marks: [], id: null, index: 0, top: 0 });
  return readModel(
    withModel(cleared, { ...unread, kind, filter: '', selectors: [], entities: [], position: null, more: false }),
  );
}

/**
 * Applies the operator's filter. The controllers search for its first plain word, and the console applies its selectors
 * to each page.
 */
export function filterModel(state: State, typed: string): Step<State> {
  const { selectors, words } = splitFilter(typed);
  const filter = words.find((word) => !word.startsWith('!')) ?? '';
  if (filter === state.model.filter && selectors.join(' ') === state.model.selectors.join(' ')) return [state, []];
  return readModel(withModel(state, { filter, selectors, readAt: null, entities: [], notBefore: 0 }));
}

const byName = (a: Entity, b: Entity): number => byText(a.name, b.name);

/** Removes duplicates by id, keeping the later entry. Pages may overlap if the list changed between them. */
export function oneEach<Item extends { readonly id: string }>(items: readonly Item[]): readonly Item[] {
  const byId = new Map(items.map((item) => [item.id, item]));
  return byId.size === items.length ? items : [...byId.values()];
}

export function takeModelPage(state: State, answer: AnswerTo<'model.list'>): Step<State> {
  const { reading } = state.model;
  if (reading === null || reading.number !== answer.request.number) return [state, []];
  if (!answer.outcome.ok)
    return [withModel(state, failed({ ...state.model, reading: null }, state.now, answer.outcome.error)), []];
  const { entities, position, more } = answer.outcome.value;
  const found = [...reading.pages, ...selected(entities, state.model.selectors)];
  const pages = firstWithin(found, entitiesMax, entityBytesMax);
  const isCut = pages.length < found.length;
  const read = reading.read + entities.length;
  const after = entities.at(-1)?.id;
  if (more && !isCut && after !== undefined && pages.length < entitiesMax) {
    const request = { ...answer.request, params: { ...answer.request.params, after } };
    return [withModel(state, { reading: { ...reading, pages, read } }), [pollRequest(request)]];
  }
  const sorted = oneEach(pages).toSorted(byName);
  const model = {
    ...state.model,
    reading: null,
    entities: sorted,
    position,
    more: more || isCut,
    staleFrom: answer.request.node,
  };
  return [withModel(state, answered(model, state.now, Math.max(modelPollMs, read * modelPollMsPerEntity))), []];
}

export function readEntity(state: State, kind: string, id: string): Step<State> {
  if (state.entity.pending > 0) return [state, []];
  return [
    { ...state, entity: { ...state.entity, pending: 1 } },
    [pollRequest({ verb: 'model.get', ...addressed(state, { kind, id }) })],
  ];
}

export function takeEntity(state: State, { request, outcome }: AnswerTo<'model.get'>): Step<State> {
  const entity = outcome.ok
    ? answered({ ...state.entity, found: outcome.value, staleFrom: request.node }, state.now, modelPollMs)
    : failed(state.entity, state.now, outcome.error, modelPollMs);
  return [{ ...state, entity }, []];
}

/** Applies changes from events to the shown list, without waiting for the next poll. */
export function applyChanges(state: State, changes: readonly EntityChangeEvent[]): State {
  const type = entityTypeOfKind[state.model.kind] ?? state.model.kind;
  const relevant = changes.filter((change) => change.entityType === type);
  if (state.model.readAt === null || relevant.length === 0) return state;
  const byId = new Map(state.model.entities.map((entity) => [entity.id, entity]));
  for (const change of relevant) applyChange(byId, change, state.model.filter);
  const entities = firstWithin([...byId.values()].sort(byName), entitiesMax, entityBytesMax);
  return withModel(state, { entities, more: state.model.more || entities.length < byId.size });
}

function applyChange(byId: Map<string, Entity>, change: EntityChangeEvent, filter: string): void {
  const entity = change.finalState ?? null;
  if (change.eventType === 'deleted' || entity === null) {
    const gone = entity ?? change.initialState ?? null;
    if (gone !== null) byId.delete(gone.id);
    return;
  }
  const held = byId.get(entity.id);
  if (held !== undefined && held.version >= entity.version) return;
  if (held === undefined && filter !== '' && !entity.name.includes(filter) && !entity.id.includes(filter)) return;
  byId.set(entity.id, entity);
}
