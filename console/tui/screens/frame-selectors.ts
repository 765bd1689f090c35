/** Selects the data for the header and the footer from the state. */

import { judgeHealth } from '../../../messaging/rules/health/judge/judge.js';
import { insecurityOf } from '../../../messaging/rules/health/word/insecurity.js';
import { mayOnlyRead } from '../../presentation/access.js';
import { operationTitle } from '../../presentation/workflow-names.js';
import { type Binding, keysIn } from '../key-bindings.js';
import { quickFixCommands } from '../state/actions/quick-fixes.js';
import { isRolloutTab, rolloutHere } from '../state/actions/stages.js';
import { undoableHere } from '../state/commands/model.js';
import { paletteCommands } from '../state/commands/palette.js';
import { routerName } from '../state/data/router-entities.js';
import { contextsOf, isWaiting, pressKey } from '../state/input/keys.js';
import { listOf, screenTitles } from '../state/input/navigation.js';
import { controllerHere } from '../state/input/selected-row.js';
import { flashLines, headerRows } from '../state/layout.js';
import { cursorOf, marksOf, selectedRow, shownRows } from '../state/lists/rows.js';
import { type ListName, type Place, placeOf, type State, withView } from '../state/state.js';
import { tabsOf } from '../state/tabs.js';
import type { FooterProps } from './components/footer.js';
import type { HeaderProps } from './components/header.js';

export function headerOf(state: State): HeaderProps {
  return {
    cluster: state.cluster,
    mark: state.origin.mark,
    crumbs: state.view.places.map((place) => crumbOf(state, place)),
    operator: state.operator,
    restriction: mayOnlyRead(state.access)
      ? 'read-only'
      : state.locked
        ? 'locked'
        : state.access === 'admin'
          ? null
          : state.access,
    health: judgeHealth(state),
    tabs: tabsOf(state),
    height: headerRows(state),
    insecurity: insecurityOf(state),
  };
}

export function footerOf(state: State): FooterProps {
  const { flash, prompt } = state.view;
  return {
    flash: flash === null ? null : { level: flash.level, ...flashLines(state) },
    filter:
      prompt === null
        ? null
        : {
            input: prompt.input,
            forms: filterForms(prompt.list),
            applyKey: keysIn(state.keymap, ['line'], ['enter']),
            cancelKey: keysIn(state.keymap, ['line'], ['back']),
          },
    bindings: prompt === null ? footerBindings(state) : [],
    cursor: cursorShown(state),
  };
}

function filterForms(list: ListName | null): string {
  if (list === null) return 'case is ignored';
  return ['model', 'routers'].includes(list) ? '!word, tag=value, #attribute' : '!word excludes';
}

function crumbOf(state: State, place: Place): string {
  switch (place.screen) {
    case 'member':
      return place.node;
    case 'log':
      return `Log of ${place.node}`;
    case 'router':
      return routerName(state, place.router);
    case 'entity':
      return `${place.kind} ${place.kind === 'router' ? routerName(state, place.id) : place.id}`;
    case 'operation':
      return operationCrumb(state, place.id);
    default:
      return screenTitles[place.screen];
  }
}

/** Titles an operation by its task instead of its id. */
function operationCrumb({ operations }: State, id: string): string {
  const operation = operations.byId.get(id)?.operation;
  return operation === undefined ? `Operation ${id}` : operationTitle(operation);
}

/** The keys that work on this screen, one for each action. */
function footerBindings(state: State): readonly Binding[] {
  const where = contextsOf(state);
  return state.keymap.bindings
    .filter((binding) => binding.footer !== undefined && where.includes(binding.context) && worksNow(state, binding))
    .sort((a, b) => where.indexOf(a.context) - where.indexOf(b.context))
    .filter((binding, index, all) => all.findIndex((each) => each.action === binding.action) === index);
}

function worksNow(state: State, { action, keys }: Binding): boolean {
  if (action === 'enter' && state.view.overlay !== null && isWaiting(state.view.overlay)) return false;
  // In a dialog, some keys work only in certain phases, so try them on the present state.
  if (state.view.overlay !== null)
    return !['again', 'edit', 'mend'].includes(action) || doesSomething(state, keys[0] ?? '');
  if (action === 'log') return controllerHere(state) !== undefined;
  if (action === 'undo' && isRolloutTab(state)) return rolloutHere(state) !== null;
  if (action === 'undo' && contextsOf(state).includes('history')) return undoableHere(state) !== null;
  if (action === 'mend') return quickFixCommands(state).length > 0;
  const list = listOf(state);
  if (list !== null && ['enter', 'mark', 'actions', 'edit'].includes(action))
    return shownRows(state, list).rows.length > 0;
  if (action !== 'back') return true;
  const narrowed = list !== null && (state.view.lists[list].filter !== '' || marksOf(state, list).length > 0);
  return narrowed || state.view.places.length > 1 || placeOf(state).screen !== 'overview';
}

function doesSomething(state: State, name: string): boolean {
  const quiet = withView(state, { flash: null });
  const [after, effects] = pressKey(quiet, { name, text: '' });
  return after !== quiet || effects.length > 0;
}

function cursorShown(state: State): FooterProps['cursor'] {
  const { overlay } = state.view;
  if (overlay?.kind === 'palette') {
    const count = paletteCommands(state, overlay.input.text).length;
    return { index: Math.min(overlay.index, count - 1), count };
  }
  const list = listOf(state);
  if (overlay !== null || list === null || placeOf(state).screen === 'overview') return null;
  if (selectedRow(state, list) === null) return null;
  return { index: cursorOf(state, list), count: shownRows(state, list).rows.length };
}
