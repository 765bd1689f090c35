/** Many writes neither flood the lists of events, nor hide an earlier change. */
import test from 'ava';
import { changesPollMs, eventsMax } from '../../../../../../console/tui/state/limits.js';
import { shownRows } from '../../../../../../console/tui/state/lists/rows.js';
import type { Message, Request } from '../../../../../../console/tui/state/messages.js';
import { reduceAll } from '../../../../../../console/tui/state/reduce.js';
import type { State } from '../../../../../../console/tui/state/state.js';
import { QuorateError } from '../../../../../../messaging/wire/errors.js';
import type { PastChange } from '../../../../../../messaging/wire/schemas/changes.js';
import {
  answerOf,
  at,
  changeEvent,
  entityOf,
  healthyState,
  keys,
  routerEvent,
  stateAfter,
  statusOf,
  tick,
  typing,
  undoPlan,
} from '../../../../../ui/console/fixtures.js';
import { frameOf } from '../../../../../ui/console/frame.js';

const entered = (text: string): Message[] => [...typing(text), ...keys('enter')];

function writes(first: number, count: number, type: 'created' | 'deleted', name: string, agoMs: number) {
  return Array.from({ length: count }, (_, n) => ({
    ...changeEvent(first + n, entityOf('router', `edge${n}`), agoMs, type),
    metadata: { author: { name } },
  }));
}

const written = (later: number): State =>
  stateAfter(healthyState(), {
    type: 'events',
    events: [
      routerEvent('lonely', false, 0),
      ...writes(20_000, 40, 'created', 'alice', -1_000),
      ...writes(21_000, 39, 'deleted', 'alice', -2_000),
      ...writes(22_000, later, 'created', 'ci', -3_000),
    ],
  });

test('the writes of a command or a burst share one line, which expands', (t) => {
  for (const screen of ['1', '0'])
    t.regex(
      frameOf(stateAfter(written(250), ...keys(screen))),
      /created 250 routers by ci.*\n.*deleted 39 routers by alice.*\n.*created 40 routers by alice/u,
    );
  const history = stateAfter(written(250), ...keys('0', 'down'));
  t.is(shownRows(stateAfter(history, ...keys('enter')), 'history').total, shownRows(history, 'history').total + 39);
});

test('more writes than the console keeps do not displace other events, and are not given an exact count', (t) => {
  const state = written(2 * eventsMax);
  t.is(state.events.rows.length, eventsMax);
  for (const screen of ['1', '0'])
    t.regex(frameOf(stateAfter(state, ...keys(screen))), /routers or more by ci.*\n.*lonely offline/u);
});

test('in the history, the filter finds a folded entity, and the undo key acts on what the row shows', (t) => {
  const undone = (filter: string) =>
    stateAfter(written(250), ...keys('0'), ...entered(filter), ...keys('u')).view.overlay;
  t.like(undone('/edge7 deleted'), { kind: 'undo', change: 'r21007@1', only: true });
  t.like(undone('/deleted 39'), { kind: 'undo', change: 'r21038@1', only: false });
  t.is(undone('/lonely'), null);
});

const changeAt = (index: number): PastChange => ({
  ...undoPlan.change,
  position: at(index),
  ...(index === 1 && { counts: [{ type: 'deleted', kind: 'router', count: 39 }] }),
});

type Asked = Extract<Request, { verb: 'model.history' }>;

/** Answers up to `pagesMax` requests from a journal with the indexes 1 to `newest`. */
function served(given: State, messages: readonly Message[], newest: number, pagesMax = 100) {
  let [state, effects] = reduceAll(given, messages);
  for (let pages = 0; ; pages += 1) {
    const [asked] = effects.flatMap((each): Asked[] =>
      each.type === 'request' && each.request.verb === 'model.history' ? [each.request] : [],
    );
    if (asked === undefined || pages === pagesMax) return { state, pages, asked };
    const { before = newest + 1, limit = 0 } = asked.params;
    const changes = Array.from({ length: Math.min(limit, before - 1) }, (_, n) => changeAt(before - 1 - n));
    const next = before - limit > 1 ? before - limit : null;
    [state, effects] = reduceAll(state, [
      answerOf('model.history', asked, { changes, next, position: at(newest), forgotten: at(0) }),
    ]);
  }
}

test('a bulk delete is found after 20,000 later writes, and newer changes are added without a gap', (t) => {
  const { state } = served(healthyState(), entered(':changes'), 20_001);
  t.regex(frameOf(stateAfter(state, ...keys('G'))), /deleted 39 routers/);
  t.is(shownRows(stateAfter(state, ...entered('/deleted 39 routers')), 'changes').rows.length, 1);
  const again = served(state, [...keys('ctrl-r'), tick(state.now + 1)], 21_200);
  t.is(again.pages, 4);
  t.true(again.state.changes.rows.every(({ position }, n) => position.index === 21_200 - n));
  t.is(again.state.changes.rows.length, 21_200);
});

test('the filter claims no result only after the whole journal was read, also if a page fails', (t) => {
  const { state, asked } = served(healthyState(), [...entered(':changes'), ...entered('/nothing')], 2_000, 2);
  t.regex(frameOf(state), /Searched the newest 550 changes; reading more/);
  if (asked === undefined) throw new Error('nothing was asked');
  const outcome = { ok: false, error: new QuorateError('timeout').toWire() } as const;
  const failed = stateAfter(state, { type: 'answer', verb: 'model.history', request: asked, outcome });
  t.regex(frameOf(failed), /Unknown: not all changes could be read/);
  t.regex(frameOf(served(failed, [tick(state.now + changesPollMs)], 2_000).state), /None of 2,000 matches/);
});

test('a refresh is reported as done only after the answer', (t) => {
  const { state } = served(healthyState(), entered(':changes'), 3);
  const status: Message = { type: 'status', status: statusOf('n1', { sequence: 10_000 }) };
  const asked = [...keys('ctrl-r'), status, tick(state.now + 1)];
  const flashAfter = (pages: number) =>
    stateAfter(served(state, asked, 3, pages).state, tick(state.now + 2)).view.flash?.sentence ?? '';
  t.is(flashAfter(0), 'Refreshing ...');
  t.regex(flashAfter(1), /^Refreshed at /);
});
