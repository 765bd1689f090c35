/** All controllers are restarted from older copies. The routers that kept running must reload the cluster's model. */
import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { comparable, type Position } from '../../../messaging/position.js';
import { callWorkflow } from '../../support/cli.js';
import { startCluster, type TestCluster } from '../../support/cluster.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

const slowMs = 60_000;

async function createServices(cluster: TestCluster, ...names: readonly string[]): Promise<Position> {
  let position: Position | undefined;
  for (const name of names)
    position = (await cluster.api.request('model.create', { kind: 'service', name, spec: {} })).position;
  if (position === undefined) throw new Error('nothing was created');
  return position;
}

/** Waits until both routers have reached `position`, and are reported as in sync. */
async function followed(cluster: TestCluster, position: Position): Promise<void> {
  await eventually(
    async () => {
      const { routers } = await cluster.api.request('routers.list', {}).catch(() => ({ routers: [] }));
      const there = routers.filter(({ online, inSync, position: held }) => {
        const isThere = held !== null && comparable(held, position) && held.index >= position.index;
        return online && inSync && isThere;
      });
      return there.length === 2;
    },
    { what: 'both routers to follow', timeoutMs: slowMs, show: () => cluster.router('r1').logs().slice(-2_000) },
  );
}

function alarmsOf(cluster: TestCluster): readonly string[] {
  return (
    cluster
      .statuses()
      .get('n1')
      ?.alarms.map(({ code }) => code) ?? []
  );
}

test.serial(
  'when the cluster restarts from an older copy, routers that were ahead reload the model on a new timeline',
  async (t) => {
    t.timeout(4 * slowMs);
    const cluster = await startCluster({ controllers: 1, routers: 2 });
    const { dataDirectory } = cluster.node('n1');
    await followed(cluster, await createServices(cluster, 'kept'));
    await cluster.stop('n1');
    cpSync(dataDirectory, `${dataDirectory}-copy`, { recursive: true });
    await cluster.restart('n1');
    await cluster.leader();
    const before = await createServices(cluster, 'lost-1', 'lost-2', 'lost-3', 'lost-4');
    await followed(cluster, before);
    const quorate = async (...args: readonly string[]): Promise<void> => {
      const reach = ['--nats', cluster.natsUrl, '--cluster', cluster.name];
      const { code, stderr } = await callWorkflow([...args, ...reach], { timeoutMs: slowMs });
      t.is(code, 0, stderr);
    };
    await quorate('snapshot', 'create', '--node', 'n1', '--name', 'newest.snapshot');
    const newest = join(temporaryDirectory('backup'), 'newest.snapshot');
    cpSync(join(dataDirectory, 'backups', 'newest.snapshot'), newest);
    await cluster.kill('n1');
    rmSync(dataDirectory, { recursive: true });
    cpSync(`${dataDirectory}-copy`, dataDirectory, { recursive: true });
    await cluster.restart('n1');
    await cluster.leader();
    // The lost indexes are used again, so only the routers' contents show the difference.
    const reused = ['a', 'b', 'c', 'd', 'e', 'f'];
    await createServices(cluster, ...reused);
    const wronglyInSync = new Set<string>();
    await eventually(
      async () => {
        for (const { id, inSync, position } of (await cluster.api.request('routers.list', {})).routers)
          if (inSync && position !== null && comparable(position, before)) wronglyInSync.add(id);
        return alarmsOf(cluster).includes('history-lost');
      },
      { what: 'the alarm', timeoutMs: slowMs },
    );
    t.deepEqual([...wronglyInSync], []);
    const after = await createServices(cluster, 'new');
    t.true(after.timeline.epoch > before.timeline.epoch);
    const { changes } = await cluster.api.request('model.history', {});
    t.true(
      changes.some(({ entity }) => entity.name === 'kept'),
      'the journal survives',
    );
    await followed(cluster, after);
    const services = async (): Promise<readonly string[]> => {
      const entities = await cluster.modelOf('n1');
      return entities.flatMap(({ kind, name }) => (kind === 'service' ? [name] : [])).sort();
    };
    t.deepEqual(await services(), [...reused, 'kept', 'new']);
    // Follow the alarm's advice to its end.
    await quorate('restore', newest, '--yes', '--i-understand', cluster.name);
    t.deepEqual(await services(), ['kept', 'lost-1', 'lost-2', 'lost-3', 'lost-4']);
    await cluster.waitUntil(() => !alarmsOf(cluster).includes('history-lost'), 'the end of the alarm', slowMs);
    await followed(cluster, await createServices(cluster, 'newer'));
    await cluster.end();
  },
);
