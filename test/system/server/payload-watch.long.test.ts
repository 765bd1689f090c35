/** If the `max_payload` of NATS is too low, an alarm reports it, no controller exits, and the alarm's remedy works. */
import test from 'ava';
import type { EntityChangeEvent } from '../../../messaging/wire/schemas/events.js';
import { startCluster } from '../../support/cluster.js';
import { eventually } from '../../support/wait.js';

test('a max_payload that is too low raises an alarm but stops no controller, and a NATS reload with more ends it', async (t) => {
  t.timeout(180_000);
  const cluster = await startCluster({ controllers: 1, natsConfig: 'max_payload: 65536' });
  const alarm = await eventually(
    () =>
      cluster
        .statuses()
        .get('n1')
        ?.alarms.find(({ code }) => code === 'nats-max-payload'),
    { what: 'the alarm', timeoutMs: 60_000 },
  );
  t.regex(alarm.message, /up to 65536 bytes, but 524288 are needed/);
  const heard: EntityChangeEvent[] = [];
  cluster.api.watchEvents((event) => {
    if (event.namespace === 'entityChange') heard.push(event);
  });
  await cluster.connection.flush();
  await cluster.api.request('model.create', { kind: 'service', id: 'large', name: 'large' });
  const enlarge = (id: string, half: string) => {
    const tags = Object.fromEntries(Array.from({ length: 16 }, (_, at) => [`${half}-${at}`, '長'.repeat(1_024)]));
    return cluster.api.request('model.update', { kind: 'service', id, patch: { tags } });
  };
  for (const half of ['first', 'second']) {
    const done = enlarge('large', half);
    // With both halves of the tags, the entity fits neither in the event nor in the answer.
    if (half === 'second') await t.throwsAsync(done, { message: /too-large|bytes/ });
    else await done;
  }
  await cluster.node('n1').process?.waitForLog('event-not-sent', 60_000);
  await cluster.api.request('model.create', { kind: 'service', id: 'small', name: 'small' }, { timeoutMs: 60_000 });
  const last = await eventually(() => heard.find(({ finalState }) => finalState?.id === 'small'), {
    what: 'the next event',
    timeoutMs: 60_000,
  });
  // The previous index shows a reader that it missed a change.
  const seen = heard.filter((each) => each !== last).map(({ position }) => position.index);
  t.true(last.previousIndex > Math.max(...seen));
  t.true(cluster.node('n1').isRunning());

  cluster.nats.reload('max_payload: 524288');
  await cluster.waitUntil((all) => all.get('n1')?.alarms.length === 0, 'the alarm to end with the reload', 60_000);
  for (const half of ['first', 'second']) await enlarge('small', half);
  await eventually(() => heard.find(({ finalState }) => finalState?.id === 'small' && finalState.version === 3), {
    what: 'the large event',
    timeoutMs: 60_000,
  });
  await cluster.end();
});
