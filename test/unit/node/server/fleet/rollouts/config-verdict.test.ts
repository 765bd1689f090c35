import test from 'ava';
import type { Position } from '../../../../../../messaging/wire/position.js';
import type { Applied } from '../../../../../../messaging/wire/schemas/rollout.js';
import type { ConfigState } from '../../../../../../node/server/fleet/rollouts/config-history.js';
import { type History, verdictsOf } from '../../../../../../node/server/fleet/rollouts/config-verdict.js';

const at = (index: number): Position => ({ timeline: { id: 't', epoch: 1 }, indexType: 'raft', index });
const stateAt = (row: number, hash: string): ConfigState => ({
  row,
  id: 'web',
  name: 'web',
  type: 'web.v1',
  stable: { hash, command: hash },
});
const states = [stateAt(1, 'old'), stateAt(3, 'new')];
const history: History = {
  rollouts: [],
  rowOf: ({ index }) => (index >= 3 ? Infinity : index),
  statesOf: () => states,
  assignmentsOf: () => [{ row: -Infinity, configs: ['web'] }],
  isShared: () => false,
  changeOf: (id) => (id === undefined ? undefined : { id, position: at(0), at: 0, by: 'ann' }),
};

const rejection = { kind: 'config', id: 'web', name: 'web', version: 2, reason: 'bad line', position: at(3) };
const rejects = (more: object = {}) => ({ rejected: [{ ...rejection, ...more }], rejectedCount: 1 });
const ill = { healthy: false, reason: 'down' };
const verdicts: Record<string, [object, object]> = {
  'has applied the model': [{}, { state: 'current', change: { id: 'new' }, lacks: undefined, unhealthy: undefined }],
  'is behind': [
    { position: at(2) },
    { state: 'not-received', cause: 'pending', change: { id: 'old' }, lacks: { id: 'new' } },
  ],
  'has gone back': [
    { ...rejects(), runs: { 'web.v1': 'old' } },
    { state: 'gone-back', cause: 'rejected', change: { id: 'old' }, lacks: { id: 'new' }, reason: 'bad line' },
  ],
  'has unverified data': [
    { ...rejects({ unverified: true }), runs: { 'web.v1': 'new' } },
    { state: 'unknown', cause: 'unverified' },
  ],
  'rejects, and is too old to say what it runs': [rejects(), { state: 'unknown', cause: 'unproven' }],
  'has an edited file': [{ drift: ['/a'] }, { state: 'unknown', cause: 'edited' }],
  'has an edited file, and names no types': [{ drift: ['/a'], configTypes: undefined }, { cause: 'edited' }],
  'has an edited file of another type': [{ drift: ['/a'], driftTypes: ['dns.v1'] }, { state: 'current' }],
  'lacks the rule': [
    { configTypes: ['dns.v1'], ignoresOtherTypes: true },
    { state: 'unknown', cause: 'no-rule' },
  ],
  'lacks the handler': [{ configTypes: ['dns.v1'] }, { state: 'current', cause: 'no-handler' }],
  'is unhealthy': [{ health: ill }, { state: 'current', unhealthy: true }],
  'has another ill program': [
    { health: ill, programs: [{ types: ['web.v1'] }, { types: ['dns.v1'], health: ill }] },
    { state: 'current', unhealthy: undefined },
  ],
  'wrote the same files': [{ unchanged: ['web.v1'] }, { state: 'current', unchanged: true }],
};
for (const [title, [report, expected]] of Object.entries(verdicts))
  test(`the verdict on a router that ${title}`, (t) => {
    const applied = { position: at(3), rejected: [], rejectedCount: 0, configTypes: ['web.v1'], ...report } as Applied;
    const router = { id: 'shop', online: true, applied, position: at(3), lastContactMs: 0 };
    t.like(verdictsOf(history, router)[0], expected);
  });

const reporting = (applied: object, more: object = {}) => ({
  id: 'shop',
  online: true,
  applied: { rejected: [], rejectedCount: 0, position: at(3), configTypes: ['web.v1'], ...applied } as Applied,
  position: at(3),
  lastContactMs: 0,
  ...more,
});

test('a router that rejects the removal of a config is not current', (t) => {
  const assignments = [...history.assignmentsOf('shop'), { row: 2, configs: [] }];
  const stateOf = (runs: string) =>
    verdictsOf({ ...history, assignmentsOf: () => assignments }, reporting({ ...rejects(), runs: { 'web.v1': runs } }));
  t.like(stateOf('old'), [{ type: 'web.v1', state: 'gone-back', change: { id: 'old' } }]);
  t.like(stateOf('unknown'), [{ state: 'unknown' }]);
  t.deepEqual(stateOf('none'), []);
});

test('after a change and its revert, a router is current only if it cannot be running that change', (t) => {
  const reverted = { ...history, statesOf: () => [stateAt(1, 'a'), stateAt(2, 'b'), stateAt(3, 'a')] };
  for (const [applied, received, online, state] of [
    [3, 3, true, 'current'],
    [1, 1, true, 'not-received'],
    [3, 3, false, 'current'],
    [1, 1, false, 'not-received'],
  ] as const)
    t.like(verdictsOf(reverted, reporting({ position: at(applied) }, { online, position: at(received) })), [{ state }]);
});
