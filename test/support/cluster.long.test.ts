/** The test cluster reads the whole model, so that `agrees` cannot overlook a difference. */
import test from 'ava';
import { startCluster } from './cluster.js';

test('the model of a controller includes its configs and config types', async (t) => {
  const cluster = await startCluster({ controllers: 1 });
  t.teardown(() => cluster.end());
  await cluster.api.request('model.create', { kind: 'configType', id: 't', name: 't', spec: { schema: {} } });
  await cluster.api.request('model.create', { kind: 'config', name: 'c', spec: { type: 't', data: {} } });
  await cluster.api.request('model.create', { kind: 'service', name: 's' });
  const kinds = (await cluster.modelOf('n1')).map(({ kind }) => kind);
  t.deepEqual(kinds.toSorted(), ['config', 'configType', 'service']);
});
