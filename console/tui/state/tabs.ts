/** The tab bar: the main screens in four groups, each screen with its key and a badge that counts its problems. */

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
import { hostTrouble } from './lists/trouble.js';
import type { State } from './state.js';

export interface Tab {
  readonly screen: MainScreen;
  readonly key: string;
  /** Abbreviated or empty if the terminal is narrow. */
  readonly title: string;
  readonly badge: Badge | null;
  readonly active: boolean;
  /** The spaces before the tab, with a rule if it begins a group. */
  readonly gap: string;
}

interface Badge {
  readonly level: Level;
  /** For example `✖1`. */
  readonly text: string;
}

const groups: readonly (readonly [string, readonly MainScreen[]])[] = [
  ['Status', ['overview', 'attention', 'metrics']],
  ['Cluster', ['members', 'hosts', 'register', 'backups']],
  ['Fleet', ['routers', 'model', 'rollout']],
  ['Activity', ['events', 'operations', 'history']],
];

const abbreviations: Readonly<Record<string, string>> = { Operations: 'Ops', Controllers: 'Ctrls', Attention: 'Attn' };

export function tabWidth({ gap, key, title, badge }: Tab): number {
  return cells(gap + [key, title, badge?.text ?? ''].filter((part) => part !== '').join(' '));
}

/** One tab for each main screen. */
export function allTabsOf(state: State): readonly Tab[] {
  const badges = badgesOf(state);
  return mainScreens.map(({ screen, action }) => ({
    screen,
    key: keysIn(state.keymap, ['everywhere'], [action]),
    title: screenTitles[screen],
    badge: badges[screen] ?? null,
    active: state.view.places[0].screen === screen,
    gap: ' ',
  }));
}

/**
 * The tabs that fit into one row. The other groups are closed first, from the right: each becomes one tab with its worst
 * badge. Then the gaps and the titles shrink.
 */
export function tabsOf(state: State, all = allTabsOf(state)): readonly Tab[] {
  const row = (open: number, rule = ' │ ', space = '  '): readonly Tab[] =>
    groups.flatMap(([title, screens], group) => {
      const tabs = screens.flatMap((screen) => all.filter((tab) => tab.screen === screen));
      const [badge = null] = ['bad', 'warn', 'info'].flatMap((level) =>
        tabs.flatMap((tab) => (tab.badge?.level === level ? tab.badge : [])),
      );
      const shown =
        group < open || tabs.some(({ active }) => active)
          ? tabs
          : tabs.slice(0, 1).map((tab) => ({ ...tab, title, badge }));
      return shown.map((tab, at) => ({ ...tab, gap: at > 0 ? space : group > 0 ? rule : ' ' }));
    });
  const short = (tabs: readonly Tab[]) => tabs.map((tab) => ({ ...tab, title: abbreviations[tab.title] ?? tab.title }));
  const untitled = row(0).map((tab) => (tab.active ? tab : { ...tab, title: '' }));
  const choices = [
    ...[4, 3, 2, 1, 0].map((open) => row(open)),
    short(row(0)),
    short(row(0, ' │ ', ' ')),
    short(row(0, '│', ' ')),
    untitled,
  ];
  const fitting = choices.find((choice) => choice.reduce((sum, tab) => sum + tabWidth(tab), 0) <= state.size.columns);
  return fitting ?? row(0, '│', ' ').map((tab) => ({ ...tab, title: '' }));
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
