/** Handles keys. The key table maps a key to an action; this file carries the action out on the current screen. */

import { byText } from '../../../presentation/format.js';
import { type Action, type KeyContext, keyFor, keysIn } from '../../key-bindings.js';
import { mayTypeRetry } from '../actions/retry.js';
import { mayTypeUndo } from '../actions/undo.js';
import { editHere, openChanges, openRollout, undoHere } from '../commands/model.js';
import { applyFilter, openQuickFixes, setFilter, togglePause } from '../commands/view.js';
import { windowsMinutes } from '../data/metrics.js';
import { chooseKind, kindsOf } from '../data/model-data.js';
import { listedRollouts, showRollout } from '../data/rollout.js';
import { bodyRows, isTooSmall, listRows } from '../layout.js';
import { copyTextOf } from '../lists/copy.js';
import { saveRows, toggleMark } from '../lists/marks.js';
import { cursorOf, marksOf, nextSort, selectedRow, withCursor } from '../lists/rows.js';
import type { KeyPress, Step } from '../messages.js';
import type { Overlay } from '../overlays.js';
import { type ListName, placeOf, type ScreenName, type State, type View, withList, withView } from '../state.js';
import { edited, scrolled, stride } from './moves.js';
import { back, backToLast, flash, flashed, goTo, listOf, mainScreens } from './navigation.js';
import { inOverlay, mayConfirm } from './overlay-input.js';
import { refresh } from './refresh.js';
import { openActions, openLog, openSelected } from './selected-row.js';
import { emptyInput, inputOf, insert, type TextInput } from './text-input.js';
import { moveToMatch, searchFor } from './text-search.js';
import { dropTypedAhead } from './typed-ahead.js';

/** The contexts of the screens that have keys of their own. */
const ownContexts: Readonly<Partial<Record<ScreenName, readonly KeyContext[]>>> = {
  overview: ['overview'],
  members: ['members'],
  hosts: ['members'],
  member: ['members'],
  routers: ['routers'],
  router: ['routers'],
  model: ['model'],
  entity: ['entity'],
  rollout: ['rollout', 'routers'],
  changes: ['changes'],
  'past-change': ['changes'],
  events: ['events'],
  history: ['history'],
  moment: ['history'],
  metrics: ['metrics'],
  operations: ['operations'],
  operation: ['operations'],
  backups: ['backups'],
  snapshot: ['backups'],
};

/** Contexts in which keys are looked up, the innermost first. */
export function contextsOf(state: State): readonly KeyContext[] {
  if (state.view.prompt !== null) return ['line'];
  const { overlay } = state.view;
  if (overlay !== null) return overlayContexts(overlay);
  const { screen } = placeOf(state);
  const panel = screen === 'overview' && state.view.panel !== 'events' ? [state.view.panel] : [];
  return [...(ownContexts[screen] ?? []), ...panel, listOf(state) === null ? 'text' : 'list', 'everywhere'];
}

/**
 * The key for this action on the current screen, for use in a hint. If the action has no key here, its key on another
 * screen is returned.
 */
export function keyHere(state: State, action: Action): string {
  return keysIn(state.keymap, contextsOf(state), [action]) || keyFor(state.keymap, action);
}

/** Whether a dialog has yet to ask its question. An operator may type the answer ahead, so letters and Enter do nothing. */
export function isWaiting(overlay: Overlay): boolean {
  if (overlay.kind === 'preparing') return overlay.error === null;
  return (
    overlay.kind === 'waiting' || ('phase' in overlay && overlay.phase.step === 'planning' && overlay.kind !== 'stages')
  );
}

function overlayContexts(overlay: Overlay): readonly KeyContext[] {
  if (isWaiting(overlay)) return ['confirm'];
  switch (overlay.kind) {
    case 'help':
      return ['help'];
    case 'palette':
      return ['palette', 'line'];
    case 'menu':
      return ['menu'];
    case 'workflow':
      return mayConfirm(overlay) ? ['confirm', 'line'] : ['progress'];
    case 'process':
      return ['confirm', 'line'];
    case 'waiting':
    case 'preparing':
      return ['progress'];
    case 'change':
      return overlay.phase.step === 'shown' ? ['change', 'line'] : ['progress'];
    case 'stages': {
      if (overlay.form !== null) return ['line', 'stages'];
      const own = overlay.aim.type === 'start' && overlay.phase.step !== 'sending' ? (['stages'] as const) : [];
      return overlay.phase.step === 'shown' ? ['confirm', 'line', ...own] : ['progress', ...own];
    }
    case 'retry':
      return mayTypeRetry(overlay) ? ['confirm', 'line'] : ['progress'];
    case 'undo':
      return mayTypeUndo(overlay) ? ['confirm', 'line'] : ['progress'];
  }
}

export function pressKey(given: State, key: KeyPress): Step<State> {
  if (isTooSmall(given.size))
    return [given, given.keymap.actionOf(key.name, ['everywhere']) === 'quit' ? [{ type: 'quit' }] : []];
  const dropped = dropTypedAhead(given, key.name, key.text);
  if (dropped !== undefined) return [dropped, []];
  const state = given.view.flash === null ? given : withView(given, { flash: null });
  const action = state.keymap.actionOf(key.name, contextsOf(state));
  if (state.view.prompt !== null) return inPrompt(state, state.view.prompt, action, key.text);
  const { overlay } = state.view;
  return overlay === null ? onScreen(state, action) : inOverlay(state, overlay, action, key.text);
}

/** Pasted text goes into text fields only, and never acts as keys. */
export function paste(state: State, text: string): Step<State> {
  const line = text.split(/[\r\n]/u)[0] ?? '';
  const { prompt, overlay } = state.view;
  if (prompt !== null) return typed(state, prompt, insert(prompt.input, line));
  if (overlay?.kind === 'palette')
    return [withView(state, { overlay: { ...overlay, input: insert(overlay.input, line), index: 0 } }), []];
  if (overlay?.kind === 'stages' && overlay.form !== null) return inOverlay(state, overlay, null, line);
  // The confirmation must be typed, because pasting a name from the plan would not prove that it was read.
  if (overlay !== null && ['workflow', 'process', 'change', 'stages', 'undo', 'retry'].includes(overlay.kind))
    return flashed(state, 'info', 'Type the confirmation: pasting does not confirm.');
  return [state, []];
}

function onScreen(state: State, action: Action | null): Step<State> {
  switch (action) {
    case null:
      return [state, []];
    case 'palette':
      return [withView(state, { overlay: { kind: 'palette', input: emptyInput, index: 0, recall: 0 } }), []];
    case 'help':
      return [withView(state, { overlay: { kind: 'help', top: 0 } }), []];
    case 'back':
      return backOrClear(state);
    case 'last-screen':
      return backToLast(state);
    case 'quit':
      return [state, [{ type: 'quit' }]];
    case 'copy': {
      const text = copyTextOf(state);
      return text === null
        ? flashed(state, 'info', 'There is nothing here to copy.')
        : [
            flash(
              state,
              'info',
              `Sent ${text.what} to the clipboard of your terminal.`,
              `If it did not arrive, the terminal does not allow OSC 52. ${keyHere(state, 'save')} writes rows to a file.`,
            ),
            [{ type: 'copy', text: text.text }],
          ];
    }
    case 'actions':
      return openActions(state);
    case 'log':
      return openLog(state);
    case 'mend':
      return openQuickFixes(state);
    case 'edit':
      return editHere(state);
    case 'changes':
      return openChanges(state);
    case 'undo':
      return undoHere(state);
    case 'rollout':
      return openRollout(state);
    case 'window':
      return [withView(state, { metricsWindow: (state.view.metricsWindow + 1) % windowsMinutes.length }), []];
    case 'refresh':
      return refresh(state);
    case 'pause':
      return togglePause(state);
    case 'next':
    case 'previous':
      return sideways(state, action === 'next' ? 1 : -1);
    default:
      break;
  }
  const main = mainScreens.find((each) => each.action === action);
  if (main !== undefined) return goTo(state, main.screen);
  const list = listOf(state);
  return list === null ? inText(state, action) : inList(state, list, action);
}

/** Esc first removes marks, then the filter, then leaves the screen. */
function backOrClear(state: State): Step<State> {
  const list = listOf(state);
  if (list === null) return state.view.search === null ? back(state) : [searchFor(state, ''), []];
  const view = state.view.lists[list];
  if (marksOf(state, list).length > 0) return [withList(state, list, { marks: [] }), []];
  if (view.filter === '') return back(state);
  return applyFilter(state, '');
}

function sideways(state: State, by: 1 | -1): Step<State> {
  const after = <Choice>(present: Choice, choices: readonly Choice[]) =>
    choices[(choices.indexOf(present) + by + choices.length) % choices.length];
  const { panel, metricsOf } = state.view;
  if (placeOf(state).screen === 'overview')
    return [withView(state, { panel: after(panel, ['members', 'routers', 'events']) ?? panel }), []];
  if (placeOf(state).screen === 'metrics') {
    // Null stands for the current leader.
    const choices = [null, ...[...state.nodes.keys()].sort(byText)];
    return [withView(state, { metricsOf: after(choices.includes(metricsOf) ? metricsOf : null, choices) ?? null }), []];
  }
  if (placeOf(state).screen === 'rollout') {
    const ids = listedRollouts(state).map(({ id }) => id);
    const { staged, chosen } = state.rollout;
    return ids.length === 0 ? [state, []] : showRollout(state, after(staged?.rollout?.id ?? chosen, ids));
  }
  const kinds = kindsOf(state).map((each) => each.kind);
  return chooseKind(state, after(state.model.kind, kinds) ?? state.model.kind);
}

function inList(state: State, list: ListName, action: Action): Step<State> {
  const height = listRows(state, list);
  const at = cursorOf(state, list);
  const view = state.view.lists[list];
  const put = (change: View['lists'][ListName]): Step<State> => [withList(state, list, change), []];
  const move = (index: number): Step<State> => put(withCursor(state, list, index, height));
  // Without a selection, the first step down selects the row under the cursor.
  const by = action === 'down' && selectedRow(state, list) === null ? 0 : stride(action, height);
  if (by !== null) return move(at + by);
  switch (action) {
    case 'enter':
      return openSelected(state, list);
    case 'mark':
      return toggleMark(state, list, height);
    case 'save':
      return saveRows(state, list);
    case 'filter':
      return [withView(state, { prompt: { list, input: inputOf(view.filter), before: view.filter } }), []];
    case 'sort':
      return put({ ...view, sort: nextSort(state, list), top: 0 });
    case 'reverse':
      return view.sort === null
        ? flashed(state, 'info', `Sort by a column first: ${keyHere(state, 'sort')}`)
        : put({ ...view, sort: { ...view.sort, descending: !view.sort.descending }, top: 0 });
    default:
      return [state, []];
  }
}

function inText(state: State, action: Action): Step<State> {
  if (action === 'filter') {
    const before = state.view.search?.text ?? '';
    return [withView(state, { prompt: { list: null, input: emptyInput, before } }), []];
  }
  if (action === 'next-match') return [moveToMatch(state, 1), []];
  if (action === 'previous-match') return [moveToMatch(state, -1), []];
  const by = stride(action, bodyRows(state) - 1);
  return by === null ? [state, []] : [withView(state, { scroll: scrolled(state, state.view.scroll, by) }), []];
}

type Prompt = NonNullable<View['prompt']>;

function inPrompt(state: State, prompt: Prompt, action: Action | null, text: string): Step<State> {
  if (action === 'enter' || action === 'back') {
    const closed = withView(state, { prompt: null });
    const wanted = action === 'enter' ? prompt.input.text : prompt.before;
    return prompt.list === null ? [searchFor(closed, wanted), []] : applyFilter(closed, wanted);
  }
  const input = edited(prompt.input, action, text);
  return input === null ? [state, []] : typed(state, prompt, input);
}

/** Applies the filter or the search while it is typed. */
function typed(state: State, prompt: Prompt, input: TextInput): Step<State> {
  const apply = prompt.list === null ? searchFor : setFilter;
  return [apply(withView(state, { prompt: { ...prompt, input } }), input.text), []];
}
