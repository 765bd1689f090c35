/** The evidence from routers that begins a new timeline, and how often one router can cause that. */
import test from 'ava';
import type { Position } from '../../messaging/index.js';
import { epochStepMax, isBeyond, LostHistory } from '../../node/server/leader/lost-history.js';
import type { RouterModelReader, RouterService } from '../../node/server/routers/index.js';

const at = (index: number, epoch = 1, id = `t${epoch}`): Position => ({
  ...{ timeline: { id, epoch }, indexType: 'raft', index },
});

test('a position is beyond a history where that never was', (t) => {
  t.false(isBeyond(at(10), at(10)));
  t.true(isBeyond(at(11), at(10)), 'further than its end');
  t.true(isBeyond(at(5, 1, 'other'), at(10)), 'another history of the same epoch');
  t.true(isBeyond(at(5, 5), at(10)), 'a later one');
  t.false(isBeyond(at(500, 1), at(10, 2)), 'an earlier one: the router is coming over');
  t.false(isBeyond(at(5, 2 + epochStepMax), at(10)), 'a claim that would use up the numbers');
});

test('one router begins a timeline once a day, whatever it claims, and none while it must wait', async (t) => {
  let now = 0;
  let held = at(10);
  let claimed = at(20);
  let mustWait = true;
  const begun: number[] = [];
  const routers = {
    positions: () => [{ id: 'liar', position: claimed, isInherited: true }],
    routers: () => [],
    askReports: () => undefined,
    reportOf: () => null,
    hasLeft: () => false,
  } satisfies Partial<RouterService>;
  const history = new LostHistory({
    clock: { now: () => now, monotonicMs: () => now, after: () => () => undefined, every: () => () => undefined },
    log: { warn: () => undefined },
    alarms: { raise: () => undefined, clear: () => undefined },
    events: { cluster: () => undefined },
    reader: { position: () => held } as RouterModelReader,
    routers: () => routers as unknown as RouterService,
    barrier: async () => undefined,
    mustWait: () => mustWait,
    replica: {
      propose: (_data, done) => {
        const epoch = Math.max(held.timeline.epoch, claimed.timeline.epoch) + 1;
        begun.push(epoch);
        held = at(30, epoch);
        const outcome = { type: 'timeline', index: 30, timeline: held.timeline } as const;
        done({ ok: true, entry: { index: 30, term: 1, outcome } });
      },
    },
  });
  history.start();
  now = 10_000;
  await history.look();
  t.deepEqual(begun, []);
  t.is(history.contentsOf({ id: 'liar', position: claimed, isInherited: true }), 'differs', 'known meanwhile');
  t.is(history.contentsOf({ id: 'other', position: held, isInherited: true }), 'checking');
  t.is(history.contentsOf({ id: 'other', position: held, isInherited: false }), undefined);
  mustWait = false;
  await history.look();
  t.deepEqual(begun, [2]);
  for (let hour = 1; hour <= 23; hour += 1) {
    now = 10_000 + hour * 3_600_000;
    claimed = at(1_000, held.timeline.epoch + 7);
    await history.look();
  }
  t.deepEqual(begun, [2]);
  now += 2 * 3_600_000;
  await history.look();
  t.is(begun.length, 2);
});
