/** The tab bar: the main screens in the order of their keys, each with a badge that counts its problems. */

import { hostsOf } from '../../../messaging/rules/health/judge/hosts.js';
import { keepersOf, membersOf } from '../../../messaging/rules/health/judge/members.js';
import { natsServersOf } from '../../../messaging/rules/health/judge/nats-servers.js';
import { wallTime } from '../../../messaging/util/steady-time.js';
import { rolloutsOf } from '../../../messaging/wire/schemas/status.js';
import { backupState } from '../../presentation/columns/backups.js';
import { memberState } from '../../presentation/columns/members.js';
import { servingStatus } from '../../presentation/rejections.js';
import { cells, cut } from '../../presentation/text.js';
import { glyphs, type Level, type Tone } from '../../presentation/tones.js';
import { keysIn } from '../key-bindings.js';
import { reasonsOf } from './actions/quick-fixes.js';
import { lastRolloutOf } from './data/rollout.js';
import { countRouters } from './data/routers.js';
import { type MainScreen, mainScreens, screenTitles } from './input/navigation.js';
import { hostTrouble } from './lists/trouble.js';
import type { State } from './state.js';

export interface Tab {
  readonly screen: MainScreen;
  /** Empty if the tab only keeps the place for its badge. */
  readonly key: string;
  /** Shortened or empty if the terminal is narrow. */
  readonly title: string;
  readonly badge: Badge | null;
  readonly active: boolean;
  /** The cells of the tab, with the room for its badge and the gap before it. They do not depend on any badge. */
  readonly width: number;
}

interface Badge {
  readonly level: Level;
  /** For example `✖1`. */
  readonly text: string;
}

/** Ends the row if tabs were dropped. */
export const moreTabs = ' …';
const badgeWidth = 2;
const screensWithBadge: readonly MainScreen[] = [
  'members',
  'routers',
  'operations',
  'attention',
  'rollout',
  'hosts',
  'backups',
];

type Place = Pick<Tab, 'screen' | 'key' | 'title' | 'active'>;

const labelOf = ({ key, title }: Place): string => [key, title].filter((part) => part !== '').join(' ');
const roomOf = (place: Place): number => (screensWithBadge.includes(place.screen) ? badgeWidth : 1);
const widthOf = (place: Place): number => 1 + cells(labelOf(place)) + roomOf(place);

/** Without its title, a tab is left only if it can have a badge. */
const reduced = (place: Place): Place | null =>
  place.active ? place : screensWithBadge.includes(place.screen) ? { ...place, title: '' } : null;

/** The last tabs give up their room first. The open one keeps its title. */
function placesOf({ keymap, view, size }: State): readonly Place[] {
  const places: (Place | null)[] = mainScreens.map(({ screen, action }) => ({
    screen,
    key: keysIn(keymap, ['everywhere'], [action]),
    title: screenTitles[screen],
    active: view.places[0].screen === screen,
  }));
  const width = () =>
    places.reduce(
      (sum, place) => sum + (place === null ? 0 : widthOf(place)),
      places.includes(null) ? moreTabs.length : 0,
    );
  for (let at = places.length - 1; at >= 0 && width() > size.columns; at -= 1) {
    const place = places[at];
    places[at] = place ? reduced(place) : null;
  }
  return places.filter((place) => place !== null);
}

/** The tabs that fit into one row. A badge moves no tab: it has its own room, and a long one shortens its title. */
export function tabsOf(state: State): readonly Tab[] {
  const badges = badgesOf(state);
  return placesOf(state).map((place): Tab => {
    const [found, width] = [badges[place.screen] ?? null, widthOf(place)];
    if (found === null) return { ...place, width, badge: null, key: place.title === '' ? '' : place.key };
    const excess = cells(found.text) - badgeWidth;
    if (excess <= 0) return { ...place, width, badge: found };
    return place.title === ''
      ? { ...place, width, badge: { ...found, text: `${glyphs[found.level]}+` } }
      : { ...place, width, badge: found, title: cut(place.title, cells(place.title) - excess) };
  });
}

function badgesOf(state: State): Partial<Record<MainScreen, Badge | null>> {
  const reasons = reasonsOf(state);
  const attention = worstOf(reasons.map(({ level }) => level));
  // The other counts would describe the past.
  if (!state.connection.up) return { attention };
  const { views } = state.routers;
  const { failing, online } = countRouters(views);
  const withCode = (wanted: string): number => reasons.filter(({ code }) => code === wanted).length;
  return {
    attention,
    members: worstOf(membersOf(state).map((row) => memberState(row).tone)),
    routers: badge('bad', failing) ?? badge('warn', views.length - online),
    operations: badge('warn', withCode('operation-failed')) ?? badge('info', withCode('operation-running')),
    rollout: rolloutBadge(state),
    // A NATS server counts even if it runs on a host without a controller.
    hosts:
      badge('bad', natsServersOf(state).filter((server) => server.state !== 'up').length) ??
      worstOf(hostsOf(state).map((row) => hostTrouble(state, row))),
    backups: worstOf(keepersOf(state).map((row) => backupState(row, wallTime(state)).tone)),
  };
}

function rolloutBadge(state: State): Badge | null {
  const running = rolloutsOf(servingStatus(state));
  if (running.length > 0)
    return badge(running.every(({ driven, undoing }) => driven && !undoing) ? 'info' : 'warn', running.length);
  return lastRolloutOf(state)?.outcome === 'failed' ? badge('bad', 1) : null;
}

/** Counts the failures, or the warnings if there are no failures. */
function worstOf(tones: readonly (Tone | undefined)[]): Badge | null {
  const level = tones.includes('bad') ? 'bad' : 'warn';
  return badge(level, tones.filter((tone) => tone === level).length);
}

function badge(level: Level, count: number): Badge | null {
  return count === 0 ? null : { level, text: `${glyphs[level]}${count > 99 ? '99+' : count}` };
}
