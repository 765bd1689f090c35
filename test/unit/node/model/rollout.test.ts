/** The rules that the state machine enforces during a staged rollout. */
import test from 'ava';
import type { RolloutPlan, StagedRollout } from '../../../../messaging/wire/schemas/stages.js';
import { decodeCommand, encodeCommand, schemaSha256Of, UnappliableEntry } from '../../../../node/model/index.js';
import { inShort, Model, stamp } from '../../../core/model/support.js';

const rollout: StagedRollout = {
  ...{ id: 'rollout-one', title: 'config web', input: '', bakeMs: 0, revision: 1, state: 'running' },
  ...{ startedBy: 'olga', startedAt: 0, stages: [1, 1], stage: 0, written: 0, position: null, offline: [] },
};
const plan: RolloutPlan = {
  stages: [['a'], ['b']],
  writes: [
    { stage: 2, type: 'updated', kind: 'config', id: 'web', version: 1, patch: {}, shared: true },
    { stage: 1, type: 'updated', kind: 'config', id: 'own', version: 1, patch: {} },
    { stage: 2, type: 'updated', kind: 'router', id: 'b', version: 1, patch: {} },
  ],
};

function fleet(): Model {
  const model = new Model();
  model.create('configType', 'web.v1', { schema: {} });
  const type = model.store.get('configType', 'web.v1');
  for (const id of ['web', 'own'])
    model.create('config', id, { type: 'web.v1' }, { schemaSha256: type && schemaSha256Of(type) });
  for (const id of ['a', 'b', 'c']) model.create('router', id);
  return model;
}

const start = (model: Model, id = rollout.id) =>
  inShort(model.apply({ type: 'rollout.put', rollout: { ...rollout, id }, plan }));
const put = (model: Model, revision: number, state: StagedRollout['state']) =>
  inShort(model.apply({ type: 'rollout.put', rollout: { ...rollout, revision, state }, plan: null }));
const tag = { tags: { note: 'x' } };

test('only one rollout is unfinished at a time, and it starts only from the versions that were planned', (t) => {
  const model = fleet();
  t.deepEqual(
    [start(model), start(model), start(model, 'rollout-two')],
    ['rollout', 'rollout', 'refused rollout-running'],
  );
  t.deepEqual([put(model, 3, 'undone'), put(model, 2, 'undone')], ['refused version-mismatch', 'rollout']);
  t.deepEqual([model.store.records('rolloutLock'), model.store.records('rolloutPlan')], [[], []]);
  t.is(inShort(model.update('config', 'web', tag)), 'updated 2');
  t.is(start(model, 'rollout-two'), 'refused version-mismatch');
});

test('writes that conflict with a rollout are refused, but a revocation and other entities are not', (t) => {
  const model = fleet();
  start(model);
  const outcomes = [
    model.update('config', 'web', tag),
    model.delete('router', 'b'),
    model.update('router', 'c', { spec: { configs: ['own'] } }),
    model.update('router', 'c', { spec: { configs: ['web'] } }),
    model.update('router', 'b', { tags: { 'quorate.revoked': 'now' }, spec: { disabled: true } }),
  ];
  t.deepEqual(outcomes.map(inShort), [...Array(3).fill('refused rollout-running'), 'updated 2', 'updated 2']);
});

test('a delayed write of a stage cannot follow the undo', (t) => {
  const model = fleet();
  const write = (writer: string) => inShort(model.update('router', 'b', tag, { rollout: writer }));
  start(model);
  t.is(write('rollout-one'), 'updated 2');
  put(model, 2, 'undoing');
  t.deepEqual([write('rollout-one'), write('undo_rollout-one')], ['refused version-mismatch', 'updated 3']);
  put(model, 3, 'undone');
  t.is(write('rollout-one'), 'refused version-mismatch');
});

test('only a rollout can stage data', (t) => {
  const model = fleet();
  const patch = { spec: { next: { data: {}, routers: ['a'] } } };
  t.throws(() => model.update('config', 'web', patch), { code: 'invalid-entity', message: /only a rollout/ });
  model.update('config', 'web', { spec: { ...patch.spec, data: {} } });
  t.false('next' in (model.store.get('config', 'web')?.spec ?? {}), 'a request drops the field');
  const undo = model.apply({ type: 'update', ...stamp(), kind: 'config', id: 'web', version: null, patch });
  t.is(inShort(undo), 'refused invalid-entity');
});

test('a member of protocol version 7 stops at the record of a rollout', (t) => {
  const data = encodeCommand({ type: 'rollout.put', rollout, plan });
  t.deepEqual(decodeCommand(data), { type: 'rollout.put', rollout, plan });
  t.throws(() => decodeCommand(data, 7), { instanceOf: UnappliableEntry });
});
