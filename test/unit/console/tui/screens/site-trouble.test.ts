/** The screens show at a glance which site is in trouble. */
import test from 'ava';
import { reasonsOf } from '../../../../../console/tui/state/actions/quick-fixes.js';
import { rolloutRows } from '../../../../../console/tui/state/lists/rollout-rows.js';
import type { State } from '../../../../../console/tui/state/state.js';
import type { RouterView } from '../../../../../messaging/wire/schemas/router.js';
import { healthyState, statusOf } from '../../../../ui/console/fixtures.js';
import { afterRollout, fleet, following, stagedView, watchingStages } from '../../../../ui/console/fleet-fixtures.js';
import { frameOf } from '../../../../ui/console/frame.js';

const report = stagedView.progress?.routers;
const withFirst = (state: State, applied: Partial<NonNullable<RouterView['applied']>>): State => ({
  ...state,
  routers: {
    ...state.routers,
    views: fleet.map((view, at) =>
      at === 0 && view.applied ? { ...view, applied: { ...view.applied, ...applied } } : view,
    ),
  },
});

test('a failed rollout shows its message, and first the router on which it has failed', (t) => {
  const state = following(afterRollout({ message: 'Open port 8443', failedOn: ['edge-1'], stage: 1 }), report);
  t.like(rolloutRows(state), [{ id: 'edge-1', detail: 'canary; the rollout failed here' }, { id: 'edge-2' }]);
  t.regex(frameOf(state), /Open port 8443/);
  t.like(rolloutRows(following(afterRollout({ failedOn: ['edge-2'] }), report)), [
    { id: 'edge-2', detail: 'the rollout failed here: does not report what it applies' },
  ]);
});

test('a reason that does not fit ends with a mark', (t) => {
  const frameWith = (reason: string) => frameOf(following(afterRollout({ reason }), report));
  t.regex(frameWith(`edge-2: ${'long '.repeat(100)}`), /long long [a-z ]*…/);
  t.notRegex(frameWith('edge-2: short'), /short.*…/);
});

test('a running rollout marks its canary, and does not call a drifted site healthy', (t) => {
  const rowOf = (drift: string[]) =>
    frameOf(watchingStages(withFirst(healthyState(), { drift, health: { healthy: true } })))
      .split('\n')
      .find((line) => line.includes('edge-1'));
  t.regex(rowOf([]) ?? '', /healthy.*canary/);
  t.regex(rowOf(['/etc/web.conf']) ?? '', /drifted.*canary/);
});

test('a router that rejects a change ranks above a single voter', (t) => {
  const { raft, members } = statusOf('n1');
  const alone = statusOf('n1', {
    routers: { online: 5, known: 5, rejecting: 3 },
    members: members.slice(0, 1),
    raft: { progress: [], configuration: raft?.configuration && { ...raft.configuration, voters: ['n1'] } },
  });
  t.deepEqual(
    reasonsOf(healthyState(undefined, [alone])).map(({ code }) => code),
    ['change-rejected', 'single-voter'],
  );
});

test('a running rollout does not put an ill router of a later stage before its canary', (t) => {
  const state = watchingStages(healthyState());
  const waiting = rolloutRows(state).at(-1) ?? t.fail();
  t.is(waiting.state, 'waiting');
  const [ill = t.fail()] = withFirst(state, { health: { healthy: false } }).routers.views;
  const views = [...state.routers.views, { ...ill, id: waiting.id }];
  t.like(rolloutRows({ ...state, routers: { ...state.routers, views } }).at(-1), {
    id: waiting.id,
    health: { healthy: false },
  });
});

test('the overview of a large fleet shows the health of its routers whole, also beside the events', (t) => {
  const ill = withFirst(healthyState(), { health: { healthy: false } });
  const [view = t.fail()] = ill.routers.views;
  const views = Array.from({ length: 100 }, (_, at) => ({ ...view, id: `shop-${at}` }));
  const state = { ...ill, routers: { ...ill.routers, views }, size: { columns: 120, rows: 40 } };
  t.regex(frameOf(state), /Routers .* Events .*\n.*\n +shop-0 .*✖ unhealthy/);
});
