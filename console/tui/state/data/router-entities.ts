/** Reads the routers' entities, which hold their names and their tags. */

import { boundedCache } from '../../../../messaging/util/caches.js';
import { cached, memoized } from '../../../../messaging/util/memoize.js';
import type { Entity } from '../../../../messaging/wire/schemas/model.js';
import type { RouterView } from '../../../../messaging/wire/schemas/router.js';
import { byText } from '../../../presentation/format.js';
import { type LabelledRouter, labelledRouters, nameOf } from '../../../presentation/labelled-routers.js';
import { nameCutter } from '../../../presentation/text.js';
import { entitiesPageLimit, modelPollMs, routerNamesPollMs, routersMax, routersPollMsPerRouter } from '../limits.js';
import { routerTrouble, troubledFirst } from '../lists/trouble.js';
import type { AnswerTo, Step } from '../messages.js';
import { answered, failed, isDue, pollRequest } from '../poll.js';
import { mayAsk, placeOf, type RouterEntities, type State } from '../state.js';

function withEntities(state: State, change: Partial<RouterEntities>): State {
  return { ...state, routerEntities: { ...state.routerEntities, ...change } };
}

function pageRequest(number: number, after?: string) {
  return pollRequest({ verb: 'model.list', number, params: { kind: 'router', after, limit: entitiesPageLimit } });
}

export function pollRouterEntities(state: State): Step<State> {
  const { readAt, isOutdated } = state.routerEntities;
  // Other screens need only the names, which rarely change.
  const needsNames = state.routers.views.length > 0 && (isOutdated || state.now - (readAt ?? 0) >= routerNamesPollMs);
  const isWanted = needsNames || placeOf(state).screen === 'routers';
  if (!isWanted || !mayAsk(state) || !isDue(state.routerEntities, state.now)) return [state, []];
  const number = state.count + 1;
  const reading = withEntities(
    { ...state, count: number },
    { pending: 1, isOutdated: false, reading: { number, pages: [] } },
  );
  return [reading, [pageRequest(number)]];
}

/** Adds one page. Returns null if the answer belongs to another read. */
export function takeRouterEntities(state: State, { request, outcome }: AnswerTo<'model.list'>): Step<State> | null {
  const { routerEntities: held, now } = state;
  if (held.reading?.number !== request.number) return null;
  if (!outcome.ok)
    return [withEntities(state, failed({ ...held, isOutdated: true, reading: null }, now, outcome.error)), []];
  const { number } = request;
  const pages = [...held.reading.pages, ...outcome.value.entities];
  const after = outcome.value.entities.at(-1)?.id;
  if (outcome.value.more && after !== undefined && pages.length < routersMax)
    return [withEntities(state, { reading: { number, pages } }), [pageRequest(number, after)]];
  const pauseMs = Math.max(modelPollMs, pages.length * routersPollMsPerRouter);
  return [withEntities(state, answered({ ...held, entities: pages, reading: null }, now, pauseMs)), []];
}

const namesById = memoized((entities: readonly Entity[]) => new Map(entities.map(({ id, name }) => [id, name])));

/** The name of a router in the model, or its id if the model has no such router. */
export function routerName({ routerEntities: { entities } }: State, id: string): string {
  return namesById(entities).get(id) ?? id;
}

const cutsMax = 1_024;

/** Cuts a name so that it differs from those of all these routers. The cuts are cached, because there may be thousands. */
export const routerNameCutter = memoized((entities: readonly Entity[]) => {
  const cutName = nameCutter(entities.map(({ name }) => name));
  const cuts = boundedCache<string, string>(cutsMax);
  return (name: string, width: number) => cached(cuts, `${width} ${name}`, () => cutName(name, width));
});

/**
 * Caches the joined rows, so that unchanged inputs return the same array. A new array would make the list filter and
 * sort its rows again.
 */
const joined = memoized((views: readonly RouterView[]) =>
  memoized((entities: readonly Entity[]) => {
    const byName = labelledRouters(views, entities).toSorted((a, b) => byText(nameOf(a), nameOf(b)));
    return troubledFirst(byName, routerTrouble);
  }),
);

/** The routers with their entities: those with a problem first, and then by name. */
export function routerRows({ routers: { views }, routerEntities: { entities } }: State): readonly LabelledRouter[] {
  return joined(views)(entities);
}
