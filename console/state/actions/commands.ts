/**
 * Every command of the console, with its title and whether it is available now. The palette and the menus are made from this
 * list. A command that changes the cluster only opens its dialog, which runs the checks first.
 */

import { type MemberRow, membersOf } from '../../../messaging/health/members.js';
import { formatPosition } from '../../../messaging/position.js';
import type { PastChange } from '../../../messaging/schemas/changes.js';
import type { Entity } from '../../../messaging/schemas/model.js';
import type { OperationView } from '../../../messaging/schemas/operations.js';
import { clockStamp, formatBytes } from '../../presentation/format.js';
import { changeText } from '../../presentation/past-changes.js';
import { operationTitle } from '../../presentation/workflow-names.js';
import { type ThemeName, themeNames } from '../../theme.js';
import { switchTo } from '../data/contexts.js';
import { chooseKind, kindsOf } from '../data/model-data.js';
import { prepareRestore, snapshotRows, verifySnapshot } from '../data/snapshots.js';
import { flash, flashed, goTo, listOf, numbered, open, screenTitles } from '../input/navigation.js';
import { snapshotTimeoutMs } from '../limits.js';
import { selectedRow, tableOf } from '../lists/rows.js';
import { operationsOf } from '../lists/tables.js';
import type { Answer, Step } from '../messages.js';
import { type ChangesOf, placeOf, type State, withView } from '../state.js';
import { beginCreate, beginDelete, beginUpdate } from './change.js';
import { barredBy, mayJoin, offersOf } from './offers.js';
import { mendCommands } from './quick-fixes.js';
import { beginUndo } from './undo.js';
import { beginCancel, beginResume, beginWorkflow, watchOperation } from './workflow.js';

export interface Command {
  /** The command in words that can be typed, e.g. `join n4`. */
  readonly id: string;
  readonly title: string;
  /** Additional words for the search. */
  readonly words: string;
  /** Whether the command leads to a change of the cluster. */
  readonly changes: boolean;
  /** The reason why the command is not available; null if it is. */
  readonly blocked: string | null;
  readonly run: (state: State) => Step<State>;
}

export function commandsOf(state: State): readonly Command[] {
  return [
    ...membershipCommands(state),
    ...operationCommands(state),
    ...placeCommands(state),
    ...modelCommands(state),
    ...consoleCommands(state),
  ];
}

export function findCommand(state: State, id: string): Command | null {
  return commandsOf(state).find((command) => command.id === id) ?? null;
}

export function runCommand(state: State, command: Command): Step<State> {
  const closed = withView(state, { overlay: null });
  if (command.blocked !== null)
    return flashed(closed, 'warn', `${command.title.replace(/ \.\.\.$/u, '')}: ${command.blocked}`);
  return command.run(closed);
}

/** Commands for one controller, including unavailable ones with the reason. */
export function actionsFor(state: State, row: MemberRow): readonly string[] {
  const offers = offersOf(state).filter((offer) => offer.node === row.id);
  const handOver = row.leads && row.membership === 'voter' ? ['transfer'] : [];
  const snapshot = maySnapshot(row) ? [`snapshot ${row.id}`] : [];
  const replace =
    row.membership !== 'none' && row.silent && !membersOf(state).some(mayJoin) ? [`replace ${row.id}`] : [];
  return [`member ${row.id}`, ...handOver, ...replace, ...offers.map((offer) => offer.id), ...snapshot];
}

/** The actions for a snapshot. */
function openSnapshot(state: State, id: string | undefined): Step<State> {
  if (id === undefined) return flashed(state, 'info', 'There is no snapshot here. :snapshot creates one.');
  const commands = [`verify ${id}`, `restore ${id}`];
  return [withView(state, { overlay: { kind: 'menu', title: id, commands, index: 0 } }), []];
}

function fileCommands(state: State): readonly Command[] {
  const blocked = barredBy(state);
  return snapshotRows(state).flatMap((row) => [
    plain(`verify ${row.id}`, `Verify ${row.name}`, 'read check snapshot backup', (now) => verifySnapshot(now, row)),
    changing(
      `restore ${row.id}`,
      `Restore ${row.name}`,
      'model snapshot backup',
      row.problem === null ? blocked : 'the file is damaged',
      (now) => prepareRestore(now, row),
    ),
  ]);
}

/** Any controller that holds a model can write a snapshot. */
function maySnapshot(row: MemberRow): boolean {
  const state = row.record?.status.state;
  return !row.silent && (state === 'member' || state === 'standalone');
}

function snapshotCommands(state: State): readonly Command[] {
  return membersOf(state)
    .filter(maySnapshot)
    .map(({ id }) => {
      const blocked = state.locked ? 'the console is locked; :unlock first' : null;
      return {
        ...plain(`snapshot ${id}`, `Take a snapshot on ${id} now`, 'backup save', (now) => takeSnapshot(now, id)),
        blocked,
      };
    });
}

function takeSnapshot(state: State, node: string): Step<State> {
  const count = state.count + 1;
  const request = { verb: 'snapshot.create', node, params: {}, requestId: `${state.nonce}-${count}` } as const;
  return flashed({ ...state, count }, 'info', `${node} writes a snapshot ...`, [
    { type: 'request', request, timeoutMs: snapshotTimeoutMs },
  ]);
}

/** Shows the result as a passing message, because the operator may have moved to another screen. */
export function takeSnapshotAnswer(state: State, answer: Extract<Answer, { verb: 'snapshot.create' }>): Step<State> {
  if (!answer.outcome.ok) return [flash(state, 'bad', answer.outcome.error.message, answer.outcome.error.remedy), []];
  const { path, sizeBytes, position } = answer.outcome.value;
  const what = `${answer.request.node} wrote a snapshot: ${formatBytes(sizeBytes)} at ${formatPosition(position)}`;
  return [flash({ ...state, snapshots: { ...state.snapshots, notBefore: state.now } }, 'ok', what, path), []];
}

function membershipCommands(state: State): readonly Command[] {
  const rows = membersOf(state);
  const details = rows.flatMap(({ id, silent, membership }) => [
    plain(
      `member ${id}`,
      silent && membership !== 'none' ? `Show ${id}, and how to start it` : `Show ${id}`,
      'controller show status',
      (now) => open(now, { screen: 'member', node: id }),
    ),
    plain(`actions ${id}`, `Actions for ${id}`, 'controller menu', (now) => actionsOf(now, id)),
  ]);
  const offers = offersOf(state).map(({ id, title, words, blocked, parameters }) =>
    changing(id, title, words, blocked, (now) => beginWorkflow(now, parameters)),
  );
  const openNew = (now: State) => open(now, { screen: 'new-controller' });
  const add = plain('add controller', 'Add a controller: show how', 'new join voter', openNew);
  const replacements = rows
    .filter(({ membership }) => membership !== 'none' && !rows.some(mayJoin))
    .map(({ id }) =>
      plain(`replace ${id}`, `Replace ${id} with a new controller: show how`, 'exchange dead damaged', openNew),
    );
  return [...details, ...offers, ...replacements, add, ...snapshotCommands(state), ...fileCommands(state)];
}

/** Words by which people look for a screen that has another title. */
const screenWords: Partial<Record<(typeof numbered)[number], string>> = { history: 'incidents past timeline happened' };

function placeCommands(state: State): readonly Command[] {
  return [
    plain('routers offline', 'Show routers that are not online', 'away lost silent', (now) => {
      const [there, effects] = goTo(now, 'routers');
      return [setFilter(there, '!online'), effects];
    }),
    ...numbered.map((screen, index) =>
      plain(screen, `Go to ${screenTitles[screen]}`, `screen ${(index + 1) % 10} ${screenWords[screen] ?? ''}`, (now) =>
        goTo(now, screen),
      ),
    ),
    plain('context', 'Show all clusters, and switch to one', 'contexts switch ctx', (now) =>
      open(now, { screen: 'contexts' }),
    ),
    ...state.contexts.rows.map(({ name, cluster }) =>
      plain(`context ${name}`, `Switch to ${name}, cluster ${cluster}`, 'contexts', (now) => switchTo(now, name)),
    ),
    ...kindsOf(state).map(({ kind }) =>
      plain(`model ${kind}`, `Browse the model: ${kind}`, 'entities kind', (now) => {
        const [there, effects] = goTo(now, 'model');
        const [chosen, more] = chooseKind(there, kind);
        return [chosen, [...effects.filter((effect) => effect.type !== 'request'), ...more]];
      }),
    ),
    ...operationsOf(state)
      .filter((operation) => operation.finishedAt === null)
      .map((operation) =>
        plain(`watch ${operation.id}`, `Watch: ${operationTitle(operation)}`, 'operation progress', (now) =>
          watchOperation(now, operation),
        ),
      ),
  ];
}

function consoleCommands(state: State): readonly Command[] {
  const list = listOf(state);
  const commands: Command[] = [
    state.locked
      ? plain('unlock', 'Unlock: allow changes of the cluster', 'write readonly', (now) =>
          flashed(
            { ...now, locked: false },
            'ok',
            'Unlocked: changes are possible, each after its checks and a typed name.',
          ),
        )
      : plain('lock', 'Lock: allow no change of the cluster', 'readonly read-only', (now) =>
          flashed({ ...now, locked: true }, 'ok', 'Locked: nothing can be changed from this console.'),
        ),
    ...themeNames
      .filter((name) => name !== state.theme)
      .map((name) =>
        plain(`theme ${name}`, `Theme: ${name}`, 'colours looks', (now) => [
          { ...now, theme: name satisfies ThemeName },
          [],
        ]),
      ),
    plain('help', 'Help for this screen', 'keys', (now) => [withView(now, { overlay: { kind: 'help', top: 0 } }), []]),
    plain(
      'pause',
      state.events.paused === null ? 'Pause the events' : 'Resume the events',
      'freeze resume',
      togglePause,
    ),
    plain('mend', 'Show fixes', 'repair fix alarms', openMends),
    plain('quit', 'Quit', 'exit q leave', (now) => [now, [{ type: 'quit' }]]),
  ];
  if (list !== null) {
    const { filter } = state.view.lists[list];
    if (filter !== '')
      commands.push(plain('clear filter', 'Clear the filter', 'all', (now) => [setFilter(now, ''), []]));
    for (const column of tableOf(list).columns) {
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
  return withView(state, { lists: { ...state.view.lists, [list]: { ...state.view.lists[list], filter, top: 0 } } });
}

function setSort(state: State, column: string): State {
  const list = listOf(state);
  if (list === null) return state;
  return withView(state, {
    lists: { ...state.view.lists, [list]: { ...state.view.lists[list], sort: { column, descending: false }, top: 0 } },
  });
}

/** Handles Enter on a row: opens its details. */
export function openSelected(state: State): Step<State> {
  const list = listOf(state);
  switch (list) {
    case null:
      return [state, []];
    case 'overview.members':
    case 'members':
    case 'backups': {
      const row = selectedRow(state, list);
      return row === null ? [state, []] : open(state, { screen: 'member', node: row.id });
    }
    case 'snapshots': {
      const row = selectedRow(state, list);
      return row === null ? [state, []] : open(state, { screen: 'snapshot', id: row.id });
    }
    case 'contexts': {
      const row = selectedRow(state, list);
      return row === null ? [state, []] : switchTo(state, row.name);
    }
    case 'overview.routers':
    case 'routers': {
      const row = selectedRow(state, list);
      return row === null ? [state, []] : open(state, { screen: 'router', router: row.id });
    }
    case 'overview.events':
    case 'events': {
      const row = selectedRow(state, list);
      return row === null ? [state, []] : open(state, { screen: 'event', key: row.key, row });
    }
    case 'history': {
      const row = selectedRow(state, list);
      return row === null ? [state, []] : open(state, { screen: 'moment', row });
    }
    case 'model': {
      const row = selectedRow(state, list);
      return row === null ? [state, []] : open(state, { screen: 'entity', kind: row.kind, id: row.id });
    }
    case 'changes': {
      const row = selectedRow(state, list);
      return row === null ? [state, []] : open(state, { screen: 'past-change', change: row });
    }
    case 'operations': {
      const row = selectedRow(state, list);
      return row === null ? [state, []] : open(state, { screen: 'operation', id: row.id });
    }
  }
}

/** Opens the menu of remedies, numbered as on the overview. */
export function openMends(state: State): Step<State> {
  const commands = mendCommands(state);
  if (commands.length === 0) return flashed(state, 'info', 'There is nothing to fix.');
  return [withView(state, { overlay: { kind: 'menu', title: 'Fixes', commands, index: 0 } }), []];
}

function actionsOf(state: State, id: string): Step<State> {
  const row = membersOf(state).find((each) => each.id === id);
  if (row === undefined) return flashed(state, 'info', `${id} is no longer known.`);
  return [withView(state, { overlay: { kind: 'menu', title: id, commands: actionsFor(state, row), index: 0 } }), []];
}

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

function modelCommands(state: State): readonly Command[] {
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

/** The operation under the cursor, or the one whose screen is open. */
function operationHere(state: State): OperationView | null {
  const place = placeOf(state);
  if (place.screen === 'operations') return selectedRow(state, 'operations');
  return place.screen === 'operation' ? (state.operations.byId.get(place.id)?.operation ?? null) : null;
}

/** Commands for an operation. The leader decides whether it can still be cancelled or resumed. */
function operationCommandIds({ id, state, cancellation }: OperationView): readonly string[] {
  if (state === 'running') return cancellation === undefined ? [`cancel ${id}`] : [];
  return state === 'failed' ? [`resume ${id}`] : [];
}

export function openOperationActions(state: State, operation: OperationView): Step<State> {
  const commands = operationCommandIds(operation);
  if (commands.length === 0)
    return flashed(
      state,
      'info',
      'Nothing to do: only a running operation can be cancelled, and only a failed one resumed.',
    );
  const title = operationTitle(operation);
  return [withView(state, { overlay: { kind: 'menu', title, commands, index: 0 } }), []];
}

function operationCommands(state: State): readonly Command[] {
  const blocked = barredBy(state);
  return operationsOf(state).flatMap((operation) => {
    const title = operationTitle(operation);
    return operationCommandIds(operation).map((id) =>
      operation.state === 'failed'
        ? changing(id, `Resume: ${title}`, 'retry again operation', blocked, (now) => beginResume(now, operation))
        : changing(id, `Cancel: ${title}`, 'stop abort operation', blocked, (now) => beginCancel(now, operation)),
    );
  });
}

/** Opens the menu for the controller or operation under the cursor, or for the one whose screen is open. */
export function openActions(state: State): Step<State> {
  const place = placeOf(state);
  const operation = operationHere(state);
  if (operation !== null) return openOperationActions(state, operation);
  if (place.screen === 'operations' || place.screen === 'operation') return [state, []];
  if (place.screen === 'snapshot') return openSnapshot(state, place.id);
  if (place.screen === 'backups') return openSnapshot(state, selectedRow(state, 'snapshots')?.id);
  const row =
    place.screen === 'member'
      ? (membersOf(state).find((each) => each.id === place.node) ?? null)
      : selectedRow(state, place.screen === 'overview' ? 'overview.members' : 'members');
  if (row === null) return [state, []];
  const commands = actionsFor(state, row).filter((id) => place.screen !== 'member' || id !== `member ${row.id}`);
  if (commands.length === 0) return flashed(state, 'info', `There are no actions for ${row.id}.`);
  return [withView(state, { overlay: { kind: 'menu', title: row.id, commands, index: 0 } }), []];
}

function plain(id: string, title: string, words: string, run: Command['run']): Command {
  return { id, title, words, changes: false, blocked: null, run };
}

function changing(id: string, title: string, words: string, blocked: string | null, run: Command['run']): Command {
  return { id, title: `${title} ...`, words, changes: true, blocked, run };
}
