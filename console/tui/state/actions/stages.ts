/** The dialog that starts the rollout of an edited config, or continues, completes or aborts the unfinished one. */

import { completionText, pauseText } from '../../../../messaging/rules/rollout/events.js';
import { promotionRefusal } from '../../../../messaging/rules/rollout/report-verdict.js';
import { builtInStages, defaultBakeMs, parseStages } from '../../../../messaging/rules/rollout/stage-sizes.js';
import type { QuorateError } from '../../../../messaging/wire/errors.js';
import { isMoving, isUnfinished, type StagedRollout } from '../../../../messaging/wire/schemas/stages.js';
import type { Reach } from '../../../change/write/dialogs.js';
import { withEditableFiles } from '../../../contents/views.js';
import { patchOf } from '../../../model-files/entity-document.js';
import { type Confirmation, confirmationFor } from '../../../presentation/confirmation.js';
import { fieldChanges } from '../../../presentation/field-changes.js';
import { servingStatus } from '../../../presentation/rejections.js';
import { causeText, indirectHarmWarnings, sparedText, undoneText } from '../../../presentation/stages.js';
import type { Action } from '../../key-bindings.js';
import { edited } from '../input/moves.js';
import { flash, flashed, goTo, unconfirmed } from '../input/navigation.js';
import { emptyInput } from '../input/text-input.js';
import { undoTimeoutMs } from '../limits.js';
import type { AnswerTo, Effect, MessageOf, Outcome, Step } from '../messages.js';
import type { ChangeOverlay, StageForm, StageSettings, StagesOverlay, UndoOverlay } from '../overlays.js';
import { completenessOf } from '../poll.js';
import { paletteHint, placeOf, type State, withDialog, withView } from '../state.js';
import { discardEdit, editFileOf } from './kept-edit.js';
import { barredBy } from './offers.js';
import { readForm } from './stage-form.js';

/** Whether the edit changes the data of a config, or the configs of a router. */
export function offersStages({ entityKind, base, document }: ChangeOverlay): boolean {
  const staged = { config: 'spec.data', router: 'spec.configs' }[entityKind];
  if (base === null || document === null) return false;
  return fieldChanges(base && withEditableFiles(base), document).some(({ field }) => field === staged);
}

/** Whether an edit of a config leads to its stages without a key. */
export function hasDefaultStages(state: State, { needsStages }: Reach): boolean {
  return servingStatus(state)?.rolloutPolicy != null || needsStages === true;
}

function defaultsOf(state: State): StageSettings {
  const policy = servingStatus(state)?.rolloutPolicy;
  const given = policy ? { sizes: parseStages(policy.stages), bakeMs: policy.bakeMs } : state.stageDefaults;
  const bake =
    given?.bakeMs === undefined ? { bakeMs: defaultBakeMs, awaitsProbation: true } : { bakeMs: given.bakeMs };
  return { sizes: given?.sizes ?? builtInStages, ...bake };
}

function writesOf(dialog: ChangeOverlay | UndoOverlay): Extract<Effect, { type: 'plan-stages' }>['edit'] | null {
  if (dialog.kind === 'undo') {
    const { change, only, overwrite, phase } = dialog;
    return phase.step === 'planned' ? { undo: { change, only, overwrite }, plan: phase.plan } : null;
  }
  const { base, document } = dialog;
  if (base === null || document === null || !offersStages(dialog)) return null;
  return {
    kind: base.kind,
    id: base.id,
    version: base.version,
    patch: patchOf(base, document),
    unquoted: document.unquoted,
  };
}

export function beginStages(
  state: State,
  edit: ChangeOverlay | UndoOverlay,
  settings = defaultsOf(state),
): Step<State> {
  const writes = writesOf(edit);
  if (writes === null)
    return flashed(state, 'info', "Only a change of a config's data or a router's configs has stages.");
  const [opened, number] = opening(
    state,
    { type: 'start', edit, settings, prepared: null },
    { step: 'planning', since: state.now },
  );
  return [opened, [{ type: 'plan-stages', number, edit: writes, ...settings }]];
}

/** Handles a key while the settings are being changed. Leaving the last field plans the stages again. */
export function inStageForm(
  state: State,
  dialog: StagesOverlay,
  form: StageForm,
  action: Action | null,
  text: string,
): Step<State> {
  const show = (next: StageForm | null): Step<State> => [withDialog(state, dialog, { form: next }), []];
  if (action === 'back' || dialog.aim.type !== 'start') return show(null);
  if (action === 'next' && form.focus === 'stages') return show({ ...form, focus: 'bake' });
  if (action === 'next' || action === 'enter') {
    const read = readForm(form);
    if ('problem' in read) return show(read);
    const { edit, settings } = dialog.aim;
    return beginStages(state, edit, read.bakeMs === settings.bakeMs ? { ...settings, ...read } : read);
  }
  const input = edited(form[form.focus], action, text);
  return input === null ? [state, []] : show({ ...form, [form.focus]: input, problem: null });
}

/** Whether the Rollout screen is open without a change that the operator has chosen. */
export function isRolloutTab(state: State): boolean {
  const place = placeOf(state);
  return place.screen === 'rollout' && place.of === null;
}

/** The unfinished rollout that the Rollout screen shows. */
export function rolloutHere(state: State): StagedRollout | null {
  const rollout = placeOf(state).screen === 'rollout' ? state.rollout.staged?.rollout : null;
  return rollout != null && isUnfinished(rollout) ? rollout : null;
}

export function beginRolloutAction(state: State, type: 'resume' | 'promote' | 'abort'): Step<State> {
  const rollout = rolloutHere(state);
  const barred = barredBy(state, 'deploy');
  if (rollout === null && completenessOf(state.rollout).state !== 'complete')
    return flashed(state, 'warn', 'The rollout has not been read yet, so nothing was changed.');
  if (rollout === null) {
    const remedy = `To undo a change, select it in ${paletteHint(state, 'changes')}.`;
    return [flash(state, 'info', 'There is no unfinished rollout, so nothing was changed.', remedy), []];
  }
  if (barred !== null) return flashed(state, 'warn', `Nothing can be changed: ${barred}`);
  const refusal = type === 'promote' ? shownRefusal(state) : null;
  if (refusal !== null) return [flash(state, 'warn', refusal.message, refusal.remedy), []];
  const { progress } = state.rollout.staged ?? {};
  const warnings = [...(type === 'promote' ? indirectHarmWarnings(progress) : [])];
  return [opening(state, { type, rollout, warnings }, { step: 'shown' })[0], []];
}

/** Checks a promotion against the reports on the screen, so that the operator is not asked to confirm one that will be refused. */
function shownRefusal({ rollout: { staged } }: State): QuorateError | null {
  return staged == null ? null : promotionRefusal(staged);
}

function opening(state: State, aim: StagesOverlay['aim'], phase: StagesOverlay['phase']): readonly [State, number] {
  const number = state.count + 1;
  const overlay: StagesOverlay = { kind: 'stages', number, aim, phase, form: null, input: emptyInput, top: 0 };
  return [withView({ ...state, count: number }, { overlay, prompt: null }), number];
}

export function stagesConfirmation({ aim }: StagesOverlay, cluster: string): Confirmation {
  if (aim.type !== 'start') return confirmationFor(aim.type, cluster);
  const [action, name] = aim.edit.kind === 'undo' ? ['undo', cluster] : ['update', aim.edit.base?.name ?? ''];
  return confirmationFor(action, name);
}

function dialogFor({ view: { overlay } }: State, number: number): StagesOverlay | null {
  return overlay?.kind === 'stages' && overlay.number === number ? overlay : null;
}

export function confirmStages(state: State, dialog: StagesOverlay): Step<State> {
  const { aim, number } = dialog;
  const hint = unconfirmed(
    state,
    barredBy(state, 'deploy'),
    dialog.input.text,
    stagesConfirmation(dialog, state.cluster),
  );
  if (hint !== null) return hint;
  const sending = withDialog(state, dialog, { phase: { step: 'sending', since: state.now } });
  if (aim.type === 'start')
    return aim.prepared === null ? [state, []] : [sending, [{ type: 'start-rollout', number, prepared: aim.prepared }]];
  if (aim.type === 'resume')
    return [withView(state, { overlay: null }), [{ type: 'drive-rollout', rollout: aim.rollout }]];
  const refusal = aim.type === 'promote' ? shownRefusal(state) : null;
  if (refusal !== null) return [refused(state, dialog, { ok: false, error: refusal.toWire() }), []];
  const { id } = aim.rollout;
  const params =
    aim.type === 'abort' ? ({ id, as: 'undone' } as const) : ({ id, as: 'completed', unlessFailing: true } as const);
  const request = { verb: 'rollout.end', params, number, requestId: `${state.nonce}-${number}` } as const;
  return [sending, [{ type: 'request', request, timeoutMs: undoTimeoutMs }]];
}

export function showStagePlan(state: State, { number, outcome }: MessageOf<'stages-planned'>): State {
  const dialog = dialogFor(state, number);
  if (dialog?.aim.type !== 'start') return state;
  if (!outcome.ok) return withDialog(state, dialog, { phase: { step: 'refused', error: outcome.error } });
  return withDialog(state, dialog, { aim: { ...dialog.aim, prepared: outcome.value }, phase: { step: 'shown' } });
}

/** The rollout is driven even if the operator has closed the dialog in the meantime. */
export function takeRolloutStarted(state: State, { number, outcome }: MessageOf<'rollout-started'>): Step<State> {
  const dialog = dialogFor(state, number);
  if (!outcome.ok) return [refused(state, dialog, outcome), []];
  const [shown, effects] = dialog === null ? [state, []] : goTo(state, 'rollout');
  const keptIn = dialog && editFileOf(state);
  const chosen = dialog === null ? shown : { ...shown, rollout: { ...shown.rollout, chosen: outcome.value.id } };
  return [chosen, [...effects, { type: 'drive-rollout', rollout: outcome.value, ...(keptIn && { keptIn }) }]];
}

/** An edit counts as stored only when its rollout is complete. */
export function takeRolloutDriven(state: State, { outcome, keptIn }: MessageOf<'rollout-driven'>): Step<State> {
  if (outcome.ok && outcome.value.state === 'completed')
    return [takeRolloutOutcome(state, outcome), discardEdit(keptIn)];
  return [takeRolloutOutcome(state, outcome, keptIn), []];
}

export function takeRolloutEnded(state: State, { request, outcome }: AnswerTo<'rollout.end'>): State {
  const dialog = dialogFor(state, request.number);
  if (!outcome.ok) return refused(state, dialog, outcome);
  return takeRolloutOutcome(dialog === null ? state : withView(state, { overlay: null }), outcome);
}

function takeRolloutOutcome(state: State, outcome: Outcome<StagedRollout>, keptIn?: string): State {
  if (!outcome.ok) return refused(state, null, outcome);
  const rollout = outcome.value;
  const what = `The rollout of ${rollout.title}`;
  if (rollout.verdict?.outcome === 'failed') return flash(state, 'warn', `${what} ${completionText(rollout)}.`);
  if (rollout.state === 'completed') return flash(state, 'info', `${what} is complete.`);
  if (rollout.state === 'running')
    return flash(
      state,
      'info',
      isMoving(rollout)
        ? `${what} continues on the leader when ${rollout.waiting?.[0]?.offline ? 'a router comes online' : 'the next window opens'}.`
        : `${what} is ${pauseText(rollout)}.`,
    );
  // The Rollout screen shows the cause too.
  const hint = keptIn === undefined ? causeText(rollout) : `Your edit is kept in ${keptIn}. ${causeText(rollout)}`;
  return flash(state, 'warn', `${what} was ${undoneText(rollout)}; ${sparedText(rollout)}.`, hint);
}

function refused(state: State, dialog: StagesOverlay | null, { error }: Extract<Outcome<never>, { ok: false }>): State {
  return dialog === null
    ? flash(state, 'bad', error.message, error.remedy)
    : withDialog(state, dialog, { phase: { step: 'refused', error } });
}
