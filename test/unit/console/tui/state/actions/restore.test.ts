/** The dialog from choosing a snapshot to the checks of a restore, with each possible answer. */
import test from 'ava';
import { dialogOf } from '../../../../../../console/tui/state/actions/workflow.js';
import { preparingOf, snapshotRows } from '../../../../../../console/tui/state/data/snapshots.js';
import type { Message, Request } from '../../../../../../console/tui/state/messages.js';
import { reduceAll } from '../../../../../../console/tui/state/reduce.js';
import type { State } from '../../../../../../console/tui/state/state.js';
import { QuorateError } from '../../../../../../messaging/wire/errors.js';
import {
  answerOf,
  at,
  healthyState,
  keys,
  startAt,
  stateAfter,
  tick,
  typing,
} from '../../../../../ui/console/fixtures.js';

const file = { sha256: 'cd'.repeat(32), sizeBytes: 1_000 };
const restore = { workflow: 'restore', ...file, name: 'a' } as const;

function requests(state: State, ...messages: readonly Message[]): readonly Request[] {
  return reduceAll(state, messages)[1].flatMap((effect) => (effect.type === 'request' ? [effect.request] : []));
}

const view = (name: string, createdBy: string | null) => ({
  name,
  path: `/b/${name}`,
  sizeBytes: 1_000,
  position: at(5),
  createdAt: startAt,
  createdBy,
  origin: 'manual' as const,
  problem: null,
});

const listed = (node: string, ...snapshots: readonly ReturnType<typeof view>[]): Message =>
  answerOf('snapshot.list', { verb: 'snapshot.list', node, params: {} }, { snapshots });

function shown(): State {
  const opened = stateAfter(healthyState(), ...keys('9'), tick(startAt + 400));
  return stateAfter(
    opened,
    listed('n1', view('a', 'n1'), view('b', 'n2')),
    listed('n2', view('b', 'n2')),
    listed('n3'),
  );
}

const staged = (number: number, state: string): Message =>
  answerOf(
    'restore.stage',
    { verb: 'restore.stage', number, requestId: 'x', params: file },
    { node: 'n2', state, receivedBytes: 400 },
  );

function taking(): { readonly state: State; readonly number: number } {
  const state = stateAfter(shown(), ...keys('a', '2'));
  const number = preparingOf(state)?.number ?? 0;
  const request = { verb: 'restore.take' as const, node: 'n1', number, requestId: 'x', params: { name: 'a' } };
  return { state: stateAfter(state, answerOf('restore.take', request, { ...file, state: 'receiving' })), number };
}

test('snapshots are requested only while their screen is open, and each file is listed once', (t) => {
  t.deepEqual(
    requests(healthyState(), tick(startAt + 400)).filter(({ verb }) => verb === 'snapshot.list'),
    [],
  );
  const asked = requests(stateAfter(healthyState(), ...keys('9')), tick(startAt + 400));
  t.is(asked.filter(({ verb }) => verb === 'snapshot.list').length, 3);
  t.deepEqual(
    snapshotRows(shown()).map(({ id }) => id),
    ['n1/a', 'n2/b'],
  );
});

test('the list of snapshots is refreshed right after a snapshot is created', (t) => {
  const request = { verb: 'snapshot.create' as const, node: 'n1', params: {}, requestId: 'x' };
  const taken = answerOf('snapshot.create', request, { path: '/b/c', sizeBytes: 1_000, position: at(5) });
  const asked = (state: State) => requests(state, tick(state.now + 1)).filter(({ verb }) => verb === 'snapshot.list');
  t.is(asked(shown()).length, 0);
  t.is(asked(stateAfter(shown(), taken)).length, 3);
});

test('a restore stages the snapshot first, and only then runs the checks', (t) => {
  const { state, number } = taking();
  t.is(preparingOf(state)?.progress, 'the leader is fetching it');
  const verifying = stateAfter(state, staged(number, 'verifying'));
  t.is(preparingOf(verifying)?.progress, 'n2 is verifying it');
  const again = requests(verifying, tick(verifying.now + 600));
  t.true(
    again.some(({ verb }) => verb === 'restore.stage'),
    'it is asked again',
  );
  const [planning, effects] = reduceAll(verifying, [staged(number, 'ready')]);
  t.deepEqual(dialogOf(planning)?.parameters, restore);
  t.deepEqual(
    effects.flatMap((effect) => (effect.type === 'request' ? [effect.request.verb] : [])),
    ['operation.plan'],
  );
});

test('rerunning the checks stages the snapshot again, in case the leader has changed', (t) => {
  const { state, number } = taking();
  const planning = stateAfter(state, staged(number, 'ready'));
  const request = { verb: 'operation.plan' as const, number: dialogOf(planning)?.number ?? 0, params: { ...restore } };
  const error = new QuorateError('check-failed').toWire();
  const refused: Message = { type: 'answer', verb: 'operation.plan', request, outcome: { ok: false, error } };
  const [again] = requests(stateAfter(planning, refused), ...keys('r'));
  t.like(again, { verb: 'restore.take', node: 'n1', params: { name: 'a' } });
});

test('a staging error stops the polling and stays in the dialog, and r retries', (t) => {
  const { state, number } = taking();
  const error = new QuorateError('snapshot-invalid').toWire();
  const request = { verb: 'restore.stage' as const, number, requestId: 'x', params: file };
  const refused = stateAfter(state, { type: 'answer', verb: 'restore.stage', request, outcome: { ok: false, error } });
  t.is(preparingOf(refused)?.error?.code, 'snapshot-invalid');
  t.deepEqual(
    requests(refused, tick(refused.now + 5_000)).filter(({ verb }) => verb === 'restore.stage'),
    [],
  );
  t.is(requests(refused, ...keys('r'))[0]?.verb, 'restore.take');
  t.is(preparingOf(stateAfter(state, staged(number, 'failed')))?.error?.code, 'snapshot-invalid');
});

test('a late answer does not reopen a closed restore dialog', (t) => {
  const { state, number } = taking();
  const closed = stateAfter(state, ...keys('esc'));
  t.is(stateAfter(closed, staged(number, 'ready')).view.overlay, null);
});

test('a locked console restores nothing', (t) => {
  const locked = { ...shown(), locked: true };
  t.deepEqual(
    requests(locked, ...keys('a', '2')).filter(({ verb }) => verb === 'restore.take'),
    [],
  );
});

test('a path restores a file on this machine, and keeps its case and spaces', (t) => {
  for (const path of ['./My File', '../a', '/b/a', '~/a']) {
    const [, effects] = reduceAll(shown(), [...keys(':'), ...typing(`restore ${path}`), ...keys('enter')]);
    t.like(effects.at(-1), { type: 'upload', path });
  }
});

test('a list that is no longer renewed is forgotten, so that no stale snapshot is preselected', (t) => {
  const left = stateAfter(shown(), ...keys('1'), tick(startAt + 6_000));
  t.deepEqual(snapshotRows(left), []);
  const allSilent = stateAfter(shown(), ...[10, 20, 30].map((seconds) => tick(startAt + seconds * 1_000)));
  t.deepEqual(snapshotRows(allSilent), []);
});
