import { isUncertainAfter } from '../../../../messaging/clients/api/may-be-done.js';
import { windowsOf } from '../../../../messaging/wire/kinds/window.js';
import { formatPosition, type Position } from '../../../../messaging/wire/position.js';
import type { CheckedUndo } from '../../../change/write/dialogs.js';
import { type Confirmation, confirmationFor } from '../../../presentation/confirmation.js';
import { countsText } from '../../../presentation/past-changes.js';
import type { Action } from '../../key-bindings.js';
import { clusterText } from '../data/contexts.js';
import { inDialog } from '../input/moves.js';
import { flash, flashed, unconfirmed } from '../input/navigation.js';
import { emptyInput } from '../input/text-input.js';
import { undoTimeoutMs } from '../limits.js';
import { readChanges } from '../lists/change-list.js';
import type { AnswerTo, Step } from '../messages.js';
import type { UndoOverlay, UndoPhase } from '../overlays.js';
import { placeOf, type State, withDialog, withView } from '../state.js';
import { barredBy } from './offers.js';
import { beginStages } from './stages.js';

export function undoConfirmation({ phase }: UndoOverlay, cluster: string): Confirmation {
  if (phase.step === 'planned' && phase.plan.exceedsPolicy) return confirmationFor('override', cluster);
  return confirmationFor('undo', cluster);
}

export function mayTypeUndo({ phase }: UndoOverlay): boolean {
  return phase.step === 'planned' && phase.plan.mayRun && phase.plan.steps.length > 0;
}

/** Whether the only obstacles to the undo are later changes of the same entities, which the operator may overwrite. */
export function mayOverwrite({ phase }: UndoOverlay): boolean {
  return (
    phase.step === 'planned' && !phase.plan.mayRun && phase.plan.obstacles.every(({ later }) => later !== undefined)
  );
}

export function beginUndo(state: State, change: Position | string, only: boolean, name?: string): Step<State> {
  const barred = barredBy(state, 'deploy');
  if (barred !== null) return flashed(state, 'warn', `Nothing can be changed: ${barred}`);
  return plan(
    state,
    { change: typeof change === 'string' ? change : formatPosition(change), only, overwrite: 0 },
    name,
  );
}

function plan(
  state: State,
  what: Pick<UndoOverlay, 'change' | 'only' | 'overwrite'>,
  name: string | undefined,
): Step<State> {
  const number = state.count + 1;
  const phase = { step: 'planning', since: state.now } as const;
  const overlay: UndoOverlay = {
    ...what,
    ...(name !== undefined && { name }),
    kind: 'undo',
    number,
    input: emptyInput,
    top: 0,
    phase,
  };
  return [
    withView({ ...state, count: number }, { overlay, prompt: null }),
    [{ type: 'request', timeoutMs: undoTimeoutMs, request: { verb: 'model.plan-undo', params: what, number } }],
  ];
}

function dialogFor(state: State, number: number): UndoOverlay | null {
  const { overlay } = state.view;
  return overlay?.kind === 'undo' && overlay.number === number ? overlay : null;
}

export function takeUndoPlan(state: State, answer: AnswerTo<'model.plan-undo'>): Step<State> {
  const dialog = dialogFor(state, answer.request.number);
  if (dialog === null || dialog.phase.step !== 'planning') return [state, []];
  const { outcome } = answer;
  const phase: UndoPhase = outcome.ok
    ? { step: 'planned', plan: outcome.value }
    : { step: 'refused', error: outcome.error, retry: null };
  const needsStages = phase.step === 'planned' && phase.plan.mayRun && hasStages(phase.plan);
  return needsStages ? beginStages(state, { ...dialog, phase }) : [withDialog(state, dialog, { phase }), []];
}

/** If stages cannot be planned for an undo that exceeds the policy, their dialog says why. */
const hasStages = (plan: CheckedUndo): boolean =>
  plan.hasStages === true || (plan.exceedsPolicy === true && (plan.writes ?? plan.writeCount) !== undefined);

export function takeUndone(state: State, answer: AnswerTo<'model.undo'>): Step<State> {
  const dialog = dialogFor(state, answer.request.number);
  if (dialog === null || dialog.phase.step !== 'undoing') return [state, []];
  const { outcome } = answer;
  if (!outcome.ok) {
    const { plan: known, requestId } = dialog.phase;
    const retry = isUncertainAfter(dialog.phase.isRetry, outcome.error) ? { plan: known, requestId } : null;
    return [withDialog(state, dialog, { phase: { step: 'refused', error: outcome.error, retry } }), []];
  }
  const { counts, position } = outcome.value;
  const closed = withView(state, { overlay: null });
  const place = placeOf(closed);
  const [read, effects] = place.screen === 'changes' ? readChanges(closed, place.of) : [closed, []];
  const sentence = `Undone in ${clusterText(state)}: ${countsText(counts)}.`;
  const mayWait = state.routerEntities.entities.some(windowsOf) ? ' A router with a window may wait for it.' : '';
  return [
    flash(read, 'ok', sentence, `The undo is ${formatPosition(position)}, and can be undone, too.${mayWait}`),
    effects,
  ];
}

export function inUndo(state: State, dialog: UndoOverlay, action: Action | null, text: string): Step<State> {
  const { phase } = dialog;
  if (action === 'back') return close(state, dialog);
  if (action === 'again' && phase.step !== 'undoing' && phase.step !== 'planning') return again(state, dialog);
  if (action === 'overwrite' && phase.step === 'planned' && mayOverwrite(dialog))
    return plan(state, { ...pick(dialog), overwrite: phase.plan.position.index }, dialog.name);
  if (action === 'enter') return confirm(state, dialog);
  return [inDialog(state, dialog, action, text, mayTypeUndo(dialog)), []];
}

const pick = ({ change, only, overwrite }: UndoOverlay) => ({ change, only, overwrite });

function again(state: State, dialog: UndoOverlay): Step<State> {
  const { phase } = dialog;
  if (phase.step === 'refused' && phase.retry !== null)
    return undo(state, dialog, phase.retry.plan, phase.retry.requestId);
  return plan(state, { ...pick(dialog), overwrite: 0 }, dialog.name);
}

function confirm(state: State, dialog: UndoOverlay): Step<State> {
  const { phase } = dialog;
  if (phase.step !== 'planned' || !mayTypeUndo(dialog)) return close(state, dialog);
  const hint = unconfirmed(
    state,
    barredBy(state, phase.plan.exceedsPolicy ? 'admin' : 'deploy'),
    dialog.input.text,
    undoConfirmation(dialog, state.cluster),
  );
  if (hint !== null) return hint;
  return undo(state, dialog, phase.plan, `${state.nonce}-${dialog.number}`);
}

function undo(state: State, dialog: UndoOverlay, known: CheckedUndo, requestId: string): Step<State> {
  const isRetry = dialog.phase.step === 'refused';
  const phase = { step: 'undoing', plan: known, since: state.now, requestId, isRetry } as const;
  const request = {
    verb: 'model.undo',
    params: pick(dialog),
    number: dialog.number,
    requestId,
    shown: known,
    ...(known.hasStages && ({ stages: 'none' } as const)),
    ...(known.exceedsPolicy && { overridePolicy: state.cluster }),
  } as const;
  return [withDialog(state, dialog, { phase }), [{ type: 'request', timeoutMs: undoTimeoutMs, request, isRetry }]];
}

function close(state: State, { phase }: UndoOverlay): Step<State> {
  const closed = withView(state, { overlay: null });
  return phase.step === 'undoing'
    ? flashed(
        closed,
        'warn',
        'The undo was sent, but there is no answer yet. The list of changes shows whether it was applied.',
      )
    : [closed, []];
}
