/** Moves between screens, and shows flash messages. */
import { isDeepStrictEqual } from 'node:util';
import { type Confirmation, isConfirmed, quotedConfirmation } from '../../../presentation/confirmation.js';
import type { Level } from '../../../presentation/tones.js';
import type { Action } from '../../key-bindings.js';
import { keyFor } from '../../key-bindings.js';
import { followLog } from '../data/log.js';
import { readEntity, readModel } from '../data/model-data.js';
import { followRollout } from '../data/rollout.js';
import { flashMs, flashOfTroubleMs, placesMax } from '../limits.js';
import { readChanges } from '../lists/change-list.js';
import type { Effect, Step } from '../messages.js';
import { consoleRemedy } from '../remedies.js';
import {
  type ListName,
  listNames,
  type Place,
  placeOf,
  type ScreenName,
  type State,
  unreadEntity,
  type View,
  withView,
} from '../state.js';

/** The screens of the tab bar, with the actions that open them. */
export const mainScreens = [
  { screen: 'overview', action: 'screen-1' },
  { screen: 'members', action: 'screen-2' },
  { screen: 'routers', action: 'screen-3' },
  { screen: 'model', action: 'screen-4' },
  { screen: 'events', action: 'screen-5' },
  { screen: 'operations', action: 'screen-6' },
  { screen: 'attention', action: 'screen-7' },
  { screen: 'metrics', action: 'screen-8' },
  { screen: 'backups', action: 'screen-9' },
  { screen: 'history', action: 'history' },
  { screen: 'rollout', action: 'rollout' },
  { screen: 'hosts', action: 'hosts' },
  { screen: 'register', action: 'register' },
] as const satisfies readonly { screen: ScreenName; action: Action }[];
export type MainScreen = (typeof mainScreens)[number]['screen'];

export const screenTitles: Readonly<Record<ScreenName, string>> = {
  overview: 'Overview',
  members: 'Controllers',
  member: 'Controller',
  hosts: 'Hosts',
  register: 'Keys',
  'register-entry': 'Key',
  log: 'Log',
  'log-line': 'Line',
  routers: 'Routers',
  router: 'Router',
  model: 'Model',
  entity: 'Entity',
  changes: 'Changes',
  'past-change': 'Change',
  rollout: 'Rollout',
  events: 'Events',
  event: 'Event',
  operations: 'Operations',
  operation: 'Operation',
  attention: 'Attention',
  'new-controller': 'New controller',
  metrics: 'Metrics',
  backups: 'Backups',
  snapshot: 'Snapshot',
  contexts: 'Contexts',
  history: 'History',
  incidents: 'Incidents',
  moment: 'Details',
};

/** The list with the cursor; null on a text screen. */
export function listOf(state: State): ListName | null {
  const { screen } = placeOf(state);
  if (screen === 'overview') return `overview.${state.view.panel}`;
  return screen === 'backups' ? 'snapshots' : (listNames.find((name) => name === screen) ?? null);
}

/** Opens a main screen; the path of open screens restarts there. */
export function goTo(state: State, screen: MainScreen): Step<State> {
  if (state.view.places.length === 1 && placeOf(state).screen === screen) return [closed(state), []];
  return arrive(state, [screen === 'rollout' ? { screen, of: null } : { screen }]);
}

/** Opens a screen below the current one, unless it is the current one. */
export function open(state: State, place: Place): Step<State> {
  if (isDeepStrictEqual(placeOf(state), place)) return [closed(state), []];
  const [first, ...rest] = state.view.places;
  return arrive(state, [first, ...rest.slice(-(placesMax - 2)), place]);
}

export function back(state: State): Step<State> {
  const [first, ...rest] = state.view.places;
  return rest.length === 0 ? goTo(state, 'overview') : arrive(state, [first, ...rest.slice(0, -1)]);
}

export function backToLast(state: State): Step<State> {
  return state.view.last === null ? [state, []] : arrive(state, state.view.last);
}

function arrive(state: State, places: View['places']): Step<State> {
  const there = withView(closed(state), { places, last: state.view.places, scroll: 0, search: null });
  return onArrival(there);
}

/** Requests the data that a screen needs and that the console does not keep up to date continuously. */
function onArrival(state: State): Step<State> {
  const place = placeOf(state);
  switch (place.screen) {
    case 'model':
      return state.model.readAt === null ? readModel(state) : [state, []];
    case 'entity':
      return readEntity({ ...state, entity: unreadEntity }, place.kind, place.id);
    case 'changes':
      return readChanges(state, place.of);
    case 'rollout':
      return followRollout(state, place.of);
    case 'log':
      return followLog(state, place.node);
    default:
      return [state, []];
  }
}

function closed(state: State): State {
  return withView(state, { overlay: null, prompt: null });
}

export function flash(state: State, level: Level, sentence: string, remedy = ''): State {
  const forMs = level === 'bad' || level === 'warn' ? flashOfTroubleMs : flashMs;
  return withView(state, {
    flash: {
      level,
      sentence,
      remedy: consoleRemedy(remedy, keyFor(state.keymap, 'palette'), state.origin.aim),
      until: state.now + forMs,
    },
  });
}

export function flashed(state: State, level: Level, sentence: string, effects: readonly Effect[] = []): Step<State> {
  return [flash(state, level, sentence), effects];
}

/** Says why Enter does not confirm a dialog yet. Null if it does. */
export function unconfirmed(
  state: State,
  barred: string | null,
  typed: string,
  asked: Confirmation,
): Step<State> | null {
  if (barred !== null) return flashed(state, 'warn', `Nothing can be changed: ${barred}`);
  return isConfirmed(typed, asked) ? null : flashed(state, 'info', `Type ${quotedConfirmation(asked)} to confirm.`);
}
