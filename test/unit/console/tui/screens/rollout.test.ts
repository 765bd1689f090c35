/** How the screens show the rollout of a change to the routers, and how entities are selected by their tags. */
import test from 'ava';
import { quickFixesOf } from '../../../../../console/tui/state/actions/quick-fixes.js';
import { rolloutRows } from '../../../../../console/tui/state/lists/rollout-rows.js';
import { shownRows } from '../../../../../console/tui/state/lists/rows.js';
import type { Message } from '../../../../../console/tui/state/messages.js';
import { reduceAll } from '../../../../../console/tui/state/reduce.js';
import type { State } from '../../../../../console/tui/state/state.js';
import type { Entity } from '../../../../../messaging/wire/schemas/model.js';
import {
  answerOf,
  at,
  changeEvent,
  entityOf,
  freshState,
  healthyState,
  keys,
  routerOf,
  startAt,
  stateAfter,
  statusOf,
  tick,
  typing,
} from '../../../../ui/console/fixtures.js';
import { fleet, following, rejectingState, rollout } from '../../../../ui/console/fleet-fixtures.js';
import { frameOf } from '../../../../ui/console/frame.js';

const requests = (state: State, ...messages: readonly Message[]) =>
  reduceAll(state, messages)[1].flatMap((effect) => (effect.type === 'request' ? [effect.request] : []));
const statesOf = (state: State): readonly string[] => rolloutRows(state).map(({ id, state: at }) => `${id} ${at}`);

test("a rollout lists each router's state, worst first, and a router that does not report counts as received", (t) => {
  const all = [
    'edge-7 rejected',
    'edge-3 pending',
    'edge-4 offline',
    'edge-9 offline',
    'edge-2 received',
    'edge-1 applied',
  ];
  t.deepEqual(statesOf(following(rejectingState())), all);
  const earlier = { ...rollout, rejections: [], counts: { ...rollout.counts, rejected: 0 } };
  t.deepEqual(statesOf(following(rejectingState(), earlier)), all, 'a report that is newer than the counts');
  const later = { ...earlier, position: at(18_200) };
  t.false(statesOf(following(rejectingState(), later)).some((row) => /applied|received/u.test(row)));
});

test('a router that the change disabled is neither listed nor counted as offline', (t) => {
  const counts = { ...rollout.counts, offline: 2, disabled: 1 };
  const state = following(rejectingState(), { ...rollout, counts, offline: ['edge-9', 'edge-4'] });
  t.deepEqual(statesOf(state).slice(2, 4), ['edge-9 offline', 'edge-4 disabled']);
  t.regex(frameOf(state), /1 disabled .* 1 offline/u);
});

test('routers beyond those that the leader names are not shown as having applied the change', (t) => {
  const [, , , , rejecting] = fleet;
  const rejected = rejecting?.applied?.rejected.map((each) => ({ ...each, position: at(18_150) })) ?? [];
  const other = fleet.map((view) => ({
    ...view,
    id: `other-${view.id}`,
    applied: view.applied && { ...view.applied, rejected },
  }));
  const many = { ...rollout, counts: { ...rollout.counts, rejected: 40 } };
  t.true(statesOf(following(rejectingState(undefined, other), many)).includes('other-edge-7 rejected'));
});

test('a rejected change needs attention until it is no longer reported, and its quick fix is an undo', (t) => {
  const state = rejectingState();
  t.like(quickFixesOf(state)[0], { command: 'undo r18190@1', reason: { code: 'change-rejected', level: 'warn' } });
  const plan = { verb: 'model.plan-undo', params: { change: 'r18190@1', only: false } };
  t.like(requests(state, ...keys('m', '1')), [plan]);
  const cleared = stateAfter(state, { type: 'status', status: statusOf('n1', { sequence: 999 }) });
  t.false(quickFixesOf(cleared).some(({ reason }) => reason.code === 'change-rejected'));
  t.false(requests(cleared, tick(state.now + 2_500)).some(({ verb }) => verb === 'routers.rejections'));
});

const entities: readonly Entity[] = [
  entityOf('router', 'a', { tags: { site: 'berlin' }, spec: { roleAttributes: ['edge'] } }),
  entityOf('router', 'ab', { tags: { site: 'paris', near: 'berlin' }, spec: { roleAttributes: ['edge'] } }),
  entityOf('router', 'b', { tags: { site: 'berlin' }, spec: {} }),
];

/** Applies the messages, and answers the `model.list` request that they cause in pages of one entity. */
function read(before: State, ...messages: readonly Message[]): State {
  const [state, effects] = reduceAll(before, messages);
  const [request] = effects.flatMap((effect) =>
    effect.type === 'request' && effect.request.verb === 'model.list' ? [effect.request] : [],
  );
  if (request === undefined) return state;
  const pages = entities.map((entity) => ({ entities: [entity], position: at(5), more: entity !== entities.at(-1) }));
  return stateAfter(state, ...pages.map((page) => answerOf('model.list', request, page)));
}

test('the model filter selects by tag and role attribute, and stores only the matching entities', (t) => {
  const listed = read(healthyState(), ...keys('4'));
  const filtered = (filter: string): State => read(listed, ...keys('/'), ...typing(filter), ...keys('enter'));
  const names = (filter: string): string =>
    shownRows(filtered(filter), 'model')
      .rows.map(({ id }) => id)
      .join(' ');
  t.is(names('site=berlin'), 'a b');
  t.is(names('site=berlin #edge'), 'a');
  t.is(names('site=berlin,!#edge'), 'b');
  t.is(names('site in (paris, rome) #edge'), 'ab');
  t.is(names('#edge !near'), 'a');
  t.is(names('site in ('), '');
  t.is(filtered('site=paris').model.entities.length, 1);
  t.is(read(filtered('site=paris'), ...keys('esc')).model.entities.length, 3);
});

test('the list of routers selects by the tags of their entities, and shows a tag as a column', (t) => {
  const routers = ['a', 'ab', 'b', 'stranger'].map((id) => routerOf(id));
  const due = stateAfter(healthyState(), tick(startAt + 2_000));
  const views = answerOf('routers.list', { verb: 'routers.list', params: {} }, { routers, more: false });
  const unread = { ...stateAfter(due, views), routerEntities: freshState().routerEntities };
  const listed = read(unread, ...keys('3'), tick(startAt + 2_100));
  const ids = (filter: string): readonly string[] =>
    shownRows(stateAfter(listed, ...keys('/'), ...typing(filter), ...keys('enter')), 'routers').rows.map(
      ({ id }) => id,
    );
  t.deepEqual(['site=berlin', 'site!=berlin', '#edge !ab', 'str'].map(ids), [['a', 'b'], ['ab'], ['a'], ['stranger']]);
  const shown = stateAfter(listed, ...keys(':'), ...typing('column site'), ...keys('enter'));
  t.regex(frameOf(shown), /Router +site +State.*\n.*a +berlin.*\n.*ab +paris.*\n.*b +berlin.*\n.*stranger +- /u);
});

test('the list of the model stays in the order of names when an event changes it', (t) => {
  const renamed = entityOf('router', 'a', { name: 'z', version: 2 });
  const events: Message = { type: 'events', events: [changeEvent(20_000, renamed, 0)] };
  const { model } = stateAfter(read(healthyState(), ...keys('4')), events);
  t.deepEqual(
    model.entities.map(({ name }) => name),
    ['ab', 'b', 'z'],
  );
});

test('a tag becomes a column that can be sorted, and the same command hides it', (t) => {
  const command = (words: string) => [...keys(':'), ...typing(words), ...keys('enter')];
  const shown = stateAfter(read(healthyState(), ...keys('4')), ...command('column site'), ...command('sort tag:site'));
  t.regex(frameOf(shown), /Name +site↑ +Id.*\n.*a +berlin.*\n.*b +berlin.*\n.*ab +paris/u);
  t.notRegex(frameOf(stateAfter(shown, ...command('column site'))), /Name +site/u);
});
