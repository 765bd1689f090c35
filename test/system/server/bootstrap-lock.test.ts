/** Only one controller bootstraps a cluster, however slow the others are. */
import test from 'ava';
import { openConnection } from '../../../messaging/nats/connection.js';
import { BootstrapLock } from '../../../node/server/start/bootstrap-lock.js';
import { nodeStatus } from '../../core/workflows/world.js';
import { fakeContext } from '../../support/context.js';
import { startNatsServer } from '../../support/nats.js';

/** A clock whose timers fire at once, so that no test waits for a timeout. */
function hurriedClock() {
  let now = 0;
  const after = (delayMs: number, call: () => void): (() => void) => {
    now += 1_000 * delayMs;
    setImmediate(call);
    return () => undefined;
  };
  return { now: () => now, monotonicMs: () => now, after, every: () => () => undefined };
}

test('only one controller at a time can hold the bootstrap lock', async (t) => {
  const nats = await startNatsServer();
  const connect = async (name: string) => {
    const connection = await openConnection({ servers: [nats.url], name, noEcho: true });
    t.teardown(() => connection.close());
    return connection;
  };
  const lockOf = async (nodeId: string) => {
    const connection = await connect(nodeId);
    const context = fakeContext({ cluster: 'c', nodeId, clock: hurriedClock(), connections: { control: connection } });
    const status = () => ({ ...nodeStatus(nodeId, 'starting', null), clusterId: null });
    const bootstrapLock = new BootstrapLock(context, { report: { status } });
    bootstrapLock.take();
    await connection.flush();
    return bootstrapLock;
  };
  const first = await lockOf('n1');
  await first.hold();
  const second = await lockOf('n2');
  await t.throwsAsync(second.hold(), { message: /^n1 is beginning a cluster of this name$/ });
  second.release();
  first.release();

  const hung = await connect('n3');
  const silence = hung.subscribe('quorate.c.api.leader.*.status.get', { callback: () => undefined });
  await hung.flush();
  const fourth = await lockOf('n4');
  await t.throwsAsync(fourth.hold(), { message: /and does not answer$/ });
  silence.unsubscribe();
  await hung.flush();
  await fourth.hold();
  await t.throwsAsync((await lockOf('n4')).hold(), { message: /^another controller named n4 is starting$/ });
  await nats.stop();
});
