import test from 'ava';
import type { Position } from '../../../../../messaging/wire/position.js';
import type { Applied } from '../../../../../messaging/wire/schemas/rollout.js';
import type { ConfigState } from '../../../../../node/server/rollouts/config-history.js';
import { type History, verdictsOf } from '../../../../../node/server/rollouts/config-verdict.js';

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
  rollout: undefined,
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
  'is behind': [{ position: at(2) }, { state: 'not-received', change: { id: 'old' }, lacks: { id: 'new' } }],
  'has gone back': [
    { ...rejects(), runs: { 'web.v1': 'old' } },
    { state: 'gone-back', change: { id: 'old' }, lacks: { id: 'new' }, reason: 'bad line' },
  ],
  'has unverified data': [{ ...rejects({ unverified: true }), runs: { 'web.v1': 'new' } }, { state: 'unknown' }],
  'rejects, and is too old to say what it runs': [rejects(), { state: 'unknown' }],
  'has an edited file': [{ drift: { files: ['/a'] } }, { state: 'unknown', reason: 'a file was changed by hand' }],
  'has an edited file of another type': [{ drift: { files: ['/a'] }, driftTypes: ['dns.v1'] }, { state: 'current' }],
  'lacks the rule': [
    { configTypes: ['dns.v1'], ignoresOtherTypes: true },
    { state: 'unknown', reason: 'no rule or handler' },
  ],
  'is unhealthy': [{ health: ill }, { state: 'current', unhealthy: true }],
  'has another ill program': [
    { health: ill, programs: [{ types: ['web.v1'] }, { types: ['dns.v1'], health: ill }] },
    { state: 'current', unhealthy: undefined },
  ],
  'wrote the same files': [{ unchanged: ['web.v1'] }, { state: 'current', unchanged: true }],
};
for (const [title, [report, expected]] of Object.entries(verdicts))
  test(`the verdict on a router that ${title}`, (t) => {
    const applied = { position: at(3), rejected: [], rejectedCount: 0, ...report } as Applied;
    const router = { id: 'shop', online: true, applied, position: at(3), lastContactMs: 0 };
    t.like(verdictsOf(history, router)[0], expected);
  });
