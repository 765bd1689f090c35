/** A `for await` loop gets each change once and in order, gets queued changes after the end, and ends if it is too slow. */
import test from 'ava';
import { ChangeQueue } from '../../../../../../messaging/clients/router/apply/change-queue.js';
import { routerLimits } from '../../../../../../messaging/clients/router/limits.js';
import type { RouterChange } from '../../../../../../messaging/clients/router/model-view.js';

const change = (index: number): RouterChange => ({
  type: 'created',
  entity: {
    kind: 'service',
    id: `s${index}`,
    name: `s${index}`,
    version: 1,
    createdAt: 1,
    updatedAt: 1,
    tags: {},
    spec: {},
  },
  position: { timeline: { id: 'A', epoch: 1 }, indexType: 'raft', index },
  source: 'event',
});

function queueOf(behindMax: number) {
  const ended: ChangeQueue[] = [];
  const queue = new ChangeQueue(behindMax, (each) => ended.push(each));
  const push = (from: number, to: number): void => {
    for (let index = from; index <= to; index += 1) queue.push(change(index));
  };
  return { queue, ended, push };
}

async function read(queue: ChangeQueue, countMax = Number.POSITIVE_INFINITY): Promise<readonly number[]> {
  const seen: number[] = [];
  while (seen.length < countMax) {
    const { done, value } = await queue.next();
    if (done === true) break;
    seen.push(value.position.index);
  }
  return seen;
}

test('an iterator gets the next change if it is waiting, and queued changes in order if it reads later', async (t) => {
  const { queue, push } = queueOf(10);
  const waiting = queue.next();
  push(1, 4);
  t.is((await waiting).value?.position.index, 1);
  t.deepEqual(await read(queue, 2), [2, 3]);
  push(5, 6);
  t.deepEqual(await read(queue, 3), [4, 5, 6]);
});

test('queued changes are still delivered after the client is closed, and a waiting loop ends', async (t) => {
  const { queue, ended, push } = queueOf(10);
  push(1, 3);
  queue.end();
  push(4, 5);
  t.deepEqual(await read(queue), [1, 2, 3]);
  t.deepEqual(ended, [queue]);
  const idle = queueOf(10).queue;
  const waiting = idle.next();
  idle.end();
  t.is((await waiting).done, true);
});

test('an iterator that falls too far behind fails with an error that says what to do, and its queue is dropped', async (t) => {
  const { queue, ended, push } = queueOf(routerLimits.iterationBehindMax);
  push(1, routerLimits.iterationBehindMax);
  t.is(ended.length, 0, 'so many are kept');
  t.deepEqual(await read(queue, 1), [1]);
  push(routerLimits.iterationBehindMax + 1, routerLimits.iterationBehindMax + 2);
  t.deepEqual(ended, [queue], 'nothing is pushed to it any more');
  const error = await t.throwsAsync(queue.next(), { code: 'overloaded', message: /fell 65536 changes behind/ });
  t.regex(String((error as { readonly remedy?: string } | undefined)?.remedy), /create a new iterator/);
  t.is((await queue.next()).done, true, 'and it is told once');
});

test('breaking out of a loop ends the iteration, and discards the queued changes', async (t) => {
  const { queue, ended, push } = queueOf(10);
  push(1, 5);
  for await (const { position } of queue) {
    if (position.index === 2) break;
  }
  t.deepEqual(ended, [queue]);
  push(6, 7);
  t.is((await queue.next()).done, true);
});
