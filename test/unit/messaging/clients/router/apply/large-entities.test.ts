/** The queues of a router, and the pages that a controller keeps for routers, are limited in bytes. */
import test from 'ava';
import { Applier } from '../../../../../../messaging/clients/router/apply/applier.js';
import { ChangeQueue } from '../../../../../../messaging/clients/router/apply/change-queue.js';
import { routerLimits } from '../../../../../../messaging/clients/router/limits.js';
import { toChange } from '../../../../../../messaging/clients/router/sync/change.js';
import { noChanges } from '../../../../../../messaging/clients/router/sync/change-buffer.js';
import type { NatsConnection } from '../../../../../../messaging/nats/connection.js';
import { jsonBytes } from '../../../../../../messaging/util/json-size.js';
import { serviceLimits } from '../../../../../../node/server/fleet/routers/limits.js';
import { PageBodies } from '../../../../../../node/server/fleet/routers/sync/page-bodies.js';
import { SyncPacer } from '../../../../../../node/server/fleet/routers/sync/sync-pacer.js';
import { largeChange, largeConfig } from '../../../../../support/large-configs.js';
import { eventually } from '../../../../../support/wait.js';
import { ManualClock } from '../../../../../system/router/support/manual-clock.js';

const tooMany = Math.ceil(routerLimits.iterationBehindBytesMax / 60_000) + 10;

test('an iterator ends when too many bytes wait, but not for bytes that it has read or for a whole model', async (t) => {
  const queue = new ChangeQueue(routerLimits.iterationBehindMax, () => undefined);
  for (let index = 0; index < tooMany; index += 1) {
    queue.push(largeChange(index));
    await queue.next();
  }
  for (let index = 0; index < tooMany; index += 1) queue.push({ ...largeChange(index), source: 'model' });
  t.false((await queue.next()).done);
  for (let index = 0; index < tooMany; index += 1) queue.push(largeChange(index));
  await t.throwsAsync(queue.next(), { code: 'overloaded' });
});

test('a handler that is too many bytes behind skips to the newest versions', async (t) => {
  const seen: number[] = [];
  const applier = new Applier({
    handler: ({ entity }) => void seen.push(entity.version),
    clock: new ManualClock(),
    onProgress() {},
    onRejected() {},
  });
  for (let index = 1; index <= tooMany; index += 1) {
    const change = largeChange(index);
    applier.push(change);
    applier.reached(change.position);
  }
  await eventually(() => seen.at(-1) === tooMany, { what: 'the last version' });
  t.true(seen.length < 20);
});

test('the buffer of early changes counts the bytes that it holds', (t) => {
  const each = jsonBytes(toChange(largeChange(1)));
  const buffer = [1, 4, 2, 2, 5].reduce((held, index) => held.with(toChange(largeChange(index))), noChanges);
  t.deepEqual(
    [0, 1, 3, 4].map((count) => buffer.without(count).bytes / each),
    [4, 3, 1, 0],
  );
});

test('a page has as many pieces as fit and at least one, and shares them with other pages', (t) => {
  const [one, other, shared] = [largeConfig('one', 1), largeConfig('other', 1), largeConfig('shared', 1)];
  const bodies = new PageBodies(1_000);
  const layers = [[one], [], [shared, other]];
  t.deepEqual(
    [1, 150_000, Infinity].map((bytesMax) => bodies.take(layers, 0, bytesMax).next),
    [1, 2, null],
  );
  t.is(bodies.take(layers, 0, Infinity).body[1], bodies.take([[other, shared]], 0, Infinity).body[1]);
});

test('syncs are encoded only while the connection has room, and are refused after a long wait', async (t) => {
  const [link, clock] = [Promise.withResolvers<void>(), new ManualClock()];
  const { paced } = new SyncPacer({ flush: () => link.promise } as NatsConnection, clock.now);
  let encoded = 0;
  const sync = () =>
    paced(() => {
      encoded += 1;
      return new Uint8Array(serviceLimits.syncUnsentBytesMax / 4);
    });
  await Promise.all(Array.from({ length: 4 }, sync));
  const early = sync();
  clock.advance(serviceLimits.syncWaitMsMax + 1);
  const late = sync();
  t.is(encoded, 4);
  link.resolve();
  await t.throwsAsync(early, { code: 'overloaded' });
  await late;
  t.is(encoded, 5);
});
