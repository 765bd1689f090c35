/** Commands that change, export and look back on the model. */
import { formatPosition } from '../../../messaging/position.js';
import type { PastChange } from '../../../messaging/schemas/changes.js';
import type { Entity } from '../../../messaging/schemas/model.js';
import { clockStamp } from '../../presentation/format.js';
import { changeText } from '../../presentation/past-changes.js';
import { beginCreate, beginDelete, beginUpdate } from '../actions/change.js';
import { barredBy } from '../actions/offers.js';
import { beginUndo } from '../actions/undo.js';
import { kindsOf } from '../data/model-data.js';
import { flash, flashed, open } from '../input/navigation.js';
import { selectedRow } from '../lists/rows.js';
import type { Step } from '../messages.js';
import { type ChangesOf, placeOf, type State } from '../state.js';
import { type Command, changing, plain } from './command.js';

/** The entity under the cursor, or the one whose screen is open. */
function entityHere(state: State): Entity | null {
  const place = placeOf(state);
  if (place.screen === 'model') return selectedRow(state, 'model');
  const shown = state.entity.found?.entity;
  return place.screen === 'entity' && shown?.id === place.id && shown.kind === place.kind ? shown : null;
}

export function editHere(state: State): Step<State> {
  const entity = entityHere(state);
  return entity === null ? flashed(state, 'info', 'There is no entity here.') : beginUpdate(state, entity);
}

/** Opens the changes of the entity under the cursor, or of the one whose screen is open; elsewhere those of the model. */
export function openChanges(state: State): Step<State> {
  return showChanges(state, entityHere(state));
}

function showChanges(state: State, of: ChangesOf): Step<State> {
  const place = placeOf(state);
  const isHere = place.screen === 'changes' && place.of?.id === of?.id;
  return isHere ? [state, []] : open(state, { screen: 'changes', of });
}

/** The change under the cursor, or the one whose screen is open. */
function pastChangeHere(state: State): PastChange | null {
  const place = placeOf(state);
  if (place.screen === 'past-change') return place.change;
  return place.screen === 'changes' ? selectedRow(state, 'changes') : null;
}

export function undoHere(state: State): Step<State> {
  const change = pastChangeHere(state);
  return change === null ? flashed(state, 'info', 'There is no change here.') : beginUndo(state, change);
}

function exportModel(state: State): Step<State> {
  const fileName = `quorate-${state.cluster}-model-${clockStamp(state.now)}.json`;
  return flashed(state, 'info', `Reading the whole model, to write it to ${fileName} ...`, [
    { type: 'export', fileName },
  ]);
}

function exchangeCommands(): readonly Command[] {
  return [
    plain('export', 'Export the whole model to a file', 'json save exchange', exportModel),
    plain('import', 'Show how to import a model from a file', 'exchange openziti load', (now) => [
      flash(
        now,
        'info',
        'Import a file from the command line:',
        'quorate import FILE --dry-run shows what would be imported. Without --dry-run, it asks and then imports.',
      ),
      [],
    ]),
  ];
}

export function modelCommands(state: State): readonly Command[] {
  const blocked = barredBy(state);
  const entity = entityHere(state);
  const here =
    entity === null
      ? []
      : [
          changing(
            `edit ${entity.kind} ${entity.name}`,
            `Edit ${entity.kind} ${entity.name}`,
            'change',
            blocked,
            (now) => beginUpdate(now, entity),
          ),
          changing(
            `delete ${entity.kind} ${entity.name}`,
            `Delete ${entity.kind} ${entity.name}`,
            'remove',
            blocked,
            (now) => beginDelete(now, entity),
          ),
        ];
  const change = pastChangeHere(state);
  const past = [
    plain('changes', 'Changes of the model: who, what and when', 'history undo audit', (now) => showChanges(now, null)),
    ...(entity === null
      ? []
      : [
          plain(
            `changes ${entity.kind} ${entity.name}`,
            `Changes of ${entity.kind} ${entity.name}: who, what and when`,
            'history undo',
            (now) => showChanges(now, entity),
          ),
        ]),
    ...(change === null
      ? []
      : [
          changing(`undo ${formatPosition(change.position)}`, `Undo: ${changeText(change)}`, 'back', blocked, (now) =>
            beginUndo(now, change),
          ),
        ]),
  ];
  const creates = kindsOf(state).map(({ kind }) =>
    changing(`create ${kind}`, `Create a new ${kind}`, 'add entity', blocked, (now) => beginCreate(now, kind)),
  );
  return [...here, ...past, ...creates, ...exchangeCommands()];
}
