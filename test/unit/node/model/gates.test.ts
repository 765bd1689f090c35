/**
 * Tests that a feature gate is raised once, when every member supports it, and that a controller stops if it does not
 * support a raised gate.
 */

import test from 'ava';
import { featureGateNames } from '../../../../messaging/wire/feature-gates.js';
import type { VersionRange } from '../../../../messaging/wire/protocol.js';
import type { Operation } from '../../../../messaging/wire/schemas/operations.js';
import type { Member } from '../../../../messaging/wire/schemas/status.js';
import { applyBatch, type Command, GateCache, modelHash, UnappliableEntry } from '../../../../node/model/index.js';
import { gatesToRaise } from '../../../../node/server/cluster/leader/gate-keeper.js';
import { begun, Model, normal } from '../../../core/model/support.js';
import { MemoryModelStore } from '../../../support/memory-model-store.js';

const old = { min: 1, max: 1 };
const newer = { min: 1, max: 2 };
const raise: Command = { type: 'gate.raise', gate: 'model-import', version: 2, at: 5 };

const member = (id: string, protocol: VersionRange): Member => ({
  id,
  name: id,
  version: '0.1.0',
  protocol,
  addresses: [],
  addedAt: 7,
});
const described = (id: string, protocol: VersionRange): Command => ({
  type: 'member.describe',
  member: member(id, protocol),
});

const operation = (state: Operation['state']): Operation => {
  const impact = { voters: 2, healthyVoters: 2, quorum: 2, failuresSurvived: 0 };
  return {
    id: 'operation-1',
    parameters: { workflow: 'join', node: 'x', role: 'voter' },
    requestedBy: 'olga',
    state,
    startedAt: 0,
    updatedAt: 0,
    finishedAt: null,
    runner: 'a',
    findings: [],
    before: impact,
    after: impact,
    steps: [],
    verifications: [],
    error: null,
  };
};

test('a gate counts as raised until a restore begins a timeline without it', (t) => {
  const model = new Model(undefined, ['a']);
  const gates = new GateCache(model.store);
  model.apply(described('a', newer));
  t.false(gates.isRaised('model-import'));
  model.apply(raise);
  t.true(gates.isRaised('model-import'));
  t.false(gates.isRaised('json-commands'));
  model.store.transaction(() => model.store.deleteRecord('gate', 'model-import'));
  model.apply({ type: 'timeline.begin', timeline: { id: 'restored', epoch: 9 } });
  t.false(gates.isRaised('model-import'));
});

test("a gate is raised only when every member's record supports it, and only once", (t) => {
  const model = new Model(undefined, ['a', 'b']);
  t.is(refusal(model.apply(raise)), 'gate-closed', 'nothing is known of the members');
  model.apply(described('a', newer), described('b', old));
  const outcome = model.apply(raise);
  t.is(refusal(outcome), 'gate-closed');
  t.regex(outcome.type === 'refused' ? outcome.message : '', /^b does not support/);
  t.deepEqual(model.store.records('gate'), []);
  model.apply(described('b', newer));
  t.like(model.apply(raise), { type: 'gate', gate: 'model-import', raised: true });
  const record = model.store.record('gate', 'model-import');
  t.deepEqual(record, { version: 2, index: model.index, at: 5 });
  t.like(model.apply({ ...raise, at: 99 }), { type: 'gate', raised: false });
  t.deepEqual(model.store.record('gate', 'model-import'), record);
});

test('no gate is raised during an operation, because a joining controller might not support it', (t) => {
  const model = new Model(undefined, ['a']);
  model.apply(described('a', newer), { type: 'operation.put', revision: 0, operation: operation('running') });
  t.is(refusal(model.apply(raise)), 'operation-running');
  model.apply({ type: 'operation.put', revision: 1, operation: operation('done') });
  t.is(model.apply(raise).type, 'gate');
});

test('the model hash differs between models that differ only in a raised gate', (t) => {
  const [closed, raised] = [new Model(), new Model()];
  closed.apply(described('a', newer), { type: 'noop' });
  raised.apply(described('a', newer), raise);
  t.not(modelHash(raised.store), modelHash(closed.store));
  raised.store.transaction(() => raised.store.deleteRecord('gate', 'model-import'));
  t.is(modelHash(raised.store), modelHash(closed.store), 'the gate was the only difference');
});

test('a controller stops before an entry that raises a gate which it does not support', (t) => {
  const commands: Command[] = [
    raise,
    { type: 'gate.raise', gate: 'time-travel', version: 2, at: 5 },
    { type: 'gate.raise', gate: 'time-travel', version: 99, at: 5 },
  ];
  for (const [command, protocol] of [
    [commands[0], old],
    [commands[1], newer],
    [commands[2], newer],
  ] as const) {
    const store = begun(new MemoryModelStore());
    applyBatch(store, [normal(2, described('a', { min: 1, max: 99 }))]);
    const before = modelHash(store);
    const batch = [normal(3, { type: 'noop' }), normal(4, command ?? raise)];
    const error = t.throws(() => applyBatch(store, batch, protocol), { instanceOf: UnappliableEntry });
    t.is(error?.code, 'newer-command');
    t.regex(error?.message ?? '', command === commands[1] ? /a build without that feature/ : /versions up to/);
    t.is(modelHash(store), before, 'nothing of the batch was written');
  }
});

test('the leader proposes a gate only if both the record and the status of every member support it', (t) => {
  const both = (range: VersionRange | null) => ({ described: range, said: range });
  const facts = (...ranges: { described: VersionRange | null; said: VersionRange | null }[]) => ({
    raised: [],
    members: ranges.map((range, at) => ({ id: `n${at}`, ...range })),
  });
  const gateToRaise = (given: Parameters<typeof gatesToRaise>[0]) => gatesToRaise(given)[0] ?? null;
  t.is(gateToRaise(facts(both(newer), both(newer))), 'model-import');
  t.is(gateToRaise({ ...facts(both(newer)), raised: ['model-import'] }), 'model-restore');
  t.is(gateToRaise({ ...facts(both(newer)), raised: featureGateNames }), null);
  t.is(gateToRaise({ ...facts(both(newer)), operation: { id: 'op-1' } }), null);
  t.is(gateToRaise(facts()), null);
  for (const one of [both(old), both(null), { described: newer, said: old }, { described: old, said: null }])
    t.is(gateToRaise(facts(both(newer), one)), null);
});

function refusal(outcome: { readonly type: string; readonly code?: string }): string | undefined {
  return outcome.type === 'refused' ? outcome.code : undefined;
}
