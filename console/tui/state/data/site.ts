/**
 * Requests an inspection from the agent whose screen is open. Its link may be metered, so the request is repeated only on
 * request, or when its report changes.
 */
import { reportOf } from '../../../../messaging/rules/rollout/programs.js';
import { wallTime } from '../../../../messaging/util/steady-time.js';
import type { RouterView } from '../../../../messaging/wire/schemas/router.js';
import type { AnswerTo, Step } from '../messages.js';
import { answered, failed, pollRequest } from '../poll.js';
import { mayAsk, placeOf, type State, unaskedSite } from '../state.js';

/** A fingerprint of the router's report. It omits the reasons, because they may contain a time that changes with every report. */
function reportFingerprint({ online, applied }: RouterView): string {
  const programs = applied?.programs?.map(({ health }) => health?.healthy);
  const { position, rejectedCount, drift, retries, rules } = applied ?? {};
  return JSON.stringify([online, position, applied?.health?.healthy, programs, rejectedCount, drift, retries, rules]);
}

export function pollSite(given: State): Step<State> {
  const place = placeOf(given);
  const view = place.screen === 'router' ? given.routers.views.find(({ id }) => id === place.router) : undefined;
  const state = given.site.router === view?.id ? given : { ...given, site: { ...unaskedSite, router: view?.id } };
  const { site } = state;
  if (!view || !reportOf(view)?.isAgent || state.access !== 'admin' || !mayAsk(state) || site.pending > 0)
    return [state, []];
  const trouble = reportFingerprint(view);
  if (site.notBefore > 0 && site.trouble === trouble) return [state, []];
  const request = pollRequest({ verb: 'routers.inspect', params: { router: view.id } });
  return [{ ...state, site: { ...site, pending: 1, trouble } }, [request]];
}

export function takeSite(state: State, { request, outcome }: AnswerTo<'routers.inspect'>): State {
  if (request.params.router !== state.site.router) return state;
  if (!outcome.ok) return { ...state, site: failed(state.site, state.now, outcome.error) };
  const { inspection, unanswered } = outcome.value;
  return { ...state, site: answered({ ...state.site, inspection, unanswered, at: wallTime(state) }, state.now, 1) };
}
