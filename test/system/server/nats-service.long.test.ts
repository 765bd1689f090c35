/** `$SRV` requests of NATS tools are answered only on the operators' shared inbox. */
import test from 'ava';
import { openConnection } from '../../../messaging/nats/connection.js';
import { subjectsOf } from '../../../messaging/wire/subjects.js';
import { answerAsNatsService } from '../../../node/server/api/nats-service.js';
import { startNatsServer } from '../../support/nats.js';
import { startSecuredServer } from '../../support/secured.js';

test("a $SRV request is answered only if its reply subject is in the operators' shared inbox", async (t) => {
  const nats = await startNatsServer();
  const [controller, operator] = await Promise.all([
    openConnection({ servers: [nats.url], name: 'controller' }),
    openConnection({ servers: [nats.url], name: 'operator' }),
  ]);
  const subjects = subjectsOf('test');
  answerAsNatsService(controller, { cluster: 'test', nodeId: 'n1' }, '1.0.0');
  await controller.flush();
  const heard: string[] = [];
  operator.subscribe('>', { callback: (_error, message) => void heard.push(message.subject) });
  const shared = `${subjects.serviceInbox()}.1`;
  for (const reply of [
    subjects.event('cluster.leadership.gained'),
    subjects.raft('n2', 'n1', 'control'),
    `${subjects.inbox('controller', 'n2')}.1`,
    `${subjects.inbox('operator', 'olga')}.1`,
    subjects.serviceInbox(),
    shared,
  ])
    for (const verb of ['PING', 'INFO.quorate-controller', 'STATS', 'PING.another', 'NONE'])
      operator.publish(`$SRV.${verb}`, '', { reply });
  await operator.flush();
  await controller.flush();
  await controller.flush();
  await operator.flush();
  t.deepEqual(
    heard.filter((subject) => !subject.startsWith('$SRV')),
    [shared, shared, shared],
  );
  await Promise.all([controller.close(), operator.close()]);
  await nats.stop();
});

test('with the permissions of `quorate auth`, a read-only operator receives the answer to a $SRV request', async (t) => {
  const asker = { role: 'operator', name: 'bob', access: 'read-only' } as const;
  const asked = { role: 'controller', name: 'n1' } as const;
  const { credentials } = await startSecuredServer({ cluster: 'test', identities: [asker, asked] });
  const inbox = subjectsOf('test').serviceInbox();
  const [controller, operator] = await Promise.all([
    openConnection({ ...credentials(asked), name: 'controller' }),
    openConnection({ ...credentials(asker), name: 'operator', inbox }),
  ]);
  answerAsNatsService(controller, { cluster: 'test', nodeId: 'n1' }, '1.0.0');
  await controller.flush();
  const answer = await operator.request('$SRV.PING', '', { timeout: 10_000 });
  t.like(answer.json(), { name: 'quorate-controller', metadata: { node: 'n1' } });
  await Promise.all([controller.close(), operator.close()]);
});
