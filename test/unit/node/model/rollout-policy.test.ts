/** The rollout policy, as the state machine enforces it. */
import test from 'ava';
import { retiredTag, revokedTag } from '../../../../messaging/rules/registers/revocation.js';
import type { StagedRollout } from '../../../../messaging/wire/schemas/stages.js';
import { type Outcome, policyChanges, prepareUpdate } from '../../../../node/model/index.js';
import { inShort, stamp } from '../../../core/model/support.js';
import { FleetModel } from '../../../support/fleet-model.js';
import { firstStage } from '../../../support/reports.js';

const change = { requestId: 'set', at: 0, by: 'olga', policy: { stages: '1', bakeMs: 60_000 } };
const refused = 'refused policy-violation';
const off = { disabled: true };

function fleet(): FleetModel {
  const model = new FleetModel(['a', 'b', 'c']);
  model.createConfig('copy', 'web.v1');
  model.createConfig('dns', 'dns.v1');
  model.create('router', 'bare');
  model.store.putRecord('gate', 'rollout-policy', { version: 10, index: 0, at: 0 });
  model.apply({ type: 'policy.put', change });
  return model;
}

function retire(model: FleetModel, id: string): Outcome {
  model.update('router', id, { tags: { [retiredTag]: 'now' } });
  return model.delete('router', id);
}

const table: readonly (readonly [string, boolean, (model: FleetModel) => Outcome])[] = [
  ['new data of a shared config', false, (model) => model.setSpec('config', 'web', { data: { port: 1 } })],
  ['disabling another router', false, (model) => model.setSpec('router', 'b', off)],
  ['deleting another router', false, (model) => model.delete('router', 'bare')],
  ['removing its configs', false, (model) => model.setSpec('router', 'b', { configs: null })],
  ['giving it a second config', false, (model) => model.setSpec('router', 'b', { configs: ['web', 'dns'] })],
  ['a disabled entity for an online router', false, (model) => model.create('router', 'd', off)],
  ['another change of the same router', true, (model) => model.setSpec('router', 'a', off)],
  ['a config with the same data', true, (model) => model.setSpec('router', 'b', { configs: ['copy'] })],
  ['an unused config', true, (model) => model.setSpec('config', 'copy', { data: { port: 1 } })],
  ['a first config', true, (model) => model.setSpec('router', 'bare', { configs: ['web'] })],
  ['a new router', true, (model) => model.create('router', 'd', { configs: ['web'] })],
  ['a revocation', true, (model) => model.update('router', 'b', { spec: off, tags: { [revokedTag]: 'now' } })],
  ['a retirement', true, (model) => retire(model, 'b')],
  [
    'a router that is out of service',
    true,
    (model) => model.setSpec('router', 'b', off, { fleet: { limit: 1, offline: ['b'] } }),
  ],
  ['a larger limit', true, (model) => model.setSpec('router', 'b', off, { fleet: { limit: 2, offline: [] } })],
  ['the end of the bake time', false, (model) => model.setSpec('router', 'b', off, { at: 59_999 })],
  ['a clock that is slightly behind', false, (model) => model.setSpec('router', 'b', off, { at: -59_999 })],
  ['a correct clock after one in the future', true, (model) => model.setSpec('router', 'b', off, { at: -60_000 })],
  ['the next bake time', true, (model) => model.setSpec('router', 'b', off, { at: 60_000 })],
];
for (const [title, isAllowed, write] of table)
  test(`after the change of one router, the policy ${isAllowed ? 'allows' : 'refuses'} this: ${title}`, (t) => {
    const model = fleet();
    t.is(inShort(model.setSpec('router', 'a', { configs: ['web', 'dns'] }, { at: 0 })), 'updated 2');
    const outcome = write(model);
    t.is(outcome.type === 'refused' ? outcome.code : outcome.type, isAllowed ? 'changed' : 'policy-violation');
  });

test('writes in one batch count together, and a refused write does not count', (t) => {
  const model = fleet();
  t.is(inShort(model.setSpec('router', 'c', { configs: ['missing'] })), 'refused reference-missing');
  const batch = ['a', 'b'].map((id) => prepareUpdate({ kind: 'router', id, patch: { spec: off } }, stamp({ at: 0 })));
  t.regex(
    JSON.stringify(model.apply(...batch)),
    /1 online router \(b\).*the change of a still counts for another 60 s/,
  );
});

test('an override is recorded, and a repeated request does not bring a cleared policy back', (t) => {
  const model = fleet();
  const write = (port: number, given = {}) => inShort(model.setSpec('config', 'web', { data: { port } }, given));
  t.is(write(1, { overridesPolicy: true, requestId: 'urgent', at: 5 }), 'updated 2');
  t.deepEqual([model.store.record('policyOverride', 'urgent'), write(2)], [{ at: 5 }, refused]);
  model.apply(
    { type: 'policy.put', change: { ...change, requestId: 'clear', policy: null } },
    { type: 'policy.put', change },
  );
  t.deepEqual([policyChanges(model.store).length, write(2)], [2, 'updated 3']);
});

test('a rollout shares the allowance until its first stage has passed, and never blocks an emergency', (t) => {
  const model = fleet();
  const reservation = { limit: 1, canaries: ['a'], stopped: [] };
  const write = { stage: 1, type: 'updated', version: 1, patch: {} } as const;
  const plan = {
    stages: [['a']],
    writes: [
      { ...write, kind: 'router', id: 'a' },
      { ...write, kind: 'config', id: 'dns' },
    ],
  };
  const put = (given: Partial<StagedRollout>) =>
    inShort(
      model.apply({
        type: 'rollout.put',
        rollout: { ...firstStage, revision: 1, reservation, ...given },
        plan: given.revision ? null : plan,
      }),
    );
  model.setSpec('router', 'b', off, { at: 0 });
  t.deepEqual([put({ startedAt: 1 }), put({ startedAt: 60_000 })], [refused, 'rollout']);
  const disable = () => inShort(model.setSpec('router', 'c', off, { at: 600_000 }));
  t.is(disable(), refused);
  t.is(retire(model, 'a').type, 'changed');
  const recreate = (tags: Record<string, string>) =>
    inShort(
      model.apply({
        type: 'create',
        requestId: crypto.randomUUID(),
        at: 60_000,
        by: 'alice',
        kind: 'router',
        id: 'a',
        name: 'a',
        tags,
        spec: off,
      }),
    );
  t.is(recreate({}), 'refused rollout-running');
  t.is(recreate({ [revokedTag]: 'now' }), 'created 1', 'a router that reappears can be revoked again');
  t.is(inShort(model.create('router', 'd', { configs: ['dns'] })), 'created 1');
  t.is(put({ revision: 2, passed: 1 }), 'rollout');
  t.is(inShort(model.setSpec('router', 'c', off, { at: 61_000 })), refused, 'a canary counts for a whole bake time');
  t.is(disable(), 'updated 2');
});
