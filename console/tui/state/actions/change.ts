/**
 * Changes one entity from the console: the operator edits it, reviews the differences, and types a confirmation.
 * The change is written only if the entity has not been changed concurrently. After a rejection, the operator can
 * return to the edited text, so it is never lost.
 */

import { isUncertainAfter } from '../../../../messaging/clients/api/may-be-done.js';
import { patched } from '../../../../messaging/rules/model/patch.js';
import { toQuorateError, type WireError } from '../../../../messaging/wire/errors.js';
import type { Entity } from '../../../../messaging/wire/schemas/model.js';
import { mergeEdit } from '../../../change/input/apply/merge-edit.js';
import type { EntityWrite } from '../../../change/write/dialogs.js';
import { withEditableFiles } from '../../../contents/views.js';
import { type EntityDocument, entityYaml, parseEdited, patchOf } from '../../../model-files/entity-document.js';
import { isYamlBoolean } from '../../../model-files/unquoted.js';
import { type Confirmation, confirmationFor } from '../../../presentation/confirmation.js';
import { fieldChanges } from '../../../presentation/field-changes.js';
import { editedTextName, editFileName, withErrorNote, withoutErrorNote } from '../../../presentation/kept-edit.js';
import { keysIn } from '../../key-bindings.js';
import { clusterText } from '../data/contexts.js';
import { readEntity, readModel } from '../data/model-data.js';
import { flash, flashed, unconfirmed } from '../input/navigation.js';
import { emptyInput } from '../input/text-input.js';
import { changeTimeoutMs } from '../limits.js';
import type { AnswerTo, Effect, MessageOf, Request, Step } from '../messages.js';
import type { ChangeOverlay } from '../overlays.js';
import { pollRequest } from '../poll.js';
import { placeOf, type State, withDialog, withView } from '../state.js';
import { discardEdit } from './kept-edit.js';
import { barredBy } from './offers.js';
import { beginStages, hasDefaultStages, offersStages } from './stages.js';

export function changeOf(state: State): ChangeOverlay | null {
  return state.view.overlay?.kind === 'change' ? state.view.overlay : null;
}

/** The entity's present name, or its new one when it is created. */
export function nameOf({ base, document }: ChangeOverlay): string {
  return base?.name ?? document?.name ?? '';
}

export function confirmationOf(dialog: ChangeOverlay, cluster: string): Confirmation {
  if (dialog.exceedsPolicy) return confirmationFor('override', cluster);
  return confirmationFor(dialog.aim, nameOf(dialog));
}

export function beginUpdate(state: State, entity: Entity): Step<State> {
  return begin(state, { aim: 'update', entityKind: entity.kind, base: entity, text: entityYaml(entity) });
}

/** Goes straight to the checks of a change that needs no editor. */
export function beginChange(state: State, base: Entity, changed: Entity): Step<State> {
  const [opened] = begin(state, { aim: 'update', entityKind: base.kind, base, text: entityYaml(changed) });
  const dialog = changeOf(opened);
  return dialog === null ? [opened, []] : judge(opened, dialog);
}

/** Editor templates for the kinds that have required fields. */
const specOutlines: ReadonlyMap<string, string> = new Map([
  ['config', 'spec:\n  # The name of a config type.\n  type: \n  data: {}\n'],
  [
    'configType',
    'spec:\n  # A JSON Schema. It cannot be changed later.\n  schema:\n    type: object\n    properties: {}\n',
  ],
]);

export function beginCreate(state: State, kind: string): Step<State> {
  return begin(state, {
    aim: 'create',
    entityKind: kind,
    base: null,
    text: `kind: ${kind}\nname: \ntags: {}\n${specOutlines.get(kind) ?? 'spec: {}\n'}`,
  });
}

/** Deleting needs no editor, only the confirmation. */
export function beginDelete(state: State, entity: Entity): Step<State> {
  return begin(state, { aim: 'delete', entityKind: entity.kind, base: entity, text: '' });
}

function begin(state: State, what: Pick<ChangeOverlay, 'aim' | 'entityKind' | 'base' | 'text'>): Step<State> {
  const barred = barredBy(state, 'deploy');
  if (barred !== null) return flashed(state, 'warn', `Nothing can be changed: ${barred}`);
  const number = state.count + 1;
  const overlay: ChangeOverlay = {
    ...what,
    kind: 'change',
    number,
    document: null,
    input: emptyInput,
    top: 0,
    phase: { step: 'editing' },
  };
  const opened = withView({ ...state, count: number }, { overlay, prompt: null });
  return what.aim === 'delete' ? check(opened, overlay) : [opened, [editorFor(overlay)]];
}

function editorFor({ number, entityKind, base, text }: ChangeOverlay): Effect {
  return { type: 'edit', number, fileName: editFileName(entityKind, base?.id), text };
}

/** Opens the editor again with the last text. */
export function editAgain(state: State, dialog: ChangeOverlay): Step<State> {
  const { step } = dialog.phase;
  if (dialog.aim === 'delete' || !['invalid', 'shown', 'refused', 'conflict'].includes(step)) return [state, []];
  return [withDialog(state, dialog, { phase: { step: 'editing' }, input: emptyInput }), [editorFor(dialog)]];
}

export function takeEdited(state: State, { number, outcome, keptIn }: MessageOf<'edited'>): Step<State> {
  const dialog = changeOf(state);
  if (dialog === null || dialog.number !== number || dialog.phase.step !== 'editing') return [state, []];
  if (!outcome.ok) return invalid(state, { ...dialog, keptIn, isNewText: false }, outcome.error);
  const text = withoutErrorNote(outcome.value);
  if (text.trim() === '') return invalid(state, { ...dialog, keptIn, isNewText: false }, emptied);
  const isNewText = text !== dialog.text;
  return judge(state, { ...dialog, text, isNewText, keptIn, input: emptyInput, top: 0 });
}

/** Opens the editor again with the error, unless the operator has given up by leaving the text unchanged or empty. */
function invalid(state: State, dialog: ChangeOverlay, error: WireError): Step<State> {
  if (dialog.isNewText !== true) return [withDialog(state, dialog, { phase: { step: 'invalid', error } }), []];
  const editor = editorFor({ ...dialog, text: withErrorNote(dialog.text, error) });
  return [withDialog(state, dialog, { phase: { step: 'editing' } }), [editor]];
}

/** Parses the edited text, and has it validated. */
function judge(state: State, dialog: ChangeOverlay, settled?: EntityDocument): Step<State> {
  try {
    const document = settled ?? parseEdited(dialog.text, editedTextName);
    if (dialog.base !== null) patchOf(dialog.base, document);
    // Removing the quotes from "False" is a change, but only the check can detect it.
    const mayChange = settled === undefined && document.unquoted?.some(isYamlBoolean) === true;
    if (dialog.base !== null && !mayChange && fieldChanges(withEditableFiles(dialog.base), document).length === 0)
      return flashed(withView(state, { overlay: null }), 'info', 'Nothing was changed.', discardEdit(dialog.keptIn));
    if ((document.name ?? dialog.base?.name) === undefined) return invalid(state, dialog, nameless(dialog.entityKind));
    return check(state, { ...dialog, document });
  } catch (error) {
    return invalid(state, dialog, toQuorateError(error).toWire());
  }
}

function check(state: State, dialog: ChangeOverlay): Step<State> {
  const wanted = writeOf(dialog);
  if (wanted === null) return [state, []];
  const checking = withDialog(state, dialog, { input: emptyInput, phase: { step: 'checking', since: state.now } });
  return [
    checking,
    [{ type: 'check-write', number: dialog.number, write: wanted, document: dialog.document, name: dialog.base?.name }],
  ];
}

/** The confirmation is asked for only after the change was found valid. */
export function takeChecked(state: State, { number, outcome }: MessageOf<'write-checked'>): Step<State> {
  const dialog = changeOf(state);
  if (dialog === null || dialog.number !== number || dialog.phase.step !== 'checking') return [state, []];
  if (!outcome.ok) {
    const { error } = outcome;
    if (dialog.aim !== 'delete' && mistakeCodes.includes(error.code)) return invalid(state, dialog, error);
    return [withDialog(state, dialog, { phase: { step: 'refused', error, requestId: null } }), []];
  }
  if ('settled' in outcome.value) return judge(state, dialog, outcome.value.settled);
  const exceedsPolicy = outcome.value.forbidden !== undefined;
  const { needsStages } = outcome.value;
  const shown = { ...dialog, exceedsPolicy, needsStages, phase: { step: 'shown', reach: outcome.value } } as const;
  if (hasDefaultStages(state, outcome.value) && offersStages(shown) && shown.entityKind === 'config')
    return beginStages(state, shown);
  if (exceedsPolicy && state.access === 'deploy') {
    const phase = { step: 'refused', error: overrideRefusal(outcome.value.forbidden), requestId: null } as const;
    return [withDialog(state, dialog, { phase }), []];
  }
  return [withView(state, { overlay: shown }), []];
}

/** Errors that another attempt with the same text would only repeat. */
const mistakeCodes: readonly string[] = ['invalid-entity', 'already-exists', 'name-taken', 'reference-missing'];

function overrideRefusal(message = ''): WireError {
  return {
    code: 'policy-violation',
    message,
    remedy: 'Try again later, or ask an administrator to override the policy.',
  };
}

const emptied: WireError = { code: 'invalid-config', message: `${editedTextName} is empty`, remedy: '' };

function nameless(kind: string): WireError {
  return { code: 'invalid-config', message: `a new ${kind} needs a name`, remedy: 'Write it after `name:`.' };
}

/** Handles Enter: writes the change if the typed confirmation matches exactly, and otherwise shows what to type. */
export function confirmChange(state: State, dialog: ChangeOverlay): Step<State> {
  if (dialog.phase.step !== 'shown') return [state, []];
  const hint = unconfirmed(
    state,
    barredBy(state, dialog.exceedsPolicy ? 'admin' : 'deploy'),
    dialog.input.text,
    confirmationOf(dialog, state.cluster),
  );
  if (hint !== null) return hint;
  const count = state.count + 1;
  return write({ ...state, count }, dialog, `${state.nonce}-${count}`);
}

function write(state: State, dialog: ChangeOverlay, requestId: string): Step<State> {
  const wanted = writeOf(dialog);
  if (wanted === null) return [state, []];
  const override = dialog.exceedsPolicy && { overridePolicy: state.cluster };
  // The operator has seen the stages of the edit, and has returned to save it without them.
  const waiver = dialog.needsStages && ({ stages: 'none' } as const);
  const request: Request = { ...wanted, ...override, ...waiver, number: dialog.number, requestId };
  const isRetry = dialog.phase.step === 'refused';
  const writing = withDialog(state, dialog, {
    phase: { step: 'writing', since: state.now, requestId, isRetry },
    top: 0,
  });
  return [writing, [{ type: 'request', request, timeoutMs: changeTimeoutMs }]];
}

function writeOf({ aim, entityKind, base, document }: ChangeOverlay): EntityWrite | null {
  if (aim !== 'create') {
    if (base === null) return null;
    const params = { kind: entityKind, id: base.id, version: base.version };
    if (aim === 'delete') return { verb: 'model.delete', params };
    return document && { verb: 'model.update', params: { ...params, patch: patchOf(base, document) } };
  }
  if (document === null) return null;
  const { id, name = '', tags = {}, spec = {} } = document;
  const given = Object.entries(tags).flatMap(([key, value]) => (value === null ? [] : [[key, value] as const]));
  const draft = { kind: document.kind ?? entityKind, name, tags: Object.fromEntries(given), spec };
  return { verb: 'model.create', params: id === undefined ? draft : { ...draft, id } };
}

type Written = AnswerTo<'model.create' | 'model.update' | 'model.delete'>;

const doneWords = { create: 'created', update: 'changed', delete: 'deleted' } as const;

export function takeWritten(state: State, answer: Written): Step<State> {
  const dialog = changeOf(state);
  if (dialog === null || dialog.number !== answer.request.number || dialog.phase.step !== 'writing') return [state, []];
  if (!answer.outcome.ok) {
    const { error } = answer.outcome;
    const requestId = isUncertainAfter(dialog.phase.isRetry, error) ? dialog.phase.requestId : null;
    return [withDialog(state, dialog, { phase: { step: 'refused', error, requestId } }), []];
  }
  const { entity } = answer.outcome.value;
  const closed = withView(state, { overlay: null });
  const sentence = `${entity.kind} ${entity.name} ${doneWords[dialog.aim]} in ${clusterText(state)}, version ${entity.version}.`;
  const [read, effects] = readAgain(closed);
  const key = keysIn(state.keymap, ['everywhere'], ['rollout']);
  const hint =
    state.routers.views.length === 0 || key === '' ? '' : `Press ${key} to follow the change through the fleet.`;
  return [flash(read, 'ok', sentence, hint), [...effects, ...discardEdit(dialog.keptIn)]];
}

function readAgain(state: State): Step<State> {
  const place = placeOf(state);
  if (place.screen === 'entity') return readEntity(state, place.kind, place.id);
  return place.screen === 'model' ? readModel(state) : [state, []];
}

/**
 * Retries after a failure. A request that got no answer is sent again. After a rejection, an existing entity is read
 * again, because it may have been changed concurrently.
 */
export function changeAgain(state: State, dialog: ChangeOverlay): Step<State> {
  const { phase, base } = dialog;
  if (phase.step === 'invalid') return editAgain(state, dialog);
  if (phase.step !== 'refused') return [state, []];
  if (phase.requestId !== null) return write(state, dialog, phase.requestId);
  if (base === null) return check(state, dialog);
  const request: Request = { verb: 'model.get', params: { kind: base.kind, id: base.id } };
  return [withDialog(state, dialog, { phase: { step: 'reading' } }), [pollRequest(request)]];
}

/**
 * Applies the operator's changes, value by value, to the newest version of the entity, and asks for a new confirmation.
 * Concurrent changes to other values are kept.
 */
export function rebaseChange(state: State, answer: AnswerTo<'model.get'>): Step<State> {
  const dialog = changeOf(state);
  if (dialog === null || dialog.phase.step !== 'reading' || dialog.base === null) return [state, []];
  if (answer.request.params.id !== dialog.base.id || answer.request.params.stale) return [state, []];
  if (!answer.outcome.ok) {
    const phase = { step: 'refused', error: answer.outcome.error, requestId: null } as const;
    return [withDialog(state, dialog, { phase }), []];
  }
  const newest = answer.outcome.value.entity;
  if (dialog.document === null) return check(state, { ...dialog, base: newest });
  const yours = patched(dialog.base, patchOf(dialog.base, dialog.document));
  const { merged, conflicts } = mergeEdit(dialog.base, yours, newest);
  const rebased = { ...dialog, base: newest, text: entityYaml({ ...newest, ...merged }), input: emptyInput, top: 0 };
  if (conflicts.length === 0) return judge(state, rebased);
  return [withDialog(state, rebased, { phase: { step: 'conflict', conflicts } }), []];
}

/** Keeps the operator's values in all conflicts, and goes on to the confirmation. */
export function overwriteConflicts(state: State, dialog: ChangeOverlay): Step<State> {
  return dialog.phase.step === 'conflict' ? judge(state, { ...dialog, top: 0 }) : [state, []];
}
