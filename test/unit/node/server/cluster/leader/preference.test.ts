import test from 'ava';
import { Probation, prioritiesOf } from '../../../../../../node/server/cluster/leader/preference.js';
import { nodeStatus } from '../../../../../core/workflows/world.js';

const preferred = { ...nodeStatus('b', 'member', null), priority: 10 };
const full = {
  ...preferred,
  alarms: [{ code: 'storage-full', severity: 'error' as const, message: 'its disk is full', remedy: '', since: 0 }],
};
const plain = nodeStatus('a', 'member', null);

test('each member has the priority that it states', (t) => {
  t.deepEqual(
    [...prioritiesOf([plain, preferred], false)],
    [
      ['a', 0],
      ['b', 10],
    ],
  );
});

test('a member with an error alarm loses its priority', (t) => {
  t.is(prioritiesOf([plain, full], false).get('b'), 0);
});

const slow = {
  ...preferred,
  alarms: [{ code: 'disk-slow', severity: 'warning' as const, message: 'its disk is slow', remedy: '', since: 0 }],
};

test('a member with a slow disk ranks last, and regains its priority later after each relapse', (t) => {
  const probation = new Probation();
  const priorityAt = (seconds: number, status: typeof slow | typeof preferred) =>
    prioritiesOf([status], false, probation.update([status], seconds * 1_000)).get('b');
  t.deepEqual([priorityAt(0, slow), priorityAt(29, preferred), priorityAt(31, preferred)], [-1, 0, 10]);
  t.deepEqual([priorityAt(40, slow), priorityAt(99, preferred), priorityAt(101, preferred)], [-1, 0, 10]);
});

test('priorities are ignored while an operation runs', (t) => {
  t.is(prioritiesOf([plain, preferred], true).size, 0);
});
