import test from 'ava';
import { natsHeaders } from '../../../messaging/nats/connection.js';
import { subjectsOf } from '../../../messaging/wire/subjects.js';
import { startCluster } from '../../support/cluster.js';
import { eventually } from '../../support/wait.js';

test('a join plan retries an unanswered probe only if the candidate has just published its status', async (t) => {
  const cluster = await startCluster({ controllers: 1 });
  t.teardown(() => cluster.end());
  const { connection, api } = cluster;
  const subjects = subjectsOf(cluster.name);
  const status = await api.request('status.get', {}, { node: 'n1' });
  // The test impersonates a blank controller whose subscriptions have not reached the NATS servers yet.
  const probesOf = async (node: string, announces: boolean): Promise<number> => {
    const probes = connection.subscribe(subjects.peer(node, 'n1', 'candidate.probe'), {
      callback: (_error, probe) => void probe.respond('', { headers: natsHeaders(503, 'No Responders') }),
    });
    const played = { ...status, node, name: node, state: 'blank', clusterId: null, raft: null, position: null };
    if (announces) connection.publish(subjects.status(node), JSON.stringify(played));
    await connection.flush();
    t.false((await api.request('operation.plan', { workflow: 'join', node })).mayRun);
    probes.unsubscribe();
    return probes.getReceived();
  };
  t.is(await probesOf('n8', false), 1);
  await eventually(async () => (await probesOf('n9', true)) > 1, { what: 'repeated probes' });
});
