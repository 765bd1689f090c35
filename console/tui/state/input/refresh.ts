/** Reads the data of the current screen again at once, and reports the outcome. */
import { wallTime } from '../../../../messaging/util/steady-time.js';
import { formatClock } from '../../../presentation/format.js';
import { flashMs } from '../limits.js';
import type { Step } from '../messages.js';
import { unread } from '../poll.js';
import { placeOf, type ScreenName, type State, withView } from '../state.js';
import { unheardText } from '../unknown.js';
import { flash, flashed } from './navigation.js';

type Source = { [Key in keyof State]-?: State[Key] extends { readonly notBefore: number } ? Key : never }[keyof State];

/** The polled data of each screen. The statuses of the controllers are requested on every screen. */
const sources: Readonly<Partial<Record<ScreenName, readonly Source[]>>> = {
  overview: ['routers', 'history'],
  routers: ['routers', 'routerEntities'],
  router: ['routers'],
  model: ['model'],
  entity: ['entity'],
  changes: ['changes'],
  rollout: ['rollout', 'routers'],
  events: ['history'],
  history: ['history'],
  incidents: ['history'],
  operations: ['operations'],
  backups: ['snapshots'],
  contexts: ['contexts'],
  log: ['log'],
  register: ['register'],
};

const sourcesHere = (state: State): readonly Source[] => sources[placeOf(state).screen] ?? [];

export function refresh(state: State): Step<State> {
  let due = { ...state, changes: { ...state.changes, position: null }, site: { ...state.site, notBefore: 0 } };
  for (const source of sourcesHere(state)) due = { ...due, [source]: { ...due[source], notBefore: 0 } };
  const unheard = placeOf(state).screen === 'contexts' ? null : unheardText(state);
  if (unheard !== null) return flashed(due, 'warn', `Not refreshed. ${unheard}`, [{ type: 'collect' }]);
  const waiting = { sentence: 'Refreshing ...', remedy: '', until: state.now + flashMs, refreshingSince: state.now };
  return [withView(due, { flash: { level: 'info', ...waiting } }), [{ type: 'collect' }]];
}

/** Reports the outcome when every source has answered or failed, either of which schedules its next poll. */
export function withRefreshOutcome(state: State): State {
  const since = state.view.flash?.refreshingSince;
  if (since === undefined || (state.connection.lastHeardAt ?? 0) < since) return state;
  const polls = sourcesHere(state).map((source) => ({ ...unread, ...state[source] }));
  if (polls.some(({ pending, notBefore }) => pending > 0 || notBefore === 0)) return state;
  const error = polls.find((poll) => poll.error !== null)?.error;
  return error == null
    ? flash(state, 'ok', `Refreshed at ${formatClock(wallTime(state))}.`)
    : flash(state, 'warn', `Not refreshed: ${error.message}`, error.remedy);
}
