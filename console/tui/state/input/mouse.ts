/** Handles the mouse: a click moves the cursor to a row, a second click opens it, the wheel scrolls. */

import { cells } from '../../../presentation/text.js';
import type { Action } from '../../key-bindings.js';
import { chooseKind, kindsOf, kindTabText } from '../data/model-data.js';
import { headerRows, listRows, overviewLayoutOf, rowsAbove, tabsTop } from '../layout.js';
import { cursorOf, selectedRow, shownRows, topOf, withCursor } from '../lists/rows.js';
import type { MousePress, Step } from '../messages.js';
import { type ListName, placeOf, type State, withView } from '../state.js';
import { tabsOf } from '../tabs.js';
import { contextsOf, pressKey } from './keys.js';
import { goTo, listOf } from './navigation.js';

const rowsOfWheel = 3;

/** A heading and the titles of the columns. */
const headed = 2;

export function pressMouse(state: State, press: MousePress): Step<State> {
  if (press.button !== 'left') return turnWheel(state, press.button === 'wheel-down' ? 'down' : 'up');
  if (state.view.overlay !== null || state.view.prompt !== null) return [state, []];
  const tab = itemAt(press.row === tabsTop ? tabsOf(state) : [], ({ width }) => width, press.column);
  if (tab !== undefined) return goTo(state, tab.screen);
  const kinds = placeOf(state).screen === 'model' && press.row === headerRows(state) ? kindsOf(state) : [];
  const chosen = itemAt(kinds, (each) => cells(kindTabText(each)), press.column);
  if (chosen !== undefined) return chooseKind(state, chosen.kind);
  const hit = listAt(state, press);
  return hit === null ? [state, []] : clickRow(state, hit);
}

/** Turning the wheel acts like the arrow keys of the current screen. */
function turnWheel(state: State, action: Action): Step<State> {
  const where = contextsOf(state);
  const key = state.keymap.bindings.find((each) => each.action === action && where.includes(each.context))?.keys[0];
  if (key === undefined) return [state, []];
  let current = state;
  for (let turn = 0; turn < rowsOfWheel; turn += 1) [current] = pressKey(current, { name: key, text: '' });
  return [current, []];
}

interface Hit {
  readonly list: ListName;
  /** Row number, counted from the first visible one. */
  readonly offset: number;
}

function clickRow(state: State, { list, offset }: Hit): Step<State> {
  const height = listRows(state, list);
  const { rows } = shownRows<ListName>(state, list);
  const isHere = listOf(state) === list;
  const cursor = isHere ? cursorOf(state, list) : 0;
  const index = topOf(isHere ? state.view.lists[list].top : 0, cursor, rows.length, height) + offset;
  if (offset < 0 || offset >= height || index >= rows.length) return [state, []];
  if (isHere && index === cursor && selectedRow(state, list) !== null) {
    const enter = state.keymap.bindings.find(({ context, action }) => context === 'list' && action === 'enter');
    return pressKey(state, { name: enter?.keys[0] ?? 'enter', text: '' });
  }
  const [, panel] = list.split('.');
  return [
    withView(state, {
      lists: { ...state.view.lists, [list]: withCursor(state, list, index, height) },
      panel: panel === 'members' || panel === 'routers' || panel === 'events' ? panel : state.view.panel,
    }),
    [],
  ];
}

function listAt(state: State, { row, column }: MousePress): Hit | null {
  const list = listOf(state);
  if (list === null) return null;
  if (list.startsWith('overview.')) return panelAt(state, row, column);
  const above = list === 'snapshots' ? headed + listRows(state, 'backups') + 1 : rowsAbove(state, list);
  return { list, offset: row - headerRows(state) - above - headed };
}

/** Finds the panel of the overview at a position. The panels follow below the reasons. */
function panelAt(state: State, row: number, column: number): Hit {
  const layout = overviewLayoutOf(state);

  const members = headerRows(state) + layout.attentionRows + headed;
  const below = members + layout.members + 2 + layout.spacing;
  if (row < below) return { list: 'overview.members', offset: row - members };
  if (layout.beside) {
    const list = column < state.size.columns / 2 ? 'overview.routers' : 'overview.events';
    return { list, offset: row - below - headed };
  }
  const events = below + (layout.routers > 0 ? headed + layout.routers : 1) + layout.spacing;
  return row < events
    ? { list: 'overview.routers', offset: row - below - headed }
    : { list: 'overview.events', offset: row - events - 1 };
}

function itemAt<Item>(items: readonly Item[], widthOf: (item: Item) => number, column: number): Item | undefined {
  let end = 0;
  return items.find((item) => {
    end += widthOf(item);
    return column < end;
  });
}
