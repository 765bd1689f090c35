/** A backup directory that cannot be read may contain the backups of an earlier cluster, so founding waits for it. */
import test from 'ava';
import type { NatsConnection } from '../../../../../../messaging/nats/connection.js';
import { Bootstrapper, type BootstrapperDeps } from '../../../../../../node/server/cluster/start/bootstrap-expect.js';
import { EarlierCluster } from '../../../../../../node/server/cluster/start/earlier-cluster.js';
import type { Context } from '../../../../../../node/server/context/index.js';
import type { Notes } from '../../../../../../node/storage/index.js';
import { nodeStatus } from '../../../../../core/workflows/world.js';
import { clockAt, fakeContext } from '../../../../../support/context.js';
import { ManualClock } from '../../../../../system/router/support/manual-clock.js';

const denied = () => Promise.reject(new Error('EACCES: permission denied'));
const backup = { path: '/backups/test-n1-1.snapshot', name: 'test-n1-1.snapshot' };

/** Starts a blank controller whose backup directory is listed by `folder.list`. */
function blankController(list: () => Promise<readonly unknown[]>) {
  const time = new ManualClock();
  const notes: Notes = {};
  const folder = { list, run: () => folder.list(), close: () => undefined };
  const handlers = new Map<string, (error: null, message: { subject: string }) => void>();
  const subscribe = (subject: string, { callback }: { callback: () => void }) => {
    handlers.set(subject, callback);
    return { unsubscribe: () => undefined };
  };
  const context = fakeContext({
    config: { bootstrapExpect: 3, backup: { directory: '/backups' } },
    routerHeartbeatMs: 1_000,
    clock: { ...clockAt(time.now), after: (delayMs, call) => time.after(delayMs, call) },
    connection: { subscribe } as unknown as NatsConnection,
    storage: { raft: { notes: () => notes, note: (changes) => void Object.assign(notes, changes) } },
    openBackupFolder: (() => folder) as unknown as Context['openBackupFolder'],
  });
  const earlier = new EarlierCluster(context, { board: { onStatus: () => () => undefined } });
  const report = { status: () => nodeStatus('n1', 'blank', null) };
  const bootstrapper = new Bootstrapper(context, { earlier, report } as BootstrapperDeps);
  earlier.start();
  /** Lets the directory be read again, and returns the messages of the alarms. */
  const later = async (): Promise<string> => {
    await new Promise(setImmediate);
    time.advance(10_000);
    await new Promise(setImmediate);
    earlier.report();
    return context.alarms
      .list()
      .map(({ message }) => message)
      .join();
  };
  return { earlier, handlers, folder, later, promise: () => bootstrapper.promise('n0', { clusterId: 'new' }) };
}

test('founding waits, with an alarm, until the backup directory can be read', async (t) => {
  const { earlier, folder, later, promise } = blankController(denied);
  t.regex(await later(), /\/backups.*EACCES/);
  t.false(earlier.hasSearched);
  t.throws(promise, { code: 'cluster-exists' });
  folder.list = async () => [];
  t.is(await later(), '');
  t.true(earlier.hasSearched);
  t.notThrows(promise);
});

test('an unreadable backup delays founding, and counts as evidence of an earlier cluster once it can be read', async (t) => {
  const { earlier, folder, later } = blankController(async () => [{ ...backup, manifest: null, problem: 'EACCES' }]);
  t.regex(await later(), /test-n1-1\.snapshot.*EACCES/);
  t.false(earlier.hasSearched);
  folder.list = async () => [{ ...backup, manifest: { clusterName: 'test' }, problem: null }];
  t.regex(await later(), /is a backup of it/);
});

test('a controller does not agree to found a cluster while it is still reading its backup directory', (t) => {
  t.throws(blankController(() => new Promise(() => undefined)).promise, { code: 'cluster-exists' });
});

test('an operator can allow founding although the backup directory cannot be read', async (t) => {
  const { earlier, later, promise } = blankController(denied);
  t.not(await later(), '');
  earlier.overrule();
  t.is(await later(), '');
  t.true(earlier.hasSearched);
  t.notThrows(promise);
});

test('the keepalive of an idle router is evidence of an earlier cluster', async (t) => {
  const { handlers, later, promise } = blankController(async () => []);
  handlers.get('quorate.test.router.*.hello.$alive')?.(null, { subject: 'quorate.test.router.edge-1.hello.$alive' });
  t.regex(await later(), /router edge-1 follows it/);
  t.throws(promise, { code: 'cluster-exists' });
});
