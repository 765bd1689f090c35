/** How an idle router knows that its controllers are still there. */
import test, { type ExecutionContext } from 'ava';
import { subjectsOf } from '../../../messaging/wire/subjects.js';
import { eventually } from '../../support/wait.js';
import { clusterName } from '../router/support/fake-cluster.js';
import { ManualClock } from '../router/support/manual-clock.js';
import { clusterFor, router } from '../router/support/watched.js';

const subject = subjectsOf(clusterName).routerDirect('r1');

async function idleRouter(t: ExecutionContext) {
  const cluster = await clusterFor(t, { controllers: ['n1'], heartbeatMs: 5_000 });
  const clock = new ManualClock();
  const { client } = await router(t, cluster, { clock, saveModel: false });
  const isLive = (): boolean => {
    clock.advance(10);
    return client.phase === 'live';
  };
  await eventually(isLive, { what: 'the router to be live' });
  const { connection } = cluster.controller('n1');

  /** Lets a minute pass. After each second, an undecodable message shows that the router has read the earlier ones. */
  async function passMinute(message?: object): Promise<void> {
    for (let second = 0; second < 60; second += 1) {
      const { undecodable } = client.counters;
      clock.advance(1_000);
      if (message !== undefined) connection.publish(subject, JSON.stringify(message));
      await cluster.flush();
      connection.publish(subject, '');
      await eventually(() => client.counters.undecodable > undecodable, { what: 'the router to read its messages' });
    }
  }

  return { cluster, client, passMinute };
}

test('an idle router stays live without hellos while a leader answers its heartbeats', async (t) => {
  const { client, passMinute } = await idleRouter(t);
  const { hellos } = client.counters;
  await passMinute();
  t.deepEqual([client.phase, client.stale, client.counters.hellos], ['live', null, hellos]);
});

test('without a leader, it stays live by sending hellos', async (t) => {
  const { cluster, client, passMinute } = await idleRouter(t);
  const { hellos } = client.counters;
  cluster.elect(null);
  await passMinute();
  t.is(client.phase, 'live');
  t.true(client.counters.hellos > hellos);
});

test('an answer about another model is no contact', async (t) => {
  const { cluster, client, passMinute } = await idleRouter(t);
  cluster.controller('n1').service?.stop();
  const position = { ...cluster.source.position, timeline: { id: 'other', epoch: 1 } };
  await passMinute({ v: 1, what: 'current', position });
  t.is(client.phase, 'greeting');
  t.not(client.stale, null);
});
