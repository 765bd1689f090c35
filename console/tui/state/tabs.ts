/** The tab bar: one tab for each main screen, with its key and a badge that counts what needs attention there. */

import { type HostRow, hostsOf } from '../../../messaging/health/hosts.js';
import { keepersOf, membersOf } from '../../../messaging/health/members.js';
import { natsServersOf } from '../../../messaging/health/nats-servers.js';
import { wallTime } from '../../../messaging/util/steady-time.js';
import { backupState } from '../../presentation/columns/backups.js';
import { pickColumns } from '../../presentation/columns/column.js';
import { hostColumns } from '../../presentation/columns/hosts.js';
import { memberState } from '../../presentation/columns/members.js';
import { cells } from '../../presentation/text.js';
import { glyphs, type Level, type Tone } from '../../presentation/tones.js';
import { keyFor } from '../key-bindings.js';
import { reasonsOf } from './actions/quick-fixes.js';
import { countRouters } from './data/routers.js';
import { type MainScreen, mainScreens, screenTitles } from './input/navigation.js';
import { tabRows } from './layout.js';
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
      key: keyFor(state.keymap, action),
      title: screenTitles[screen],
      badge: badges[screen] ?? null,
      active: state.view.places[0].screen === screen,
      gap: 1,
    }),
  );
  const half = Math.ceil(tabs.length / 2);
  const rows = tabRows(state.size) === 1 ? [tabs] : [tabs.slice(0, half), tabs.slice(half)];
  return rows.map((row) => fittedTabs(row, state.size.columns));
}

/** Gives up the wide gaps first, then the full titles, and then the titles of all tabs but the active one. */
function fittedTabs(tabs: readonly Tab[], width: number): readonly Tab[] {
  // The count of a badge must not run into the key of the next tab.
  const narrow = tabs.map((tab, at) => (tabs[at - 1]?.badge == null ? tab : { ...tab, gap: 2 }));
  const abbreviated = abbreviations.map((_, last) => {
    const titles = new Map(abbreviations.slice(0, last + 1));
    return narrow.map((tab) => ({ ...tab, title: titles.get(tab.screen) ?? tab.title }));
  });
  const choices = [
    tabs.map((tab, at) => ({ ...tab, gap: at === 0 ? 1 : 2 })),
    narrow,
    ...abbreviated,
    narrow.map((tab) => (tab.active ? tab : { ...tab, title: '' })),
  ];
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
    // A NATS server counts even if it runs on a host without a controller.
    hosts:
      badge('bad', natsServersOf(state).filter((server) => server.state !== 'up').length) ??
      worstOf(hostsOf(state).map((row) => hostLevel(state, row))),
    backups: worstOf(keepersOf(state).map((row) => backupState(row, wallTime(state)).tone)),
  };
}

/** The controller and its backups are left out, because they have tabs of their own. */
function hostLevel(state: State, row: HostRow): Level | undefined {
  const columns = pickColumns(hostColumns, ['server', 'disk', 'certificate', 'authority']);
  return worstOf(columns.map(({ cell }) => cell(row, state).tone))?.level;
}

/** Counts the failures, or the warnings if there are no failures. */
function worstOf(tones: readonly (Tone | undefined)[]): Badge | null {
  const level = tones.includes('bad') ? 'bad' : 'warn';
  return badge(level, tones.filter((tone) => tone === level).length);
}

function badge(level: Level, count: number): Badge | null {
  return count === 0 ? null : { level, text: `${glyphs[level]}${count > 99 ? '99+' : count}` };
}
