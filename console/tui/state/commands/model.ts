/** Commands that change and export the model, and show its past changes. */

import { wallTime } from '../../../../messaging/util/steady-time.js';
import { formatPosition, type Position } from '../../../../messaging/wire/position.js';
import type { PastChange } from '../../../../messaging/wire/schemas/changes.js';
import type { Entity } from '../../../../messaging/wire/schemas/model.js';
import { isWrite } from '../../../presentation/event-row.js';
import { clockStamp } from '../../../presentation/format.js';
import { changeText } from '../../../presentation/past-changes.js';
import { undoOperands } from '../../../presentation/rejections.js';
import { beginCreate, beginDelete, beginUpdate } from '../actions/change.js';
import { barredBy } from '../actions/offers.js';
import { beginRolloutAction, isRolloutTab, rolloutHere } from '../actions/stages.js';
import { beginUndo } from '../actions/undo.js';
import { kindsOf } from '../data/model-data.js';
import { flash, flashed, goTo, open } from '../input/navigation.js';
import { selectedRow } from '../lists/rows.js';
import type { Step } from '../messages.js';
import { type ChangesOf, type HistoryRow, placeOf, type State, unreadChanges, withList } from '../state.js';
import { type Command, changing, plain } from './command.js';

/** The entity under the cursor, or the one whose screen is open. */
export function entityHere(state: State): Entity | null {
  const place = placeOf(state);
  if (place.screen === 'model') return selectedRow(state, 'model');
  const shown = state.entity.found?.entity;
  return place.screen === 'entity' && shown?.id === place.id && shown.kind === place.kind ? shown : null;
}

export function editHere(state: State): Step<State> {
  const entity = entityHere(state);
  return entity === null ? flashed(state, 'info', 'There is no entity here.') : beginUpdate(state, entity);
}

/**
 * Opens the changes of the entity under the cursor or on the screen. Without such an entity, it opens the changes of
 * the whole model.
 */
export function openChanges(state: State): Step<State> {
  return showChanges(state, entityHere(state));
}

function showChanges(state: State, of: ChangesOf): Step<State> {
  const place = placeOf(state);
  const isHere = place.screen === 'changes' && place.of?.id === of?.id;
  return isHere ? [state, []] : open(atNewestChange(state), { screen: 'changes', of });
}

function atNewestChange(state: State): State {
  return withList({ ...state, changes: unreadChanges }, 'changes', { id: null, index: 0, top: 0 });
}

/** The change under the cursor, or the one whose screen is open. */
function pastChangeHere(state: State): PastChange | null {
  const place = placeOf(state);
  if (place.screen === 'past-change') return place.change;
  return place.screen === 'changes' ? selectedRow(state, 'changes') : null;
}

/**
 * Opens the rollout of the change under the cursor or on the screen. Without such a change, it opens the Rollout tab.
 */
export function openRollout(state: State): Step<State> {
  const change = pastChangeHere(state);
  return change === null ? goTo(state, 'rollout') : open(state, { screen: 'rollout', of: change.position });
}

interface Undoable {
  readonly position: Position;
  readonly title: string;
  /** Whether to undo only the change of this entity, and not the rest of its command. */
  readonly only: boolean;
}

function historyRowHere(state: State): HistoryRow | null {
  const place = placeOf(state);
  if (place.screen === 'moment') return place.row;
  return place.screen === 'history' ? selectedRow(state, 'history') : null;
}

/** The change that the operator has chosen. "The newest change" is never undone, because it may be an undo by now. */
export function undoableHere(state: State): Undoable | null {
  const place = placeOf(state);
  const followed = place.screen === 'rollout' ? place.of : null;
  if (followed !== null) return { position: followed, title: `the change ${formatPosition(followed)}`, only: false };
  const row = historyRowHere(state);
  if (row !== null && isWrite(row)) {
    const { position } = row.event;
    return {
      position,
      title: `the ${'parts' in row ? 'command' : 'change'} ${formatPosition(position)}`,
      only: !('parts' in row),
    };
  }
  const change = pastChangeHere(state);
  // In the list of one entity's changes, undo only that entity, because the rest of the command may have been correct.
  return change && { position: change.position, title: changeText(change), only: state.changes.of !== null };
}

/** The screen alone decides what the key does, and the state of the cluster only whether that is possible. */
export function undoHere(state: State): Step<State> {
  if (isRolloutTab(state)) return beginRolloutAction(state, 'abort');
  const here = undoableHere(state);
  if (here === null) return flashed(state, 'info', 'There is no change here.');
  const isBurst = historyRowHere(state) !== null && !here.only;
  const note = 'If several commands made these writes, only the newest is undone.';
  return beginUndo(isBurst ? flash(state, 'info', note) : state, here.position, here.only);
}

/** Undo commands for the change on the screen, and for the changes that routers reject. */
function undoCommands(state: State): readonly Command[] {
  const rejected = state.rejections.entities.flatMap(({ undo, ...entity }) =>
    undo === undefined
      ? []
      : {
          position: undo.change,
          only: undo.only,
          title: `the rejected change of ${entity.kind} ${entity.name}`,
          operands: undoOperands(entity, undo),
        },
  );
  const here = [undoableHere(state) ?? []]
    .flat()
    .map((each) => ({ ...each, operands: [formatPosition(each.position)] }));
  const byId = new Map<string, Command>();
  for (const { position, title, only, operands } of [...here, ...rejected]) {
    const id = `undo ${operands.join(' ')}`;
    if (!byId.has(id))
      byId.set(
        id,
        changing(id, `Undo: ${title}`, 'back', barredBy(state, 'deploy'), (now) =>
          beginUndo(now, position, only, operands.length > 1 ? operands.join(' ') : undefined),
        ),
      );
  }
  return [...byId.values()];
}

/** Commands for the unfinished rollout on the screen. */
function rolloutCommands(state: State): readonly Command[] {
  const rollout = rolloutHere(state);
  if (rollout === null) return [];
  const command = (type: 'resume' | 'promote' | 'abort', verb: string): Command =>
    changing(`rollout ${type}`, `${verb} the rollout of ${rollout.title}`, 'stages', barredBy(state, 'deploy'), (now) =>
      beginRolloutAction(now, type),
    );
  const forward =
    rollout.state === 'running' ? [command('resume', 'Continue'), command('promote', 'Complete at once')] : [];
  return [...forward, command('abort', 'Abort and undo')];
}

function exportModel(state: State): Step<State> {
  const fileName = `quorate-${state.cluster}-model-${clockStamp(wallTime(state))}.json`;
  return flashed(state, 'info', `Reading the whole model, to write it to ${fileName} ...`, [
    { type: 'export', fileName },
  ]);
}

function withMarksExplained(state: State, name: string): State {
  return placeOf(state).screen === 'model' && state.view.lists.model.marks.length > 0
    ? flash(state, 'warn', `This deletes only ${name}, not the marked rows.`)
    : state;
}

export function modelCommands(state: State): readonly Command[] {
  const blocked = barredBy(state, 'deploy');
  const entity = entityHere(state);
  const here: Command[] = [];
  const past = [
    plain('changes', 'Changes of the model: who, what and when', 'history undo audit', (now) => showChanges(now, null)),
  ];
  if (entity !== null) {
    const name = `${entity.kind} ${entity.name}`;
    here.push(
      changing(`edit ${name}`, `Edit ${name}`, 'change', blocked, (now) => beginUpdate(now, entity)),
      changing(`delete ${name}`, `Delete ${name}`, 'remove', blocked, (now) =>
        beginDelete(withMarksExplained(now, name), entity),
      ),
    );
    const title = `Changes of ${name}: who, what and when`;
    past.push(plain(`changes ${name}`, title, 'history undo', (now) => showChanges(now, entity)));
  }
  const creates = kindsOf(state).map(({ kind }) =>
    changing(`create ${kind}`, `Create a new ${kind}`, 'add entity', blocked, (now) => beginCreate(now, kind)),
  );
  return [
    ...here,
    ...past,
    ...undoCommands(state),
    ...rolloutCommands(state),
    ...creates,
    plain('export', 'Export the whole model to a file', 'json save exchange', exportModel),
  ];
}
