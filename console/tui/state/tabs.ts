/** The tab bar: the main screens in the order of their keys, each with a badge that counts its problems. */

import { hostsOf } from '../../../messaging/rules/health/hosts.js';
import { keepersOf, membersOf } from '../../../messaging/rules/health/members.js';
import { natsServersOf } from '../../../messaging/rules/health/nats-servers.js';
import { wallTime } from '../../../messaging/util/steady-time.js';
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
  readonly key: string;
  /** Shortened or empty if the terminal is narrow. */
  readonly title: string;
  readonly badge: Badge | null;
  readonly active: boolean;
  /** The spaces before the tab. */
  readonly gap: string;
}

interface Badge {
  readonly level: Level;
  /** For example `✖1`. */
  readonly text: string;
}

/** Ends the row if tabs were dropped. */
export const moreTabs = ' …';
/** Overview, Controllers and Routers keep their names for as long as possible. */
const leadingTabs = 3;
const shortTitleWidth = 5;

export function tabWidth({ gap, key, title, badge }: Tab): number {
  return cells(gap + [key, title, badge?.text ?? ''].filter((part) => part !== '').join(' '));
}

function allTabsOf(state: State): readonly Tab[] {
  const badges = badgesOf(state);
  return mainScreens.map(({ screen, action }, at) => ({
    screen,
    key: keysIn(state.keymap, ['everywhere'], [action]),
    title: screenTitles[screen],
    badge: badges[screen] ?? null,
    active: state.view.places[0].screen === screen,
    gap: at === 0 ? ' ' : '  ',
  }));
}

const dropped = (tab: Tab): Tab | null => (tab.active || tab.badge !== null ? tab : null);
const shortened = (tab: Tab): Tab => (tab.active ? tab : { ...tab, title: cut(tab.title, shortTitleWidth) });
const untitled = (tab: Tab): Tab => (tab.active ? tab : { ...tab, title: '' });

/** The ways to save room, the mildest first. Each applies to the tabs from the index `from`. */
const savings: readonly { readonly from: number; readonly change: (tab: Tab) => Tab | null }[] = [
  { from: leadingTabs, change: dropped },
  { from: leadingTabs, change: shortened },
  { from: leadingTabs, change: untitled },
  { from: 0, change: (tab) => ({ ...tab, gap: ' ' }) },
  { from: 0, change: dropped },
  { from: 0, change: untitled },
  { from: 0, change: (tab) => ({ ...tab, title: '' }) },
];

/** The tabs that fit into one row. The last ones give up their room first. The current tab and all badges stay. */
export function tabsOf(state: State): readonly Tab[] {
  const tabs: (Tab | null)[] = [...allTabsOf(state)];
  const width = () =>
    tabs.reduce((sum, tab) => sum + (tab === null ? 0 : tabWidth(tab)), tabs.includes(null) ? moreTabs.length : 0);
  for (const { from, change } of savings)
    for (let at = tabs.length - 1; at >= from && width() > state.size.columns; at -= 1) {
      const tab = tabs[at];
      tabs[at] = tab ? change(tab) : null;
    }
  return tabs.filter((tab) => tab !== null);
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
