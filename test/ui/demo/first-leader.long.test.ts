import test from 'ava';
import { makeLeader } from '../../../console/demo/first-leader.js';
import { startCluster } from '../../support/cluster.js';
import { eventually } from '../../support/wait.js';

test('the demo makes a follower the leader', async (t) => {
  const cluster = await startCluster({ controllers: 3 });
  t.teardown(() => cluster.end());
  const [follower = ''] = await cluster.followers();
  const leads = async () => {
    await makeLeader(cluster, follower, new AbortController().signal);
    return (await cluster.leader()) === follower;
  };
  t.true(await eventually(leads, { what: `${follower} to lead` }));
});
