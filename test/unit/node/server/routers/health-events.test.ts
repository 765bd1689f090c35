import test from 'ava';
import { HealthEvents } from '../../../../../node/server/routers/health-events.js';

const report = (healthy: boolean) => ({ position: null, rejected: [], rejectedCount: 0, health: { healthy } });

test('a flapping check makes two events a minute', (t) => {
  const events = new HealthEvents();
  const seconds = Array.from({ length: 100 }, (_, second) => second);
  t.deepEqual(
    seconds.filter((second) => events.take('r', report(second % 2 === 0), second * 1_000)),
    [1, 2, 61, 62],
  );
});

test('a new leader publishes only the recovery', (t) => {
  const events = new HealthEvents();
  events.note('r', 'router-unhealthy', 0);
  t.deepEqual(
    [false, true].map((healthy) => events.take('r', report(healthy), 99_000)?.type),
    [undefined, 'router-healthy'],
  );
});
