/** Commands that take, verify and restore snapshots. */

import { type MemberRow, membersOf } from '../../../../messaging/rules/health/judge/members.js';
import { formatPosition } from '../../../../messaging/wire/position.js';
import { formatBytes } from '../../../presentation/format.js';
import { restoreBarredBy, withheldBy } from '../actions/offers.js';
import { listingOf, prepareRestore, snapshotRows, verifySnapshot, withOutdatedSnapshots } from '../data/snapshots.js';
import { flash, flashed } from '../input/navigation.js';
import { snapshotTimeoutMs } from '../limits.js';
import type { AnswerTo, Step } from '../messages.js';
import { paletteHint, type State } from '../state.js';
import { type Command, changing, openMenu, plain } from './command.js';

export function snapshotCommands(state: State): readonly Command[] {
  return [...takeCommands(state), ...fileCommands(state)];
}

export function openSnapshotActions(state: State, id: string | undefined): Step<State> {
  const create = paletteHint(state, 'snapshot');
  if (id === undefined) return flashed(state, 'info', `No snapshot is selected. ${create} creates one.`);
  return openMenu(state, id, [
    { digit: 1, command: `verify ${id}` },
    { digit: 2, command: `restore ${id}` },
  ]);
}

function fileCommands(state: State): readonly Command[] {
  const blocked = restoreBarredBy(state);
  // A bare `restore` takes the first file. That must not be a safety backup, which would undo the last restore.
  const rows = snapshotRows(state).toSorted(
    (a, b) => Number(a.origin === 'automatic') - Number(b.origin === 'automatic'),
  );
  return rows.flatMap((row) => [
    plain(`verify ${row.id}`, `Verify ${row.name}`, 'read check snapshot backup', (now) => verifySnapshot(now, row)),
    changing(
      `restore ${row.id}`,
      `Restore ${row.name}`,
      'model snapshot backup',
      row.problem === null ? blocked : `the file is damaged; ${paletteHint(state, 'backups')} lists the others`,
      (now) => prepareRestore(now, { ...row, listing: listingOf(now, row) }),
    ),
  ]);
}

/**
 * The ids of the files with exactly this name, newest first. Undefined if there is none and the name is incomplete, so that it
 * may be searched for.
 */
export function snapshotsNamed(state: State, typed: string): readonly string[] | undefined {
  const named = (text: string) =>
    snapshotRows(state).flatMap(({ id, name }) => (id === text || name === text ? id : []));
  const found = [named(typed), named(`${typed}.snapshot`)].find(({ length }) => length > 0);
  const extension = /\.[a-z]+$/u.exec(typed.toLowerCase())?.[0];
  const isComplete = extension !== undefined && (extension === '.snapshot' || !'.snapshot'.startsWith(extension));
  return found ?? (isComplete ? [] : undefined);
}

/** Any controller that holds a model can write a snapshot. */
export function maySnapshot(row: MemberRow): boolean {
  const state = row.record?.status.state;
  return !row.silent && (state === 'member' || state === 'standalone');
}

function takeCommands(state: State): readonly Command[] {
  return membersOf(state)
    .filter(maySnapshot)
    .map(({ id }) => {
      const blocked = withheldBy(state);
      return {
        ...plain(`snapshot ${id}`, `Take a snapshot on ${id} now`, 'backup save', (now) => takeSnapshot(now, id)),
        blocked,
      };
    });
}

function takeSnapshot(state: State, node: string): Step<State> {
  const count = state.count + 1;
  const request = { verb: 'snapshot.create', node, params: {}, requestId: `${state.nonce}-${count}` } as const;
  return flashed({ ...withWriting(state, 1), count }, 'info', `${node} is writing a snapshot ...`, [
    { type: 'request', request, timeoutMs: snapshotTimeoutMs },
  ]);
}

function withWriting(state: State, more: number): State {
  return { ...state, snapshots: { ...state.snapshots, writing: Math.max(0, (state.snapshots.writing ?? 0) + more) } };
}

/** Shows the result as a flash message, because the operator may have moved to another screen. */
export function takeSnapshotAnswer(given: State, answer: AnswerTo<'snapshot.create'>): Step<State> {
  const state = withOutdatedSnapshots(withWriting(given, -1));
  if (!answer.outcome.ok) return [flash(state, 'bad', answer.outcome.error.message, answer.outcome.error.remedy), []];
  const { path, sizeBytes, position } = answer.outcome.value;
  const what = `${answer.request.node} wrote a snapshot: ${formatBytes(sizeBytes)} at ${formatPosition(position)}`;
  return [flash(state, 'ok', what, path), []];
}
