/** Trouble stays in sight on a small screen, among many events, and without a leader. */
import test from 'ava';
import { shownRows } from '../../../../../console/tui/state/lists/rows.js';
import { reduceAll } from '../../../../../console/tui/state/reduce.js';
import type { RouterView } from '../../../../../messaging/wire/schemas/router.js';
import {
  answerOf,
  at,
  clusterEvent,
  entityOf,
  healthyState,
  keys,
  noQuorumState,
  routerOf,
  sevenState,
  startAt,
  stateAfter,
  statusOf,
  tick,
} from '../../../../ui/console/fixtures.js';
import { frameOf } from '../../../../ui/console/frame.js';

const small = { columns: 80, rows: 24 };
const applied = { position: at(1), rejected: [], rejectedCount: 0 };
const troubles: Record<string, Partial<RouterView>> = {
  'is offline': { online: false },
  'is stuck': { stuck: true },
  'holds a model that differs': { contents: 'differs' },
  'rejects a change': { applied: { ...applied, rejectedCount: 1 } },
  'is unhealthy': { applied: { ...applied, health: { healthy: false } } },
};

for (const [title, trouble] of Object.entries(troubles))
  test(`a router that ${title} is listed before the healthy ones`, (t) => {
    const routers = [...Array.from({ length: 40 }, (_, n) => routerOf(`edge-${n}`)), routerOf('zurich', trouble)];
    const answer = answerOf('routers.list', { verb: 'routers.list', params: {} }, { routers, more: false });
    const state = stateAfter(healthyState(small), tick(startAt + 2_000), answer);
    for (const key of ['1', '3']) t.regex(frameOf(stateAfter(state, ...keys(key))), /zurich.*\n.*edge-0/u);
  });

test('a damaged controller comes first only where the list may be cut off', (t) => {
  const status = statusOf('n7', { state: 'damaged', sequence: 999 });
  const first = (rows: number) =>
    shownRows(stateAfter(sevenState({ columns: 80, rows }), { type: 'status', status }), 'overview.members').rows[0]
      ?.id;
  t.deepEqual([first(24), first(60)], ['n7', 'n1']);
});

test('the enabled features share one line of the overview', (t) => {
  const events = Array.from({ length: 16 }, (_, n) => clusterEvent('gate.raised', n));
  const frame = frameOf(stateAfter(healthyState(), { type: 'events', events }));
  t.regex(frame, /\[\+\] 16 features were enabled/u);
  t.notRegex(frame, /gate\.raised/u);
});

test('without a leader, the model is read from a member and marked as stale', (t) => {
  const [reading, [effect]] = reduceAll(noQuorumState(), keys('4'));
  if (effect?.type !== 'request' || effect.request.verb !== 'model.list') throw new Error('nothing was asked');
  t.true(effect.request.params.stale);
  const page = { entities: [entityOf('router', 'zurich')], position: at(5), more: false };
  t.regex(
    frameOf(stateAfter(reading, answerOf('model.list', effect.request, page))),
    /stale: no leader, read from n\d[\s\S]*zurich/u,
  );
  t.like(reduceAll(healthyState(), keys('4'))[1], [{ request: { node: undefined, params: { stale: undefined } } }]);
});
