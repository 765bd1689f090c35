/** Whose rejection of a config in the middle of a rollout counts against the staged data. */
import test from 'ava';
import { failedBefore } from '../../../../../node/server/changes/failed-changes.js';
import { stamp } from '../../../../core/model/support.js';
import { FleetModel } from '../../../../support/fleet-model.js';
import { firstStage } from '../../../../support/reports.js';

test('an undo warns of staged data only if a router of those stages rejected it', async (t) => {
  const model = new FleetModel(['a', 'b']);
  const web = { kind: 'config', id: 'web' };
  model.apply(
    { type: 'rollout.put', rollout: firstStage, plan: { stages: [['a'], ['b']], writes: [] } },
    {
      type: 'update',
      ...stamp({ rollout: firstStage.id }),
      ...web,
      version: null,
      patch: { spec: { next: { data: { port: 7 }, routers: ['a'] } } },
    },
  );
  const content = (port: number) => ({ name: 'web', tags: {}, spec: { type: 'web.v1', data: { port } } });
  const warnings = (router: string) =>
    failedBefore(
      model.store,
      [{ type: 'updated', ...web, before: content(8), after: content(7) }],
      [],
      [{ ...web, version: 2, reason: 'no', router, at: Infinity }],
    );
  t.deepEqual([(await warnings('a'))?.length, await warnings('b')], [1, undefined]);
});
