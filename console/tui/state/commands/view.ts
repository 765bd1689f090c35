/** Commands for the console itself: its lock, its theme, and the filter and order of a list. */

import { accessText, mayOnlyRead } from '../../../presentation/access.js';
import { themeNames } from '../../theme.js';
import { quickFixCommands, reasonsOf } from '../actions/quick-fixes.js';
import { filterModel } from '../data/model-data.js';
import { flash, flashed, listOf } from '../input/navigation.js';
import { refresh } from '../input/refresh.js';
import { columnsOf, withSelection } from '../lists/rows.js';
import type { Step } from '../messages.js';
import { type State, withList, withView } from '../state.js';
import { unheardText } from '../unknown.js';
import { type Command, openMenu, plain } from './command.js';

export function viewCommands(state: State): readonly Command[] {
  const list = listOf(state);
  const commands: Command[] = [
    state.locked
      ? plain('unlock', 'Unlock: allow changes of the cluster', 'write readonly', (now) =>
          mayOnlyRead(now.access)
            ? flashed({ ...now, locked: false }, 'warn', `Unlocked, but ${accessText(now.operator, now.access)}.`)
            : flashed(
                { ...now, locked: false },
                'ok',
                'Unlocked: changes are possible, each after its checks and a confirmation.',
              ),
        )
      : plain('lock', 'Lock: allow no change of the cluster', 'readonly read-only', (now) =>
          flashed({ ...now, locked: true }, 'ok', 'Locked: nothing can be changed from this console.'),
        ),
    ...themeNames
      .filter((name) => name !== state.theme)
      .map((name) => plain(`theme ${name}`, `Theme: ${name}`, 'colours looks', (now) => [{ ...now, theme: name }, []])),
    plain('help', 'Help for this screen', 'keys', (now) => [withView(now, { overlay: { kind: 'help', top: 0 } }), []]),
    plain(
      'pause',
      state.events.paused === null ? 'Pause the events' : 'Resume the events',
      'freeze resume',
      togglePause,
    ),
    plain('refresh', 'Refresh this screen', 'reload', refresh),
    plain('mend', 'Show fixes', 'repair fix alarms', openQuickFixes),
    plain('quit', 'Quit', 'exit q leave', (now) => [now, [{ type: 'quit' }]]),
  ];
  if (list !== null) {
    const { filter } = state.view.lists[list];
    if (filter !== '') commands.push(plain('clear filter', 'Clear the filter', 'all', (now) => applyFilter(now, '')));
    for (const column of columnsOf(state, list)) {
      if (column.by === undefined) continue;
      commands.push(
        plain(`sort ${column.key}`, `Sort by ${column.title}`, 'order', (now) => [setSort(now, column.key), []]),
      );
    }
  }
  return commands;
}

export function togglePause(state: State): Step<State> {
  const paused = state.events.paused === null ? state.events.rows : null;
  return [{ ...state, events: { ...state.events, paused } }, []];
}

export function setFilter(state: State, filter: string): State {
  const list = listOf(state);
  if (list === null) return state;
  return withSelection(withList(state, list, { filter, top: 0 }), list);
}

/**
 * Applies a filter to the current list. The model is read again with the filter, because it may be larger than the
 * loaded list.
 */
export function applyFilter(state: State, filter: string): Step<State> {
  const narrowed = setFilter(state, filter);
  return listOf(state) === 'model' ? filterModel(narrowed, filter) : [narrowed, []];
}

function setSort(state: State, column: string): State {
  const list = listOf(state);
  if (list === null) return state;
  return withList(state, list, { sort: { column, descending: false }, top: 0 });
}

/** Opens the menu of remedies, numbered as on the overview. */
export function openQuickFixes(state: State): Step<State> {
  const commands = quickFixCommands(state);
  if (commands.length === 0) return [withoutFixes(state), []];
  const items = commands.map((command, at) => ({ command, digit: at + 1 }));
  return openMenu(state, 'Fixes', items);
}

/** A problem for which the console has no command is shown with its remedy. */
function withoutFixes(state: State): State {
  const [worst] = reasonsOf(state);
  if (worst !== undefined) return flash(state, 'warn', `No fix can be run from here. ${worst.sentence}`, worst.remedy);
  return flash(state, 'info', unheardText(state) ?? 'There is nothing to fix.');
}
