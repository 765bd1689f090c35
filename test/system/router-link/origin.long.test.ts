/** A router without a usable list of controllers still knows its cluster. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';
import { clusterFor, liveRouter, router } from '../router/support/watched.js';

test('any model file makes a router accept its own cluster, and refuse another of the same name', async (t) => {
  const cluster = await clusterFor(t, { controllers: ['n1'] });
  cluster.put('service', 'web');
  const first = await liveRouter(t, cluster);
  await first.client.close();
  const saved = readFileSync(join(first.directory, 'model.json'), 'utf8');
  const { cluster: name, clusterId, position } = JSON.parse(saved);
  const files = [
    ['model.json', saved],
    ['model.json', saved.slice(0, -40)],
    ['model.ignored.json', saved],
    ['model-confirmed.json', JSON.stringify({ cluster: name, clusterId, position, liveAt: 1 })],
  ] as const;
  await Promise.all(
    files.map(async ([file, text], at) => {
      const optionsOf = (id: string, ofCluster: string) => {
        const dataDirectory = temporaryDirectory();
        writeFileSync(join(dataDirectory, 'endpoints.json'), '{');
        writeFileSync(join(dataDirectory, file), text.replace('"r1"', `"${id}"`).replace(clusterId, ofCluster));
        return { id, dataDirectory };
      };
      await liveRouter(t, cluster, optionsOf(`own-${at}`, clusterId));
      const { client, alarms } = await router(t, cluster, optionsOf(`other-${at}`, 'another-id'));
      await eventually(() => alarms.some(({ details }) => details.includes('other-cluster')), { what: 'the refusal' });
      t.deepEqual([client.phase, client.endpoints], ['greeting', null]);
    }),
  );
});
