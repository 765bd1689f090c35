/** Attempts to reconnect do not depend on the wall clock. */
import test from 'ava';
import type { Server } from 'nats';
import { openConnection } from '../../../../../messaging/nats/connection.js';
import { withMonotonicDelay } from '../../../../../messaging/nats/dial/reconnect-delay.js';
import { startNatsServer } from '../../../../support/nats.js';
import { eventually } from '../../../../support/wait.js';

test('attempts at one server are spaced out, and another server is tried at once', (t) => {
  let nowMs = 0;
  const options = withMonotonicDelay({ reconnectTimeWait: 100 }, () => nowMs);
  for (const [atMs, listen, delay] of [
    [0, 'a', 0],
    [10, 'b', 0],
    [30, 'a', 70],
    [110, 'a', 90],
    [900, 'a', 0],
  ] as const) {
    nowMs = atMs;
    options.reconnectDelayHandler?.();
    t.like(options.reconnectToServer?.([{ listen } as Server], null), { delay });
  }
});

for (const waitForServer of [true, false])
  test.serial(`a connection returns after the clock was set back, with waitForServer ${waitForServer}`, async (t) => {
    const server = await startNatsServer();
    const connection = await openConnection({ servers: [server.url], name: 'test', waitForServer });
    const { now } = Date;
    t.teardown(async () => {
      Date.now = now;
      await connection.close();
    });
    Date.now = () => now() - 3_600_000;
    await server.kill();
    await server.restart();
    await eventually(async () => (await connection.rtt()) >= 0, { what: 'an answer on the new connection' });
    t.pass();
  });
