/** Handles keys in overlays: help, palette, menus, and the dialogs of workflows and changes. */

import { type Action, keyFor } from '../../key-bindings.js';
import { advisedIn } from '../actions/advised.js';
import { changeAgain, confirmChange, editAgain, overwriteConflicts } from '../actions/change.js';
import { quickFixesMax } from '../actions/quick-fixes.js';
import { inRetry } from '../actions/retry.js';
import { formOf } from '../actions/stage-form.js';
import { beginRolloutAction, beginStages, confirmStages, inStageForm } from '../actions/stages.js';
import { inUndo } from '../actions/undo.js';
import { askAgain, confirm } from '../actions/workflow.js';
import { openMenu } from '../commands/command.js';
import { findCommand, runCommand } from '../commands/index.js';
import { openOperationActions } from '../commands/operations.js';
import { paletteCommands } from '../commands/palette.js';
import { inProcessDialog } from '../commands/processes.js';
import { snapshotCommands } from '../commands/snapshots.js';
import { inWaiting, runChosen, runTyped } from '../commands/typed.js';
import { prepareRestore } from '../data/snapshots.js';
import { bodyRows } from '../layout.js';
import type { Step } from '../messages.js';
import type { ChangeOverlay, Overlay, PreparingOverlay, StagesOverlay, WorkflowOverlay } from '../overlays.js';
import { type State, withDialog, withView } from '../state.js';
import { edited, inDialog, scrolled, stride } from './moves.js';
import { flash, flashed } from './navigation.js';
import { inputOf } from './text-input.js';

type Palette = Extract<Overlay, { kind: 'palette' }>;

/** Whether the confirmation can be typed: only after all checks have passed. Cancelling has no checks. */
export function mayConfirm({ phase }: WorkflowOverlay): boolean {
  return phase.step === 'asking' || (phase.step === 'planned' && phase.plan.mayRun);
}

export function inOverlay(state: State, overlay: Overlay, action: Action | null, text: string): Step<State> {
  switch (overlay.kind) {
    case 'help':
      return inHelp(state, overlay, action);
    case 'palette':
      return inPalette(state, overlay, action, text);
    case 'menu':
      return inMenu(state, overlay, action);
    case 'workflow':
      return inWorkflow(state, overlay, action, text);
    case 'process':
      return inProcessDialog(state, overlay, action, text);
    case 'waiting':
      return inWaiting(state, overlay, action);
    case 'preparing':
      return inPreparing(state, overlay, action);
    case 'change':
      return inChange(state, overlay, action, text);
    case 'stages':
      return inStages(state, overlay, action, text);
    case 'retry':
      return inRetry(state, overlay, action, text);
    case 'undo':
      return inUndo(state, overlay, action, text);
  }
}

function inHelp(state: State, overlay: Extract<Overlay, { kind: 'help' }>, action: Action | null): Step<State> {
  if (action === 'back') return [withView(state, { overlay: null }), []];
  const by = stride(action, bodyRows(state) - 2);
  return by === null ? [state, []] : [withDialog(state, overlay, { top: scrolled(state, overlay.top, by) }), []];
}

function inPalette(state: State, overlay: Palette, action: Action | null, text: string): Step<State> {
  const found = paletteCommands(state, overlay.input.text);
  const put = (change: Partial<typeof overlay>): Step<State> => [withDialog(state, overlay, change), []];
  const chosen = found[Math.min(overlay.index, found.length - 1)];
  switch (action) {
    case 'back':
      return [withView(state, { overlay: null }), []];
    case 'enter':
      // A row that the operator has picked is meant as it is shown.
      return chosen !== undefined && (overlay.index > 0 || overlay.input.text.trim() === '')
        ? runChosen(state, chosen)
        : runTyped(state, overlay.input.text);
    case 'down':
      return overlay.recall > 0
        ? recall(overlay, state, overlay.recall - 1)
        : put({ index: Math.min(overlay.index + 1, Math.max(0, found.length - 1)) });
    case 'up':
      return overlay.index > 0 ? put({ index: overlay.index - 1 }) : recall(overlay, state, overlay.recall + 1);
    case 'next': {
      const offered = chosen?.similar === undefined ? chosen : found[1];
      return offered === undefined ? [state, []] : put({ input: inputOf(offered.id), index: 0 });
    }
    default: {
      // Advice shows a command with its colon, and is pasted that way.
      const input = edited(overlay.input, action, overlay.input.text === '' ? text.replace(/^:/u, '') : text);
      return input === null ? [state, []] : put({ input, index: 0, recall: 0 });
    }
  }
}

/** Moving up from the first row recalls earlier commands, newest first. */
function recall(overlay: Palette, state: State, steps: number): Step<State> {
  const { history } = state.view;
  const at = Math.max(0, Math.min(steps, history.length));
  const text = at === 0 ? '' : (history[history.length - at] ?? '');
  return [withView(state, { overlay: { ...overlay, recall: at, input: inputOf(text), index: 0 } }), []];
}

function inMenu(state: State, overlay: Extract<Overlay, { kind: 'menu' }>, action: Action | null): Step<State> {
  const put = (index: number): Step<State> => [
    withView(state, { overlay: { ...overlay, index: Math.max(0, Math.min(index, overlay.items.length - 1)) } }),
    [],
  ];
  switch (action) {
    case 'back':
      return [withView(state, { overlay: null }), []];
    case 'down':
      return put(overlay.index + 1);
    case 'up':
      return put(overlay.index - 1);
    case 'enter':
      return choose(state, overlay.items[overlay.index]?.command);
    default:
      return choose(state, overlay.items.find(({ digit }) => action === `choose-${digit}`)?.command);
  }
}

function choose(state: State, id: string | undefined): Step<State> {
  if (id === undefined) return [state, []];
  const command = findCommand(state, id);
  return command === null
    ? [flash(withView(state, { overlay: null }), 'info', `${id}: no longer possible; the cluster has changed.`), []]
    : runCommand(state, command);
}

function inWorkflow(state: State, overlay: WorkflowOverlay, action: Action | null, text: string): Step<State> {
  if (action === 'back') return closeWorkflow(state, overlay);
  if (action === 'again') return workflowAgain(state, overlay);
  if (action === 'actions') return operationActions(state, overlay);
  if (action === 'enter') return confirm(state, overlay);
  if (action === 'mend') return followAdvice(state, overlay);
  if (action === 'entities') return [withDialog(state, overlay, { lists: overlay.lists !== true, top: 0 }), []];
  return [inDialog(state, overlay, action, text, mayConfirm(overlay)), []];
}

/** Opens the dialog of the advised command. Several commands, or one that has no dialog, are offered in a menu. */
function followAdvice(state: State, { phase }: WorkflowOverlay): Step<State> {
  const findings = phase.step === 'planned' ? phase.plan.findings : [];
  const failures = findings.filter(({ outcome }) => outcome === 'fail');
  const advice = (failures.length > 0 ? failures : findings).map(({ remedy }) => remedy).join(' ');
  const ids =
    phase.step === 'watching'
      ? [`resume ${phase.operation}`]
      : advisedIn(
          state,
          phase.step === 'refused' ? phase.error.remedy : advice,
          snapshotCommands(state).map(({ id }) => id),
        );
  const commands = ids.flatMap((id) => findCommand(state, id) ?? []);
  const [first, second] = commands;
  if (first === undefined) return [state, []];
  if (first.changes && second === undefined) return runCommand(state, first);
  return openMenu(
    state,
    'Fixes',
    commands.map(({ id }, at) => ({ command: id, digit: at < quickFixesMax ? at + 1 : null })),
  );
}

/** Checks the workflow again. For a restore, a new leader may first have to fetch the file. */
function workflowAgain(state: State, overlay: WorkflowOverlay): Step<State> {
  const { aim, phase } = overlay;
  const file = aim.type === 'start' ? aim.file : undefined;
  const isAnew = phase.step === 'planned' || (phase.step === 'refused' && phase.retry === null);
  return file !== undefined && isAnew ? prepareRestore(state, file) : askAgain(state, overlay);
}

/** Opens the menu for the operation that the dialog shows. */
function operationActions(state: State, { phase }: WorkflowOverlay): Step<State> {
  const operation = phase.step === 'watching' ? state.operations.byId.get(phase.operation)?.operation : undefined;
  return operation === undefined ? [state, []] : openOperationActions(state, operation);
}

function closeWorkflow(state: State, overlay: WorkflowOverlay): Step<State> {
  const closed = withView(state, { overlay: null });
  const { phase } = overlay;
  if (phase.step === 'starting')
    return flashed(closed, 'info', 'The operation was requested. It will appear under Operations.');
  if (phase.step !== 'watching') return [closed, []];
  const held = state.operations.byId.get(phase.operation);
  return held?.operation.finishedAt === null
    ? flashed(closed, 'info', `The operation continues. See Operations (${keyFor(state.keymap, 'screen-6')}).`)
    : [closed, []];
}

function inChange(state: State, dialog: ChangeOverlay, action: Action | null, text: string): Step<State> {
  // The editor controls the terminal, so ignore keys here.
  if (dialog.phase.step === 'editing') return [state, []];
  if (action === 'back') return closeChange(state, dialog);
  if (action === 'edit') return editAgain(state, dialog);
  if (action === 'overwrite') return overwriteConflicts(state, dialog);
  if (action === 'stages') return beginStages(state, dialog);
  if (action === 'again') return changeAgain(state, dialog);
  if (action === 'enter') return confirmChange(state, dialog);
  return [inDialog(state, dialog, action, text, dialog.phase.step === 'shown'), []];
}

function inStages(state: State, dialog: StagesOverlay, action: Action | null, text: string): Step<State> {
  const { aim, phase } = dialog;
  const show = (overlay: Overlay | null): Step<State> => [withView(state, { overlay }), []];
  if (dialog.form !== null) return inStageForm(state, dialog, dialog.form, action, text);
  if (action === 'next' && aim.type === 'start') return show({ ...dialog, form: formOf(aim.settings), top: 0 });
  if (action === 'again' && aim.type === 'start' && phase.step === 'refused' && phase.error.code === 'version-mismatch')
    return aim.edit.kind === 'undo'
      ? inUndo(state, aim.edit, action, text)
      : changeAgain(state, { ...aim.edit, phase: { ...phase, requestId: null } });
  if (action === 'enter' && phase.step === 'shown') return confirmStages(state, dialog);
  if (action === 'back') return show(aim.type === 'start' && phase.step !== 'sending' ? aim.edit : null);
  if (action === 'again' && phase.step !== 'sending')
    return aim.type === 'start' ? beginStages(state, aim.edit, aim.settings) : beginRolloutAction(state, aim.type);
  return [inDialog(state, dialog, action, text, phase.step === 'shown'), []];
}

/** Closing the dialog is harmless: at most, the leader keeps a copy of the file. */
function inPreparing(state: State, dialog: PreparingOverlay, action: Action | null): Step<State> {
  if (action === 'back') return [withView(state, { overlay: null }), []];
  return action === 'again' ? prepareRestore(state, dialog) : [state, []];
}

function closeChange(state: State, { phase }: ChangeOverlay): Step<State> {
  const closed = withView(state, { overlay: null });
  return phase.step === 'writing'
    ? flashed(
        closed,
        'warn',
        'The change was sent, but there is no answer yet. Check the entity before you change it again.',
      )
    : [closed, []];
}
