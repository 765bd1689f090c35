/** The literal values are those that releases have stored. */
import test from 'ava';
import { undoneDetail, undoResultOf } from '../../../../messaging/rules/operations/undone-step.js';
import {
  applyIdPrefix,
  automaticIdSuffix,
  isAutomaticUndo,
  isDrivenByDeploy,
  isHostReservation,
  isReservation,
  isRevertId,
  movedAddressOf,
  movedEntryName,
  newApplyId,
  newRequestId,
  newReservationId,
  nthRequestId,
  parseApplyRequestId,
  pushedEntryName,
  rejectionRevertIdOf,
  revertIdOf,
  rolloutIdFor,
} from '../../../../messaging/wire/identifiers.js';

test('the id of an undo shows whether it was automatic', (t) => {
  const ids = ['r1', revertIdOf('r1'), revertIdOf('r1') + automaticIdSuffix, rejectionRevertIdOf('abc')];
  t.deepEqual(ids, ['r1', 'undo_r1', 'undo_r1-auto', 'undo_ba7816bf8f01cfea414140de5dae2223']);
  for (const each of [ids, ids.map((id) => nthRequestId(id, 2))]) {
    t.deepEqual(each.map(isRevertId), [false, true, true, true]);
    t.deepEqual(each.map(isAutomaticUndo), [false, false, true, true]);
  }
});

test('the id of a rollout matches only the request that started it', (t) => {
  const id = rolloutIdFor('request-1', newRequestId());
  t.is(rolloutIdFor('request-1', id), id);
  t.not(rolloutIdFor('request-2', id), id);
  t.is(rolloutIdFor('bc', 'a000000000000'), 'aba7816bf8f01');
});

test('the id of an apply carries the number of planned writes', (t) => {
  const prefix = applyIdPrefix('0123456789abcdef');
  t.regex(newApplyId(prefix, 255), /^01234567-89ab-8\w{3}-8\w{3}-\w{4}000000ff$/);
  for (const planned of [0, 1, 255, 2 ** 32 - 1]) {
    const id = newApplyId(prefix, planned);
    t.deepEqual(parseApplyRequestId(nthRequestId(id, 12)), { id, planned, number: 12 });
  }
});

test('the id of a reservation shows its holder', (t) => {
  t.regex(newReservationId('host'), /^deploy-host-/);
  t.regex(newReservationId('operator'), /^deploy-ssh-/);
  const ids = [newReservationId('host'), newReservationId('operator'), 'deploy-1', newRequestId()];
  t.deepEqual(ids.map(isHostReservation), [true, false, false, false]);
  t.deepEqual(ids.map(isReservation), [true, true, false, false]);
  t.deepEqual(
    ids.map((id) => isDrivenByDeploy({ id })),
    [true, true, true, false],
  );
});

test('names in the register of hosts carry a push or a move', (t) => {
  t.deepEqual([pushedEntryName('d'), movedEntryName('n1', 'a')], ['pushed:d', 'moved:n1:a']);
  for (const address of ['192.0.2.1', '2001:db8::1', 'host.example']) {
    t.is(movedAddressOf(movedEntryName('n1', address), 'n1'), address);
    t.is(movedAddressOf(movedEntryName('n10', address), 'n1'), undefined);
  }
});

test('the record of a step carries the result of its undo', (t) => {
  const detail = undoneDetail('a\nb');
  t.is(detail, 'undone: a\nb');
  t.is(undoResultOf({ state: 'skipped', detail }), 'a\nb');
  t.is(undoResultOf({ state: 'done', detail }), undefined);
  t.is(undoResultOf({ state: 'skipped', detail: 'cancelled' }), undefined);
});
