/** How alarms are logged, published and listed, and that they end when their condition does. */
import test from 'ava';
import { LocalReplica } from '../../../../../../node/server/cluster/replica/local-replica.js';
import { DiskNews } from '../../../../../../node/server/cluster/watch/disk.js';
import type { Watches } from '../../../../../../node/server/cluster/watch/index.js';
import { type ServiceDeps, Services } from '../../../../../../node/server/controller/services.js';
import { Log } from '../../../../../../node/server/log/index.js';
import { metaAt } from '../../../../../core/storage/model-store-contract.js';
import { clockAt, fakeContext } from '../../../../../support/context.js';
import { ManualClock } from '../../../../../system/router/support/manual-clock.js';

/** A controller with an alarm about each of `count` other controllers. */
function withAlarms(count: number) {
  const logged: string[] = [];
  const { alarms } = fakeContext({
    log: new Log({ clock: clockAt(() => 0), write: (line) => void logged.push(JSON.parse(line).found) }),
  });
  const raise = (code: 'foreign-cluster' | 'gate-closed', message: string): void =>
    alarms.raise(message, { code, severity: 'error', message, remedy: '' });
  for (let number = 1; number <= count; number += 1) raise('foreign-cluster', `n${number}`);
  return { alarms, raise, logged, listed: () => alarms.list().map(({ message }) => message) };
}

test('an alarm that does not fit in the status is logged once, and is listed when there is room', (t) => {
  const { alarms, raise, logged, listed } = withAlarms(65);
  raise('foreign-cluster', 'n65');
  t.deepEqual(logged.slice(63), ['n64', 'n65']);
  t.is(listed().length, 64);
  alarms.clear('n1');
  t.deepEqual(listed(), logged.slice(1));
});

test('many alarms with one code do not hide an alarm with another code', (t) => {
  const { raise, listed } = withAlarms(64);
  raise('gate-closed', 'lost');
  t.true(listed().includes('lost'));
  t.is(listed().length, 64);
});

test('an alarm beyond the limit of stored alarms is logged, but not listed', (t) => {
  const { raise, logged, listed } = withAlarms(1_000);
  raise('gate-closed', 'lost');
  t.is(logged.at(-1), 'lost');
  t.false(listed().includes('lost'));
});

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
  new Services(context, { watches, api: { setServing: () => undefined } } as unknown as ServiceDeps).stop();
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
