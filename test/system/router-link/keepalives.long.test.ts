/** Keepalives between real router clients and the real router service, and the rules on both sides. */
import test, { type ExecutionContext } from 'ava';
import { realClock } from '../../../messaging/clients/router/clock.js';
import { CheckSchedule } from '../../../messaging/clients/router/connection/check-schedule.js';
import { HeartbeatFilter } from '../../../messaging/clients/router/connection/heartbeat-filter.js';
import { openConnection } from '../../../messaging/nats/connection.js';
import type { Applied } from '../../../messaging/wire/schemas/rollout.js';
import { type Heartbeat, heartbeatSchema } from '../../../messaging/wire/schemas/router.js';
import { keepaliveAddressee, subjectsOf } from '../../../messaging/wire/subjects.js';
import { Keepalives } from '../../../node/server/fleet/routers/presence/keepalives.js';
import { eventually } from '../../support/wait.js';
import { clusterName, type FakeClusterOptions } from '../router/support/fake-cluster.js';
import { ManualClock } from '../router/support/manual-clock.js';
import { installRunningTime } from '../router/support/running-time.js';
import { clusterFor, liveRouter } from '../router/support/watched.js';

installRunningTime();

const subjects = subjectsOf(clusterName);
const position = { timeline: { id: 'a', epoch: 1 }, indexType: 'raft', index: 1 } as const;
const idle: Heartbeat = {
  v: 1,
  router: 'r1',
  incarnation: 1,
  position,
  endpoints: position,
  controller: 'n1',
  protocolVersion: 10,
  version: '',
  counters: {},
};
const sum = { position, entitiesSum: '0'.repeat(64) };

const decisions: readonly (readonly [string, number | undefined, number, Partial<Heartbeat>, string])[] = [
  ['an idle router', 5_000, 4_500, {}, 'keepalive'],
  ['a router that asks for an answer', 5_000, 5_000, { quiet: true }, 'keepalive'],
  ['a router that has skipped the changes of others', 5_000, 5_000, { reachIndex: 9 }, 'keepalive'],
  ['a router without an agreement', undefined, 5_000, {}, 'heartbeat'],
  ['a router that was asked for its checksum', 5_000, 1, { sum }, 'heartbeat'],
  ['a router that has been idle for five minutes', 5_000, 300_000, {}, 'heartbeat'],
  ['a metered router within its interval', 60_000, 50_000, {}, 'nothing'],
  ['a metered router at the end of its interval', 60_000, 56_000, {}, 'keepalive'],
  ['a metered router that has changed', 60_000, 1, { position: { ...position, index: 2 } }, 'heartbeat'],
];
for (const [who, keepaliveMs, nowMs, change, expected] of decisions)
  test(`${who} sends: ${expected}`, (t) => {
    const [filter, session] = [new HeartbeatFilter(), { heartbeatMs: 5_000, keepaliveMs }];
    filter.pass(idle, session, 0);
    t.deepEqual(Object.keys(filter.pass({ ...idle, ...change }, session, nowMs) ?? { nothing: true }), [expected]);
  });

const failing = (reason: string): Partial<Applied> => ({ health: { healthy: false, reason } });
const healthy = { health: { healthy: true } };
const rejection = { kind: 'config', id: 'c', version: 2, reason: 'down' };
const troubles: readonly (readonly [string, (step: number) => Partial<Applied>, Partial<Applied>])[] = [
  ['a varying figure', (step) => failing(`"GET" failed after ${step} ms`), failing('the disk is full')],
  ['a varying word', (step) => failing(`request ${step.toString(36)} failed`), healthy],
  ['further attempts', (attempts) => ({ rejected: [{ ...rejection, attempts }] }), {}],
  ['flapping health', (step) => (step % 2 ? failing('down') : healthy), { rejected: [rejection] }],
];
for (const [trouble, reportAt, news] of troubles)
  test(`a metered router rarely reports ${trouble}, and still sends news at once`, (t) => {
    const [filter, session] = [new HeartbeatFilter(), { heartbeatMs: 5_000, keepaliveMs: 300_000 }];
    const pass = (report: Partial<Applied>, step: number) =>
      filter.pass({ ...idle, applied: { position, rejected: [], rejectedCount: 0, ...report } }, session, step * 5_000);
    const sent = [...Array(720).keys()].filter((step) => pass(reportAt(step), step) !== null);
    t.true(sent.length >= 12 && sent.length < 40, `${sent.length} in an hour`);
    t.not(reportAt(sent.at(-1) ?? 0), healthy);
    t.not(pass(news, 719), null);
  });

test('a new session does not renew the allowance for reports of the same trouble, but a retry does', (t) => {
  const filter = new HeartbeatFilter();
  const sentIn = (hellos: number, cause?: 'retry') => {
    filter.reset(cause);
    const reports = [...Array(10).keys()].map((ms) => ({
      position,
      rejected: [],
      rejectedCount: 0,
      health: { healthy: false, reason: `after ${ms} ms` },
    }));
    return reports.filter((applied) =>
      filter.pass({ ...idle, applied, counters: { hellos } }, { heartbeatMs: 5_000, keepaliveMs: 300_000 }, 0),
    ).length;
  };
  t.deepEqual([sentIn(1), sentIn(2), sentIn(2, 'retry')], [4, 1, 4]);
});

test('a keepalive stands only for the heartbeat that it names, and never repeats a checksum', (t) => {
  const keepalives = new Keepalives();
  keepalives.remember({ ...idle, serial: 2, sum });
  t.like(keepalives.heartbeatOf('r1', { v: 1, incarnation: 1, serial: 2 }), { position, sum: undefined });
  t.is(keepalives.heartbeatOf('r1', { v: 1, incarnation: 1, serial: 3 }), undefined);
  t.is(keepalives.heartbeatOf('r1', { v: 1, incarnation: 2, serial: 2 }), undefined);
});

test('the connection is checked with each keepalive, and also if none is sent', async (t) => {
  const clock = new ManualClock();
  const schedule = new CheckSchedule(clock);
  const hasEnded = (pause: Promise<void>) => Promise.race([pause, 'waiting']).then((first) => first !== 'waiting');
  const first = schedule.pause();
  schedule.sending(60_000);
  t.false(await hasEnded(first), 'a burst of reports needs one check');
  clock.advance(4_500);
  schedule.sending(60_000);
  t.true(await hasEnded(first));
  const second = schedule.pause();
  clock.advance(60_000);
  t.false(await hasEnded(second));
  clock.advance(12_000);
  t.true(await hasEnded(second));
});

async function observed(t: ExecutionContext, options?: FakeClusterOptions) {
  const cluster = await clusterFor(t, { heartbeatMs: 50, heartbeatsMissedMax: 1_000, ...options });
  const listener = await openConnection({ servers: [cluster.url], name: 'reader' });
  t.teardown(() => listener.close());
  const sent: string[] = [];
  const listen = (subject: string, kindOf: (body: { what: string }) => string) =>
    listener.subscribe(subject, { callback: (_error, message) => void sent.push(kindOf(message.json())) });
  listen(subjects.routerRequests('heartbeat'), (body) => (heartbeatSchema.safeParse(body).success ? 'whole' : 'bad'));
  listen(subjects.routerRequests('hello', keepaliveAddressee), () => 'keepalive');
  listen(subjects.routerDirect('r1'), ({ what }) => what);
  await listener.flush();
  const sendsOnly = (kind: string) =>
    eventually(() => sent.slice(-5).filter((each) => each === kind).length === 5, { what: kind, show: () => sent });
  const viewOn = (id: string) => cluster.controller(id).service?.routers()[0];
  return { cluster, sent, sendsOnly, viewOn };
}

test('a controller that has missed the heartbeat asks for it, and readers of heartbeats see only whole ones', async (t) => {
  const { cluster, sent, sendsOnly, viewOn } = await observed(t);
  await liveRouter(t, cluster, { version: '7' });
  await sendsOnly('keepalive');
  await cluster.kill('n3');
  await cluster.add('n3');
  await eventually(() => viewOn('n3')?.online && sent.includes('heartbeat-again'), { what: 'n3 to know the router' });
  t.like(viewOn('n3'), { version: '7', inSync: true });
  t.false(sent.includes('bad'));
});

test('keepalives reveal a lost change', async (t) => {
  const { cluster, sendsOnly } = await observed(t);
  const { client } = await liveRouter(t, cluster);
  await sendsOnly('keepalive');
  cluster.publishesChanges = false;
  cluster.put('service', 'web');
  t.truthy(await eventually(() => client.model.get('service', 'web'), { what: 'the change' }));
});

test('the answer to a keepalive saves a quiet router its hello', async (t) => {
  const { cluster, sent } = await observed(t);
  const { client } = await liveRouter(t, cluster, { modelAgeMaxMs: 12_000 });
  // The first keepalive after an accepted answer does not ask for another.
  await eventually(() => sent.join().includes('heard,keepalive,keepalive,keepalive'), { what: 'an answer' });
  t.is(client.counters.hellos, 1);
});

test('controllers can insist on whole heartbeats', async (t) => {
  const { cluster, sent, sendsOnly } = await observed(t, { fullHeartbeats: true });
  await liveRouter(t, cluster);
  await sendsOnly('whole');
  t.false(sent.includes('keepalive'));
});

test('a metered router reports a change, and answers a rollout, without waiting for its interval', async (t) => {
  const { cluster, sent, viewOn } = await observed(t);
  await liveRouter(t, cluster, { keepaliveMs: 300_000 });
  const { index } = cluster.put('service', 'web').position;
  await eventually(() => viewOn('n1')?.position?.index === index && viewOn('n1')?.keepaliveMs, { what: 'the report' });
  cluster.controller('n1').service?.reports.prompt(['r1'], 'heartbeat');
  await eventually(() => sent.join().includes('current,whole'), { what: 'the answer' });
  t.false(sent.includes('keepalive'));
});

test('a metered router rarely asks for controllers that stay away, and greets them when it hears of them', async (t) => {
  const { cluster } = await observed(t);
  // Each wait moves the clock on by an hour, and the long ones never end.
  let [skippedMs, isDown, longWaits] = [0, false, 0];
  const after = (ms: number, work: () => void) => {
    if (isDown) skippedMs += 3_600_000;
    if (isDown && ms > 250_000 && ms <= 300_000) longWaits += 1;
    return realClock.after(ms, work);
  };
  const clock = { ...realClock, now: () => realClock.now() + skippedMs, after };
  const { client } = await liveRouter(t, cluster, { keepaliveMs: 300_000, modelAgeMaxMs: 4_000, clock });
  await Promise.all(['n1', 'n2', 'n3'].map((id) => cluster.kill(id)));
  isDown = true;
  await eventually(() => longWaits > 0 && client.phase === 'greeting', { what: 'a long wait' });
  isDown = false;
  await cluster.add('n1');
  cluster.elect('n1');
  await t.notThrowsAsync(client.whenLive());
});
