/** A member that needs a snapshot catches up, whatever requests it is answering meanwhile. */
import test from 'ava';
import { startCluster, type TestCluster } from '../../support/cluster.js';
import { eventually } from '../../support/wait.js';

const patienceMs = 60_000;
const compaction = ['--compact-every', '10', '--compact-keep', '1'];
/** More clients than the member's queues have room for, so that the queues are always full. */
const clients = 10;
const behind = 'n3';
const others = ['n1', 'n2'];

const requests: Record<string, (cluster: TestCluster, node: string) => Promise<unknown>> = {
  'hashes at an index that it has not reached': ({ api }, node) =>
    api.request('model.hash', { index: 1_000_000, waitMs: 1_000 }, { node }),
  'hashes of its current model': ({ api }, node) => api.request('model.hash', {}, { node }),
  snapshots: ({ api }, node) => api.request('snapshot.create', {}, { node }),
};

for (const [what, request] of Object.entries(requests))
  test.serial(`a member installs a snapshot while clients keep asking it for ${what}`, async (t) => {
    t.timeout(5 * patienceMs);
    const cluster = await startCluster({ nodeArguments: compaction });
    const statusOf = (node: string) => cluster.api.request('status.get', {}, { node });
    const stoppedAt = (await statusOf(behind)).raft?.lastIndex ?? 0;
    await cluster.stop(behind);
    let written = 0;
    await eventually(
      async () => {
        written += 1;
        await cluster.api.request('model.create', { kind: 'service', name: `service-${written}` });
        const statuses = await Promise.all(others.map(statusOf));
        return statuses.every(({ raft }) => (raft?.firstIndex ?? 0) > stoppedAt + 10);
      },
      { what: 'the others to compact the entries that the member lacks', timeoutMs: patienceMs },
    );

    // Stop the others, so that they no longer have those entries in memory, and so that the member is already busy
    // when the snapshot is offered.
    await Promise.all(others.map((id) => cluster.stop(id)));
    await cluster.restart(behind);
    await cluster.waitUntil((all) => all.get(behind)?.state === 'member', `${behind} to start`, patienceMs);
    let isCaughtUp = false;
    const ask = async (): Promise<void> => {
      while (!isCaughtUp) await request(cluster, behind).catch(() => undefined);
    };
    const asking = Promise.all(Array.from({ length: clients }, ask));
    await Promise.all(others.map((id) => cluster.restart(id)));
    await cluster
      .waitUntil(
        (all) => all.get(behind)?.storage?.entities['service'] === written,
        `${behind} to catch up`,
        patienceMs,
      )
      .finally(() => (isCaughtUp = true));
    await asking;
    t.true(((await statusOf(behind)).counters['snapshotsInstalled'] ?? 0) > 0);
    await cluster.agrees();
    await cluster.end();
  });
