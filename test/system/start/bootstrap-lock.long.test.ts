import test from 'ava';
import { openConnection } from '../../../messaging/nats/connection.js';
import { BootstrapLock } from '../../../node/server/cluster/start/bootstrap-lock.js';
import type { Context } from '../../../node/server/context/index.js';
import { nodeStatus } from '../../core/workflows/world.js';
import { clockAt, fakeContext } from '../../support/context.js';
import { startNatsServer } from '../../support/nats.js';

test('a wildcard subscriber is named as a cause, and the lock is free once it has left', async (t) => {
  const { url } = await startNatsServer();
  const [control, listener] = await Promise.all([
    openConnection({ servers: [url], name: 'n1', noEcho: true }),
    openConnection({ servers: [url], name: 'listener' }),
  ]);
  t.teardown(() => Promise.all([control.close(), listener.close()]));
  let nowMs = 0;
  // Each unanswered request takes most of the patience.
  const tap = listener.subscribe('quorate.test.api.>', {
    callback: () => {
      nowMs += 20_000;
    },
  });
  await listener.flush();
  const context = fakeContext({
    connections: { control } as Context['connections'],
    clock: {
      ...clockAt(() => nowMs),
      after: (_ms, call) => {
        call();
        return () => undefined;
      },
    },
  });
  const lock = new BootstrapLock(context, { report: { status: () => nodeStatus('n1', 'blank', null) } });
  lock.take();
  await t.throwsAsync(lock.hold(), { code: 'cluster-exists', message: /wildcard subscriber/ });
  t.like(context.alarms.list(), [{ code: 'bootstrap-waiting' }]);
  tap.unsubscribe();
  await listener.flush();
  await t.notThrowsAsync(lock.hold());
  t.deepEqual(context.alarms.list(), []);
});
