import test from 'ava';
import { healthOfRules } from '../../../../../../messaging/clients/router/config/rule-health.js';
import { readReport } from '../../../../../../messaging/rules/rollout/programs.js';
import { HealthEvents } from '../../../../../../node/server/fleet/routers/health-events.js';

const report = (healthy: boolean) => ({ position: null, rejected: [], rejectedCount: 0, health: { healthy } });

test('a flapping check makes two events a minute', (t) => {
  const events = new HealthEvents();
  const seconds = Array.from({ length: 100 }, (_, second) => second);
  t.deepEqual(
    seconds.filter((second) => events.take('r', readReport(report(second % 2 === 0)), second * 1_000)),
    [1, 2, 61, 62],
  );
});

test('a new leader publishes only the recovery', (t) => {
  const events = new HealthEvents();
  events.note('r', 'router-unhealthy', 0);
  t.deepEqual(
    [false, true].map((healthy) => events.take('r', readReport(report(healthy)), 99_000)?.type),
    [undefined, 'router-healthy'],
  );
});

test('a second program that fails makes an event at once, which names both', (t) => {
  const events = new HealthEvents();
  const take = (nowMs: number, ...ill: string[]) => {
    const rules = ['web', 'dns'].map((type) => ({
      types: [type],
      isIdle: false,
      health: { healthy: !ill.includes(type), reason: 'down' },
    }));
    return events.take('r', readReport({ ...report(true), ...healthOfRules(rules) }), nowMs);
  };
  t.like(take(0, 'web'), { message: 'router r is unhealthy: web: down', programs: [['web']] });
  t.like(take(1, 'web', 'dns'), { message: 'router r is unhealthy: web and dns (web: down; dns: down)' });
  t.deepEqual([take(2, 'dns'), take(3, 'web', 'dns')], [undefined, undefined]);
  t.is(take(60_000, 'web', 'dns')?.type, 'router-unhealthy');
});
