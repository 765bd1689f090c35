import test from 'ava';
import { SerialQueue } from '../../../../messaging/util/serial-queue.js';

test('a serial queue runs one task at a time, and refuses tasks only while it is full', async (t) => {
  const queue = new SerialQueue(2);
  const steps: string[] = [];
  const task = (name: string) => async () => {
    steps.push(`${name} starts`);
    await new Promise(setImmediate);
    steps.push(`${name} ends`);
  };
  t.deepEqual([queue.add(task('a')), queue.add(task('b')), queue.add(task('c'))], [true, true, false]);
  await queue.drained();
  t.true(queue.add(task('d')));
  await queue.drained();
  t.deepEqual(steps, ['a starts', 'a ends', 'b starts', 'b ends', 'd starts', 'd ends']);
});

test('a task that fails rejects only its own outcome, and the next task still waits for it', async (t) => {
  const queue = new SerialQueue();
  const first = Promise.withResolvers<void>();
  let hasFailed = false;
  const [failing, next] = [queue.run(() => first.promise), queue.run(() => hasFailed)];
  setImmediate(() => {
    hasFailed = true;
    first.reject(new Error('first'));
  });
  await t.throwsAsync(failing, { message: 'first' });
  t.true(await next);
});
