/**
 * The same start command on every machine forms one cluster. `npm run faults kill -- --starts 100` repeats this test.
 */
import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import type { NodeStatus } from '../../../messaging/wire/schemas/status.js';
import { startTogether } from '../../faults/kill/starts.js';
import { startCluster } from '../../support/cluster.js';
import { startNatsServer } from '../../support/nats.js';
import { seededRandom } from '../../support/random.js';
import { testSeed } from '../../support/seed.js';
import { eventually } from '../../support/wait.js';

test.serial('three controllers that start at once form one cluster, even if one is killed meanwhile', async (t) => {
  t.timeout(180_000);
  const seed = testSeed();
  t.log(`seed ${seed}`);
  const [nats, random] = [await startNatsServer(), seededRandom(seed)];
  const { clusters, problems } = await startTogether({ nats, random, name: 'killed', killOne: true });
  t.deepEqual(problems, []);
  t.is(clusters.length, 1);
  await nats.stop();
});

test.serial(
  'of three controllers started with --bootstrap at once, one founds the cluster and the others can join it',
  async (t) => {
    t.timeout(180_000);
    const [nats, random] = [await startNatsServer(), seededRandom(1)];
    const { problems } = await startTogether({ nats, random, name: 'rivals', alone: true, hangOne: true });
    t.deepEqual(problems, []);
    await nats.stop();
  },
);

test.serial(
  'late controllers are joined automatically, and a member that lost its volume rejoins with the same flags',
  async (t) => {
    t.timeout(180_000);
    const cluster = await startCluster({
      timing: 'shipped',
      controllers: 1,
      nodeArguments: ['--bootstrap-expect', '3'],
    });
    // A controller may be a member before this test has seen it blank.
    await Promise.allSettled(['n2', 'n3'].map((id) => cluster.startBlank(id)));
    await cluster.waitUntil((all) => all.get('n1')?.raft?.configuration.voters.length === 3, 'three voters', 60_000);
    await eventually(
      async () => {
        const { operations } = await cluster.api.request('operation.list', {});
        return (
          operations.filter(({ parameters, state }) => parameters.workflow === 'join' && state === 'done').length === 2
        );
      },
      { what: 'both joins to be recorded as done' },
    );
    await cluster.api.request('model.create', { kind: 'service', id: 'kept', name: 'kept', tags: {}, spec: {} });
    await cluster.kill('n1');
    for (const name of readdirSync(cluster.node('n1').dataDirectory))
      rmSync(join(cluster.node('n1').dataDirectory, name), { recursive: true });
    await cluster.restart('n1');
    const isBack = (status: NodeStatus | undefined) =>
      status?.state === 'member' && !status.alarms.some(({ code }) => code === 'past-lost');
    await cluster.waitUntil((all) => isBack(all.get('n1')), 'n1 to be a voter again', 60_000);
    await cluster.agrees();
    t.true((await cluster.modelOf('n1')).some(({ id }) => id === 'kept'));
    await cluster.end();
  },
);
