/**
 * Reads the routers' entities while the list of routers is open, so that the list can be filtered by tag and show tags
 * as columns.
 */
import type { Entity } from '../../../../messaging/schemas/model.js';
import type { RouterView } from '../../../../messaging/schemas/router.js';
import { type LabelledRouter, labelledRouters } from '../../../presentation/labelled-routers.js';
import { entitiesPageLimit, modelPollMs, routersMax, routersPollMsPerRouter } from '../limits.js';
import type { Answer, Step } from '../messages.js';
import { answered, failed, isDue, pollRequest } from '../poll.js';
import { mayAsk, placeOf, type RouterEntities, type State } from '../state.js';

function withEntities(state: State, change: Partial<RouterEntities>): State {
  return { ...state, routerEntities: { ...state.routerEntities, ...change } };
}

function pageRequest(number: number, after?: string) {
  return pollRequest({ verb: 'model.list', number, params: { kind: 'router', after, limit: entitiesPageLimit } });
}

export function pollRouterEntities(state: State): Step<State> {
  if (placeOf(state).screen !== 'routers' || !mayAsk(state) || !isDue(state.routerEntities, state.now))
    return [state, []];
  const number = state.count + 1;
  const reading = withEntities({ ...state, count: number }, { pending: 1, reading: { number, pages: [] } });
  return [reading, [pageRequest(number)]];
}

/** Adds one page. Returns null if the answer belongs to another read. */
export function takeRouterEntities(
  state: State,
  { request, outcome }: Extract<Answer, { verb: 'model.list' }>,
): Step<State> | null {
  const { routerEntities: held, now } = state;
  if (held.reading?.number !== request.number) return null;
  if (!outcome.ok) return [withEntities(state, failed({ ...held, reading: null }, now, outcome.error)), []];
  const { number } = request;
  const pages = [...held.reading.pages, ...outcome.value.entities];
  const after = outcome.value.entities.at(-1)?.id;
  if (outcome.value.more && after !== undefined && pages.length < routersMax)
    return [withEntities(state, { reading: { number, pages } }), [pageRequest(number, after)]];
  const pauseMs = Math.max(modelPollMs, pages.length * routersPollMsPerRouter);
  return [withEntities(state, answered({ ...held, entities: pages, reading: null }, now, pauseMs)), []];
}

interface Joined {
  readonly entities: readonly Entity[];
  readonly rows: readonly LabelledRouter[];
}

/**
 * Caches the joined rows, so that unchanged inputs return the same array. A new array would make the list filter and
 * sort its rows again.
 */
const joined = new WeakMap<readonly RouterView[], Joined>();

export function routerRows({ routers: { views }, routerEntities: { entities } }: State): readonly LabelledRouter[] {
  const known = joined.get(views);
  if (known?.entities === entities) return known.rows;
  const rows = labelledRouters(views, entities);
  joined.set(views, { entities, rows });
  return rows;
}
