import test from 'ava';
import { SerialQueue } from '../../../messaging/util/serial-queue.js';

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
