/** A console that has just started shows the last minutes, which it gets from the controllers. */
import test from 'ava';
import { slots } from '../../../../../../console/tui/state/data/series.js';
import { historyRetryMs } from '../../../../../../console/tui/state/limits.js';
import { shownRows } from '../../../../../../console/tui/state/lists/rows.js';
import { reduceAll } from '../../../../../../console/tui/state/reduce.js';
import { initialState, type State } from '../../../../../../console/tui/state/state.js';
import { QuorateError } from '../../../../../../messaging/wire/errors.js';
import type { QuorateEvent } from '../../../../../../messaging/wire/schemas/events.js';
import { RecentMetrics } from '../../../../../../node/server/history/recent-metrics.js';
import {
  answerOf,
  clusterEvent,
  freshState,
  keys,
  routerEvent,
  startAt,
  stateAfter,
  statusOf,
  tick,
} from '../../../../../ui/console/fixtures.js';
import { frameOf } from '../../../../../ui/console/frame.js';
import { scenes } from '../../../../../ui/console/scenes.js';

const protocol = { min: 1, max: 6 };
const second = Math.floor(startAt / 1_000);
const request = { verb: 'metrics.recent', node: 'n1', params: {} } as const;

function hearing(...ids: readonly string[]): State {
  const { cluster, operator, version, nonce, locked, theme, colorDepth, size } = freshState();
  const state = initialState({ now: startAt, cluster, operator, version, nonce, locked, theme, colorDepth, size });
  return stateAfter(state, ...ids.map((id) => ({ type: 'status', status: statusOf(id, { protocol }) }) as const));
}

function askedForMetrics(state: State, now: number): readonly string[] {
  return reduceAll(state, [tick(now)])[1].flatMap((effect) =>
    effect.type === 'request' && effect.request.verb === 'metrics.recent' ? [effect.request.node] : [],
  );
}

test('a controller keeps one sample a second for 15 minutes, and the console draws them with their gaps', (t) => {
  let nowMs = 0;
  const recent = new RecentMetrics({ nodeId: 'n1', clock: { monotonicMs: () => nowMs } });
  for (; nowMs < 1_200_000; nowMs += 250) {
    const isPaused = nowMs >= 1_100_000 && nowMs < 1_110_000;
    if (!isPaused) recent.note(statusOf('n1', { raft: { commit: nowMs / 50 } }));
    recent.note(statusOf('n2', { raft: { commit: 0 } }));
  }
  const answer = recent.answer();
  t.is(answer.agesMs.length, 891);
  const state = stateAfter(hearing('n1'), answerOf('metrics.recent', request, answer));
  const commits = state.nodes.get('n1')?.measured.series.commits ?? [];
  t.deepEqual(slots(commits, second - 1, 3), [20, 20, 20]);
  t.deepEqual(slots(commits, second - 800, 1), [20]);
  t.deepEqual(slots(commits, second - 93, 3), [null, null, null]);
});

test('recent metrics are requested from the leader first, and requested again only after a transient failure', (t) => {
  const state = hearing('n3', 'n1');
  t.deepEqual(askedForMetrics(state, startAt), ['n1']);
  const after = (code: 'timeout' | 'nats-refused'): State => {
    const outcome = { ok: false, error: new QuorateError(code).toWire() } as const;
    return stateAfter(state, tick(startAt), { type: 'answer', verb: 'metrics.recent', request, outcome });
  };
  t.deepEqual(askedForMetrics(after('nats-refused'), startAt + 1), ['n3']);
  const askedLater = (code: 'timeout' | 'nats-refused', afterMs: number) => {
    // A new status keeps the leader from counting as silent.
    const status = statusOf('n1', { protocol, sequence: 1_000 });
    const waited = stateAfter({ ...after(code), now: startAt + afterMs }, { type: 'status', status });
    return askedForMetrics(waited, startAt + afterMs);
  };
  t.deepEqual(askedLater('timeout', historyRetryMs - 1), []);
  t.deepEqual(askedLater('timeout', historyRetryMs), ['n1']);
  t.false(askedLater('nats-refused', historyRetryMs).includes('n1'));
});

function withAnswers(frequent: readonly QuorateEvent[], more: boolean): State {
  const rare = [clusterEvent('leadership.gained', 60_000), clusterEvent('member.added', 3_600_000)];
  const answer = (events: readonly QuorateEvent[], isCut: boolean) =>
    answerOf('history.list', { verb: 'history.list', params: {} }, { events: [...events], more: isCut, keptSince: 0 });
  return stateAfter(hearing('n1'), tick(startAt), answer(rare, false), answer(frequent, more), answer([], false));
}

test('events of the last 15 minutes are listed once', (t) => {
  const offline = routerEvent('edge-1', false, 10_000);
  const state = stateAfter(withAnswers([offline], false), { type: 'events', events: [offline] });
  t.deepEqual(
    state.events.rows.map(({ type }) => type),
    ['router-offline', 'leadership.gained'],
  );
});

const historyRequest = { verb: 'history.list', params: {} } as const;
const historyRead = answerOf('history.list', historyRequest, { events: [], more: false, keptSince: 0 });
const historyFailed = {
  type: 'answer',
  verb: 'history.list',
  request: historyRequest,
  outcome: { ok: false, error: new QuorateError('timeout').toWire() },
} as const;

function asksForHistory(state: State, now: number): boolean {
  const [, effects] = reduceAll(state, [{ type: 'status', status: statusOf('n1', { protocol }) }, tick(now)]);
  return effects.some((effect) => effect.type === 'request' && effect.request.verb === 'history.list');
}

test('if any request for the history fails, the error is shown and the history is soon read again', (t) => {
  for (const answers of [
    [historyFailed, historyRead, historyRead],
    [historyRead, historyRead, historyFailed],
  ]) {
    const state = stateAfter(hearing('n1'), tick(startAt), ...answers);
    t.is(state.history.error?.code, 'timeout');
    t.notRegex(frameOf(stateAfter(state, ...keys('0'))), /No events? /u);
    t.notRegex(frameOf(stateAfter(state, ...keys(':', ...'incidents', 'enter'))), /no incident/iu);
    t.true(asksForHistory(state, startAt + historyRetryMs));
    t.is(stateAfter(state, tick(startAt + historyRetryMs), historyRead, historyRead, historyRead).history.error, null);
  }
});

test('after a reconnect, the history is read at once, but a failed read is repeated only after a pause', (t) => {
  const read = stateAfter(hearing('n1'), tick(startAt), historyRead, historyRead, historyRead, tick(startAt + 1));
  const back = stateAfter(read, { type: 'connection', up: false }, { type: 'connection', up: true });
  t.true(asksForHistory(back, startAt + 2));
  const failed = stateAfter(back, tick(startAt + 2), historyFailed, historyFailed, historyFailed);
  t.false(asksForHistory(failed, startAt + 3));
  t.true(asksForHistory(failed, startAt + 2 + historyRetryMs));
});

test(':incidents lists incidents, and no single events', (t) => {
  const state = scenes['incidents']?.({ columns: 80, rows: 24 }) ?? freshState();
  t.is(state.view.places.at(-1)?.screen, 'incidents');
  t.deepEqual(
    shownRows(state, 'incidents').rows.map(({ title }) => title),
    ['leader lost'],
  );
});
