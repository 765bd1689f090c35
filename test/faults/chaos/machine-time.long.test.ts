import { setTimeout as sleep } from 'node:timers/promises';
import test from 'ava';
import { machineTimeOf } from './machine-time.js';

const never = new Promise<never>(() => undefined);

test('time that a process spends waiting for a CPU does not count toward a timeout', async (t) => {
  const beganAt = performance.now();
  // The process gets no CPU time for one second.
  const starved = machineTimeOf(
    () => [1],
    () => Math.min(1_000, performance.now() - beganAt),
  );
  await t.throwsAsync(starved.within(never, 'what never comes', 200), { name: 'WaitedInVain' });
  t.true(performance.now() - beganAt >= 1_100, `${performance.now() - beganAt} ms`);
});

test('all elapsed time counts toward a timeout if the system does not report CPU wait time', async (t) => {
  const unknown = machineTimeOf(
    () => [1],
    () => undefined,
  );
  await t.throwsAsync(unknown.within(never, 'what never comes', 200), { name: 'WaitedInVain' });
});

test('a result or an error that arrives before the timeout is passed on', async (t) => {
  const machine = machineTimeOf(() => [process.pid]);
  t.is(await machine.within(Promise.resolve(7), 'seven', 60_000), 7);
  await t.throwsAsync(
    machine.within(
      sleep(1).then(() => Promise.reject(new Error('no'))),
      'no',
      60_000,
    ),
    { message: 'no' },
  );
});
