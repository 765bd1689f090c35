/**
 * Restarts a whole cluster from older copies of its data directories while its routers keep running. The cluster must
 * raise the alarm `history-lost`. The routers must then hold its model again, without the
 * changes that the cluster has lost.
 */
import { cpSync, rmSync } from 'node:fs';
import { connectRouter, type RouterClient } from '../../../messaging/clients/router/client.js';
import type { Position } from '../../../messaging/wire/position.js';
import { startCluster, type TestCluster } from '../../support/cluster.js';
import type { Random } from '../../support/random.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

const ids = ['n1', 'n2', 'n3'];
const timeoutMs = 60_000;

/**
 * Runs the scenario once, and returns the time from the restart until the router held the cluster's model.
 * @throws if a check fails
 */
export async function setClusterBack(random: Random): Promise<number> {
  const cluster = await startCluster({ timing: 'shipped' });
  const dataDirectory = temporaryDirectory('router');
  const router = await connectRouter({ cluster: cluster.name, id: 'r1', servers: [cluster.natsUrl], dataDirectory });
  try {
    await create(cluster, 'kept', 1);
    await cluster.settles();
    for (const id of ids) cluster.pause(id);
    for (const directory of directoriesOf(cluster)) cpSync(directory, `${directory}-copy`, { recursive: true });
    for (const id of ids) cluster.resume(id);
    await create(cluster, 'lost', random.between(1, 8));
    await holdsModel(cluster, router);

    await Promise.all(ids.map((id) => cluster.kill(id)));
    for (const directory of directoriesOf(cluster)) {
      rmSync(directory, { recursive: true });
      cpSync(`${directory}-copy`, directory, { recursive: true });
    }
    const startedAt = performance.now();
    for (const id of random.shuffle(ids)) await cluster.restart(id);
    // These writes may reuse the indexes of the lost ones before the cluster receives the router's position.
    await create(cluster, 'new', random.between(1, 12));
    await holdsModel(cluster, router);
    const tookMs = performance.now() - startedAt;
    await cluster.waitUntil(
      (all) => [...all.values()].some(({ alarms }) => alarms.some(({ code }) => code === 'history-lost')),
      'the alarm',
      timeoutMs,
    );
    return tookMs;
  } finally {
    await router.close();
    await cluster.end();
  }
}

const directoriesOf = (cluster: TestCluster): readonly string[] => ids.map((id) => cluster.node(id).dataDirectory);

async function create(cluster: TestCluster, prefix: string, count: number): Promise<Position> {
  const draft = { kind: 'service', name: `${prefix}-${count}` };
  const { position } = await cluster.api.request('model.create', draft, { timeoutMs });
  return count === 1 ? position : create(cluster, prefix, count - 1);
}

async function holdsModel(cluster: TestCluster, router: RouterClient): Promise<void> {
  const namesOf = (entities: readonly { name: string }[]): string => String(entities.map(({ name }) => name).sort());
  const expected = namesOf((await cluster.api.request('model.list', { kind: 'service' }, { timeoutMs })).entities);
  const held = () => namesOf(router.model.list('service'));
  await eventually(() => held() === expected, { what: `the router to hold ${expected}`, timeoutMs, show: held });
}
