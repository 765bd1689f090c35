import test from 'ava';
import { subjectsOf } from '../../../messaging/subjects.js';
import { startCluster } from '../../support/cluster.js';
import { eventually } from '../../support/wait.js';

/** A plan that retries its probe of the candidate takes at least this long: almost three waits of 250 ms. */
const askedForMs = 700;

test('a join plan retries an unanswered probe only if the candidate has just published its status', async (t) => {
  const cluster = await startCluster({ controllers: 1 });
  const { connection, api } = cluster;
  const planJoin = async (node: string): Promise<number> => {
    const beganAt = performance.now();
    const { mayRun } = await api.request('operation.plan', { workflow: 'join', node });
    t.false(mayRun);
    return performance.now() - beganAt;
  };
  await eventually(async () => (await planJoin('n8')) < askedForMs, { what: 'a plan without waits' });
  // The test impersonates a blank controller whose subscriptions have not reached the NATS servers yet.
  const status = await api.request('status.get', {}, { node: 'n1' });
  const played = { ...status, node: 'n9', name: 'n9', state: 'blank', clusterId: null, raft: null, position: null };
  connection.publish(subjectsOf(cluster.name).status('n9'), JSON.stringify(played));
  await connection.flush();
  t.true((await planJoin('n9')) >= askedForMs);
  await cluster.end();
});
