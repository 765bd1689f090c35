/** How alarms are logged, published and listed, and that they end when their condition does. */
import test from 'ava';
import { type ServiceParts, Services } from '../../../node/server/controller/services.js';
import { LocalReplica } from '../../../node/server/replica/local-replica.js';
import { DiskNews } from '../../../node/server/watch/disk.js';
import type { Watches } from '../../../node/server/watch/index.js';
import { metaAt } from '../../core/storage/model-store-contract.js';
import { clockAt, fakeContext } from '../../support/context.js';
import { ManualClock } from '../router/support/manual-clock.js';

/** A controller whose disk is full. */
function withFullDisk() {
  const time = new ManualClock();
  const meta = { ...metaAt(1), position: { ...metaAt(1).position, indexType: 'legacy' as const } };
  const context = fakeContext({
    clock: { ...clockAt(time.now), after: (delayMs, call) => time.after(delayMs, call) },
    storage: { raft: {}, model: { meta: () => meta } },
  });
  const watches = { disk: new DiskNews(context) } as Watches;
  watches.disk.changed(true);
  return { time, context, watches, codes: () => context.alarms.list().map(({ code }) => code) };
}

test('storage-full ends although the services stop just after the disk has room again', (t) => {
  const { time, context, watches, codes } = withFullDisk();
  watches.disk.changed(false);
  new Services(context, { watches, api: { setServing: () => undefined } } as unknown as ServiceParts).stop();
  t.deepEqual(codes(), ['storage-full']);
  time.advance(3_000);
  t.deepEqual(codes(), []);
});

test('storage-full ends after the replica is replaced, unless the new replica also finds the disk full', (t) => {
  for (const isStillFull of [false, true]) {
    const { time, context, watches, codes } = withFullDisk();
    new LocalReplica(context, watches).createStandalone();
    if (isStillFull) watches.disk.changed(true);
    time.advance(3_000);
    t.deepEqual(codes(), isStillFull ? ['storage-full'] : []);
  }
});
