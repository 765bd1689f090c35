/** A member with a higher priority leads whenever it is healthy. */
import test from 'ava';
import { startCluster, type TestCluster } from '../../support/cluster.js';
import { eventually } from '../../support/wait.js';

const takeOverMs = 60_000;

const leads = (cluster: TestCluster, id: string): Promise<unknown> =>
  eventually(async () => (await cluster.leader(takeOverMs)) === id, { what: `${id} to lead`, timeoutMs: takeOverMs });

test('the member with the highest priority takes leadership, and regains it after a crash or a manual transfer', async (t) => {
  t.timeout(240_000);
  const cluster = await startCluster({ timing: 'shipped' });
  t.teardown(() => cluster.end());
  const [preferred = '', other = ''] = await cluster.followers();
  await cluster.restart(preferred, { env: { QUORATE_PRIORITY: '10' } });
  await leads(cluster, preferred);

  await cluster.kill(preferred);
  await eventually(async () => (await cluster.leader(takeOverMs)) !== preferred, { what: 'another one to lead' });
  await cluster.restart(preferred);
  await leads(cluster, preferred);

  const { findings } = await cluster.transfer(other);
  t.like(
    findings.find(({ check }) => check === 'target-preferred'),
    { outcome: 'warn' },
  );
  await leads(cluster, preferred);
});
