/** The tab bar: one tab for each main screen, with its key and a badge that counts what needs attention there. */

import { hostsOf } from '../../../messaging/health/hosts.js';
import { keepersOf, membersOf } from '../../../messaging/health/members.js';
import { natsServersOf } from '../../../messaging/health/nats-servers.js';
import { wallTime } from '../../../messaging/util/steady-time.js';
import { backupState } from '../../presentation/columns/backups.js';
import { memberState } from '../../presentation/columns/members.js';
import { servingStatus } from '../../presentation/rejections.js';
import { cells } from '../../presentation/text.js';
import { glyphs, type Level, type Tone } from '../../presentation/tones.js';
import { keysIn } from '../key-bindings.js';
import { reasonsOf } from './actions/quick-fixes.js';
import { lastRolloutOf } from './data/rollout.js';
import { countRouters } from './data/routers.js';
import { type MainScreen, mainScreens, screenTitles } from './input/navigation.js';
import { tabRows } from './layout.js';
import { hostTrouble } from './lists/trouble.js';
import type { State } from './state.js';

export interface Tab {
  readonly screen: MainScreen;
  readonly key: string;
  /** Abbreviated or empty if the terminal is narrow. */
  readonly title: string;
  readonly badge: Badge | null;
  readonly active: boolean;
  /** Number of spaces before the tab. */
  readonly gap: number;
}

interface Badge {
  readonly level: Level;
  /** For example `✖1`. */
  readonly text: string;
}

/** The titles are abbreviated in this order, until the tabs fit. */
const abbreviations: readonly (readonly [MainScreen, string])[] = [
  ['operations', 'Ops'],
  ['members', 'Ctrls'],
  ['attention', 'Attn'],
  ['history', 'Hist'],
  ['metrics', 'Metr'],
  ['backups', 'Bkup'],
  ['overview', 'Home'],
];

export function tabWidth({ gap, key, title, badge }: Tab): number {
  return gap + cells([key, title, badge?.text ?? ''].filter((part) => part !== '').join(' '));
}

/** The rows of the tab bar. */
export function tabsOf(state: State): readonly (readonly Tab[])[] {
  const badges = badgesOf(state);
  const tabs = mainScreens.map(
    ({ screen, action }): Tab => ({
      screen,
      key: keysIn(state.keymap, ['everywhere'], [action]),
      title: screenTitles[screen],
      badge: badges[screen] ?? null,
      active: state.view.places[0].screen === screen,
      gap: 1,
    }),
  );
  const half = Math.floor(tabs.length / 2);
  const rows = tabRows(state.size) === 1 ? [tabs] : [tabs.slice(0, half), tabs.slice(half)];
  return rows.map((row) => fittedTabs(row, state.size.columns));
}

/** Gives up the full titles first, then the wide gaps, and then the titles of all tabs but the active one. */
function fittedTabs(tabs: readonly Tab[], width: number): readonly Tab[] {
  const spaced = (row: readonly Tab[]) => row.map((tab, at) => (at === 0 ? tab : { ...tab, gap: 2 }));
  const abbreviated = abbreviations.map((_, last) => {
    const titles = new Map(abbreviations.slice(0, last + 1));
    return tabs.map((tab) => ({ ...tab, title: titles.get(tab.screen) ?? tab.title }));
  });
  const untitled = tabs.map((tab) => (tab.active ? tab : { ...tab, title: '' }));
  const choices = [...[tabs, ...abbreviated].map(spaced), ...abbreviated, spaced(untitled), untitled];
  const fitting = choices.find((choice) => choice.reduce((sum, tab) => sum + tabWidth(tab), 0) <= width);
  return fitting ?? tabs.map((tab) => ({ ...tab, title: '' }));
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
  const running = servingStatus(state)?.rollout;
  if (running !== undefined) return badge(running.driven && !running.undoing ? 'info' : 'warn', 1);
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
