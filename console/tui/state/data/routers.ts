/** The list of routers, read from the leader in pages. */

import { memoized } from '../../../../messaging/util/memoize.js';
import { isRejecting } from '../../../presentation/columns/routers.js';
import { byText } from '../../../presentation/format.js';
import { routersMax, routersPollMs, routersPollMsPerRouter } from '../limits.js';
import { routerTrouble } from '../lists/trouble.js';
import type { AnswerTo, Step } from '../messages.js';
import { answered, failed, isDue, pollRequest } from '../poll.js';
import { mayAsk, type RouterData, type State } from '../state.js';
import { oneEach } from './model-data.js';

export function pollRouters(state: State): Step<State> {
  if (!mayAsk(state) || !isDue(state.routers, state.now)) return [state, []];
  const routers = { ...state.routers, pending: 1 };
  return [{ ...state, routers }, [pollRequest({ verb: 'routers.list', params: { missing: true, verdicts: true } })]];
}

/** Adds one page. The shown list changes only when all pages have arrived. */
export function takeRouters(state: State, { request, outcome }: AnswerTo<'routers.list'>): Step<State> {
  const { routers: held, now } = state;
  if (held.pending === 0) return [state, []];
  if (!outcome.ok) return [{ ...state, routers: failed({ ...held, pages: [] }, now, outcome.error) }, []];
  const { routers, more } = outcome.value;
  const pages = [...held.pages, ...routers].slice(0, routersMax);
  const after = routers.at(-1)?.id;
  if (more && after !== undefined && pages.length < routersMax)
    return [
      { ...state, routers: { ...held, pages } },
      [pollRequest({ ...request, params: { ...request.params, after } })],
    ];
  const views = oneEach(pages).toSorted((a, b) => byText(a.id, b.id));
  const pauseMs = Math.max(routersPollMs, pages.length * routersPollMsPerRouter);
  return [{ ...state, routers: answered({ ...held, views, pages: [] }, now, pauseMs) }, []];
}

/** Caches the counts for each list of routers, so that they are not recomputed for every frame. */
export const countRouters = memoized((views: RouterData['views']) => ({
  online: views.filter((view) => view.online).length,
  inSync: views.filter((view) => view.inSync).length,
  missing: views.filter((view) => view.missing).length,
  refused: views.filter((view) => view.refused !== null).length,
  rejecting: views.filter(isRejecting).length,
  /** Routers that are refused or unhealthy, reject a change, or hold a model that differs. */
  failing: views.filter((view) => routerTrouble(view) === 'bad').length,
}));
