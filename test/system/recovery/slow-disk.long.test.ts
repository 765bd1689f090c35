/** Real controllers with slow syncs still elect a leader and commit, and report their slow disks. */
import test from 'ava';
import { startCluster, type TestCluster } from '../../support/cluster.js';
import { nodesWith, untilHealth } from '../../support/health.js';
import { slowDisks } from '../../support/slow-disk.js';

const disks = slowDisks();
const onSlowDisks = disks === undefined ? test.skip : test;

const write = (cluster: TestCluster, name: string) =>
  cluster.api.request('model.create', { kind: 'service', name }, { timeoutMs: 60_000 });

onSlowDisks(
  'with disk syncs of 1.2 s the cluster accepts writes, reports the slow disks, and survives a leader crash',
  async (t) => {
    const cluster = await startCluster({ timing: 'shipped', env: disks?.env });
    t.teardown(() => cluster.end());
    const setAll = (syncMs: number): void => {
      for (const id of ['n1', 'n2', 'n3']) disks?.set(cluster.node(id).process?.pid, syncMs);
    };
    setAll(1_200);
    await write(cluster, 'slow');
    const slow = await untilHealth(
      cluster,
      // One write needs only a majority, so the third member may acknowledge later.
      'three slow disks that all take writes',
      (health) =>
        nodesWith(health, 'disk-slow') === 'n1 n2 n3' && health.failuresSurvived === 1 && health.takesWrites === true,
    );
    t.like(slow, { level: 'warn', takesWrites: true });
    await cluster.kill(await cluster.leader());
    await write(cluster, 'after');
    setAll(0);
    await untilHealth(cluster, 'the idle disks to be found fast', (health) => nodesWith(health, 'disk-slow') === '');
    await cluster.agrees();
  },
);

onSlowDisks('a leader whose disk alone is slow hands over to a fast member', async (t) => {
  const cluster = await startCluster({ timing: 'shipped', env: disks?.env });
  t.teardown(() => cluster.end());
  const leader = await cluster.leader();
  // The delay is shorter than an election timeout, so only the preference for a fast disk can move the leadership.
  disks?.set(cluster.node(leader).process?.pid, 130);
  await write(cluster, 'slow');
  await untilHealth(
    cluster,
    'another leader',
    (health) => health.takesWrites === true && !health.sentence.includes(`leader ${leader}`),
  );
  t.pass();
});
