/** Tests the queue of the apply handler, and the rate and wording of reports, without a cluster. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import test from 'ava';
import { Applier, type ApplyHandler } from '../../../../../../messaging/clients/router/apply/applier.js';
import { routerLimits } from '../../../../../../messaging/clients/router/limits.js';
import { ReportPacer } from '../../../../../../messaging/clients/router/program/report-pacer.js';
import type { Position, RouterChange } from '../../../../../../messaging/index.js';
import { applyStateOf, rolloutText } from '../../../../../../messaging/rules/rollout/reports.js';
import { appliedSchema } from '../../../../../../messaging/wire/schemas/rollout.js';
import { eventually } from '../../../../../support/wait.js';
import { ManualClock } from '../../../../../system/router/support/manual-clock.js';

const at = (index: number): Position => ({ timeline: { id: 'first', epoch: 1 }, indexType: 'raft', index });

function applierOf(handler: ApplyHandler) {
  const clock = new ManualClock();
  const logged: string[] = [];
  const applier = new Applier({ handler, clock, onProgress() {}, onRejected: (_, reason) => logged.push(reason) });
  const change = (id: string, index: number, type: RouterChange['type'] = 'updated'): void => {
    const entity = { kind: 'service', id, name: id, version: index, createdAt: 1, updatedAt: 1, tags: {}, spec: {} };
    applier.push({ type, entity, position: at(index), source: 'event' });
    applier.reached(at(index));
  };
  return { applier, clock, logged, change };
}

test('a position is reported only after the handler has resolved, and changes never overlap', async (t) => {
  const running: (() => void)[] = [];
  const { applier, change } = applierOf(() => new Promise<void>((resolve) => running.push(resolve)));
  change('a', 1);
  change('b', 2);
  await nextTurn();
  t.deepEqual([running.length, applier.report().position], [1, null]);
  running[0]?.();
  await nextTurn();
  t.deepEqual([running.length, applier.report().position], [2, at(1)]);
});

test('any value that a handler throws is converted to a short rejection reason', async (t) => {
  for (const [thrown, reason] of [
    [{ message: '', errors: [new Error('connect ECONNREFUSED ::1:80')] }, 'connect ECONNREFUSED ::1:80'],
    [Object.assign(new Error('replaced'), { message: { status: 500 }, code: 'E_HTTP' }), 'E_HTTP'],
    [{ message: 'of another realm' }, 'of another realm'],
    [`${'x'.repeat(255)}😀`, `${'x'.repeat(255)}\ufffd`],
    [null, 'the handler gave no reason'],
  ]) {
    const { logged, change } = applierOf(() => Promise.reject(thrown));
    change('a', 1);
    await nextTurn();
    t.deepEqual(logged, [reason]);
  }
});

test('a rejection does not block later changes, and is cleared by an accepted version or a deletion', async (t) => {
  const { applier, change } = applierOf(({ type, entity }) => {
    if (entity.version < 4 && entity.id !== 'good' && type !== 'deleted') throw new Error(`${entity.id} is bad`);
  });
  change('a', 1);
  change('b', 2);
  change('good', 3);
  await nextTurn();
  t.like(applier.report(), {
    position: at(3),
    rejectedCount: 2,
    rejected: [
      { kind: 'service', id: 'b', version: 2, position: at(2), reason: 'b is bad' },
      { kind: 'service', id: 'a', version: 1, position: undefined, reason: 'a is bad' },
    ],
  });
  change('a', 4);
  change('b', 5, 'deleted');
  await nextTurn();
  t.deepEqual(applier.report().rejected, []);
  t.like(applier.report(), {
    position: at(5),
    replaced: [
      { id: 'b', version: 2 },
      { id: 'a', version: 1 },
    ],
  });
});

test('a rejected change is retried with backoff until it is applied, and is logged once', async (t) => {
  const offeredAt: number[] = [];
  const { applier, change, clock, logged } = applierOf(() => {
    offeredAt.push(clock.now() / 1_000);
    if (offeredAt.length < 8) throw new Error('busy');
  });
  change('a', 1);
  for (let second = 0; second < 200; second += 1) {
    await nextTurn();
    clock.advance(1_000);
  }
  t.deepEqual(offeredAt, [0, 1, 3, 7, 15, 31, 61, 91]);
  t.deepEqual([logged, applier.report().rejectedCount], [['busy'], 0]);
});

test('a requested retry does not wait for the backoff', async (t) => {
  const { applier, change } = applierOf(() => Promise.reject(new Error('busy')));
  change('a', 1);
  await nextTurn();
  applier.retry();
  await nextTurn();
  t.like(applier.report().rejected, [{ attempts: 2, retriedAt: at(1) }]);
});

test('whatever the handler throws, and however often, the report stays valid and small', async (t) => {
  const thrown = [undefined, 'text', ' ', new Error('x'.repeat(100_000))];
  const { applier, change } = applierOf(({ entity }) => Promise.reject(thrown[entity.version % 4]));
  for (let index = 1; index <= 100; index += 1) change(`s${index}`, index);
  await nextTurn();
  const { rejected, rejectedCount } = appliedSchema.parse(applier.report());
  t.deepEqual([rejected.length, rejectedCount, rejected[0]?.id], [16, 100, 's100']);
  t.deepEqual(
    rejected.slice(0, 4).map(({ reason }) => reason),
    ['the handler gave no reason', 'x'.repeat(256), 'the handler gave no reason', 'text'],
  );
});

test('a handler that falls far behind gets the newest change of each entity', async (t) => {
  const newest = new Map<string, number>();
  let calls = 0;
  const { applier, change } = applierOf(({ entity }) => {
    calls += 1;
    newest.set(entity.id, entity.version);
  });
  const last = 2 * routerLimits.iterationBehindMax;
  change('once', 1);
  for (let index = 2; index <= last; index += 1) change(`s${index % 2}`, index);
  await eventually(() => applier.report().position?.index === last, { what: 'the last position' });
  t.deepEqual(Object.fromEntries(newest), { once: 1, s0: last, s1: last - 1 });
  t.true(calls <= routerLimits.iterationBehindMax);
  t.true((applier.report().completeAfter?.index ?? 0) > last / 2, 'the skipped versions are not reported as applied');
});

test('reports are prompt after a quiet time, rare under constant changes, and absent when idle', (t) => {
  const clock = new ManualClock();
  let sent = 0;
  const pacer = new ReportPacer(clock, () => {
    sent += 1;
    pacer.sent();
  });
  for (let step = 0; step < 6_000; step += 1) {
    pacer.changed();
    clock.advance(10);
  }
  t.true(sent < 20, `${sent} reports in a minute`);
  const before = sent;
  pacer.changed();
  pacer.hurry();
  clock.advance(50);
  t.is(sent, before + 1);
  clock.advance(60_000);
  t.is(sent, before + 1);
  pacer.changed();
  clock.advance(50);
  t.is(sent, before + 2);
});

test('the report of a change for many routers is held back, within a limit, unless a controller asks for it', (t) => {
  const sentAtMs = (delayMs: number, isHurried = false): number[] => {
    const clock = new ManualClock();
    const times: number[] = [];
    const pacer = new ReportPacer(clock, () => times.push(clock.now()));
    pacer.hold(delayMs);
    pacer.changed();
    if (isHurried) pacer.hurry();
    clock.advance(60_000);
    return times;
  };
  t.deepEqual([sentAtMs(1_000), sentAtMs(1e9), sentAtMs(1_000, true)], [[1_525], [3_775], [25]]);
});

test('a router that sends no apply reports is shown as received, never as applied', (t) => {
  const applied = (index: number, rejectedCount = 0) => ({ position: at(index), rejected: [], rejectedCount });
  t.deepEqual(
    [undefined, applied(5), applied(4), applied(5, 1)].map((each) =>
      applyStateOf({ applied: each, position: at(5), inSync: true }),
    ),
    ['received', 'applied', 'pending', 'rejected'],
  );
  t.is(applyStateOf({ applied: applied(5), position: at(5), inSync: false }), 'pending');
});

test('the summary of a rollout groups equal reasons, and counts the routers that it does not name', (t) => {
  const rejections = ['a', 'b', 'c', 'd', 'e'].map((router) => {
    return { router, kind: 'config', id: 'x', name: 'x', reason: router === 'b' ? 'no memory' : 'port in use' };
  });
  const counts = { applied: 1_200, received: 1, rejected: 30, pending: 0, offline: 5 };
  t.is(
    rolloutText({ position: at(1), counts, rejections, pending: [], offline: ['v', 'w', 'x', 'y', 'z'] }),
    '1,200 applied, 1 received, 30 rejected (a, c, d: port in use; b: no memory; and 26 more), 5 offline (v, w, x and 2 more)',
  );
});
