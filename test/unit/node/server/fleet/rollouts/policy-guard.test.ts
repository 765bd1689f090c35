/** The routers that the leader counts against the rollout policy although it has never heard them. */
import test from 'ava';
import { prepareCreate, prepareUpdate } from '../../../../../../node/model/index.js';
import { PolicyGuard } from '../../../../../../node/server/fleet/rollouts/policy-guard.js';
import { FleetModel } from '../../../../../support/fleet-model.js';

test('the routers of a snapshot count for a day after a cluster was started from it', (t) => {
  for (const [workflow, ageMs, offline] of [
    ['new-cluster', 1, ['later']],
    ['new-cluster', 86_400_000, ['a', 'later']],
    ['join', 1, ['a', 'later']],
  ] as const) {
    const model = new FleetModel(['a']);
    const startedAt = (model.store.get('router', 'a')?.createdAt ?? 0) + 1;
    model.apply(
      prepareCreate(
        { kind: 'router', id: 'later', name: 'later', tags: {}, spec: { configs: ['web'] } },
        { requestId: 'later', at: startedAt, by: 'olga' },
      ),
    );
    model.store.putRecord('operation', 'first', { operation: { parameters: { workflow }, startedAt } } as never);
    model.store.putRecord('gate', 'rollout-policy', { version: 10, index: 0, at: 0 });
    model.store.putRecord('rolloutPolicy', 'current', { stages: '1', bakeMs: 1 });
    const reports = () => ({ isInService: () => false, presence: { online: 0 } });
    const guard = new PolicyGuard({ model: model.store, clock: { now: () => startedAt + ageMs }, reports } as never);
    const write = prepareUpdate(
      { kind: 'config', id: 'web', patch: { spec: { data: {} } } },
      { requestId: 'edit', at: 0, by: 'olga' },
    );
    t.deepEqual(guard.withFleet(write).fleet?.offline, [...offline]);
  }
});
