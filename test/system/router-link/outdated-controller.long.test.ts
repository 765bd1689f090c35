/** A router that is upgraded before its controllers keeps serving, and says what is wrong. */
import test from 'ava';
import { openConnection } from '../../../messaging/nats/connection.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { peerVersionMin } from '../../../messaging/wire/protocol.js';
import { subjectsOf } from '../../../messaging/wire/subjects.js';
import { eventually } from '../../support/wait.js';
import { clusterName } from '../router/support/fake-cluster.js';
import { clusterFor, inSync, liveRouter, router } from '../router/support/watched.js';

const outdated = 'router.controller.outdated';

for (const scope of ['whole', 'own'] as const)
  for (const max of [8, peerVersionMin - 1, peerVersionMin])
    test(`a router of scope ${scope} follows controllers of protocol ${max}, and warns if they are outdated`, async (t) => {
      const cluster = await clusterFor(t, { controllers: ['n1'], protocol: { min: 1, max } });
      cluster.put('router', 'r1');
      const { client, alarms } = await liveRouter(t, cluster, { scope });
      cluster.put('router', 'r1', 'renamed');
      await inSync(t, cluster, client);
      t.deepEqual(
        alarms.flatMap(({ code, message }) => (code === outdated ? message : [])),
        max < peerVersionMin ? ['the controller n1 is older than 0.13.0, which this router does not support'] : [],
      );
    });

test('a router keeps its saved model if a controller disables it without naming its cluster, and says so', async (t) => {
  const cluster = await clusterFor(t, { controllers: ['n1'] });
  cluster.put('service', 'web');
  const first = await liveRouter(t, cluster);
  await first.client.close();
  await cluster.kill('n1');
  const error = new QuorateError('hello-refused', 'it is disabled', { details: { disabled: true } }).toWire();
  const controller = await openConnection({ servers: [cluster.url], name: 'outdated' });
  t.teardown(() => controller.close());
  controller.subscribe(subjectsOf(clusterName).routerRequest('r1', 'hello'), {
    callback: (_error, message) => void message.respond(JSON.stringify({ v: 1, ok: false, error })),
  });
  await controller.flush();

  const { client, alarms } = await router(t, cluster, { dataDirectory: first.directory });
  const alarm = await eventually(() => alarms.find(({ code }) => code === 'router.hello.ignored'), {
    what: 'the warning',
  });
  t.regex(alarm.message, /does not name its cluster: it is disabled$/);
  t.is(client.phase, 'greeting');
  t.truthy(client.model.get('service', 'web'));
});
