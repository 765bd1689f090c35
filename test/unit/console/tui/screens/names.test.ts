/** Names on the screens: routers by their names, and cuts that keep the names of a list distinguishable. */
import test from 'ava';
import { cells, cutNames } from '../../../../../console/presentation/text.js';
import type { Message } from '../../../../../console/tui/state/messages.js';
import { reduceAll } from '../../../../../console/tui/state/reduce.js';
import type { State } from '../../../../../console/tui/state/state.js';
import type { Entity } from '../../../../../messaging/index.js';
import {
  answerOf,
  at,
  changeEvent,
  entityOf,
  healthyState,
  keys,
  routerEvent,
  routerOf,
  startAt,
  stateAfter,
  statusOf,
  tick,
  typing,
} from '../../../../ui/console/fixtures.js';
import { frameOf } from '../../../../ui/console/frame.js';
import { sizes } from '../../../../ui/console/scenes.js';

const cuts: readonly (readonly [what: string, width: number, shown: Readonly<Record<string, string>>])[] = [
  ['names that fit', 8, { n1: 'n1', 'edge-1': 'edge-1' }],
  ['a difference at the end', 10, { 'controller-frankfurt-1': 'cont…urt-1', 'controller-frankfurt-2': 'cont…urt-2' }],
  ['a difference at the start', 10, { 'ams-controller-north': 'ams-…north', 'fra-controller-north': 'fra-…north' }],
  [
    'a difference in the middle',
    16,
    {
      'prod-ctrl3-scheduled-100317.snapshot': 'prod…100317…shot',
      'prod-ctrl3-scheduled-110317.snapshot': 'prod…110317…shot',
    },
  ],
  [
    'differences in two places',
    16,
    {
      'prod-ctrl2-scheduled-17-daily.snapshot': 'prod-ctrl2…pshot',
      'prod-ctrl3-scheduled-17-daily.snapshot': 'pro…ctrl3…17…hot',
      'prod-ctrl3-scheduled-18-daily.snapshot': 'pro…ctrl3…18…hot',
    },
  ],
  ['wide characters', 8, { 東京データセンター第一ルーター: '…一ルー…', 東京データセンター第二ルーター: '…二ルー…' }],
  ['a name that begins another', 9, { 'edge-frankfurt': 'edge…furt', 'edge-frankfurt-b': 'e…kfurt-b' }],
];

for (const [what, width, shown] of cuts)
  test(`cutting keeps names apart: ${what}`, (t) => {
    const names = Object.keys(shown);
    t.deepEqual(cutNames(names, width), Object.values(shown));
    for (let room = 0; room < 45; room += 1) {
      const texts = cutNames(names, room);
      t.true(texts.every((text) => cells(text) <= room));
      if (room >= 8) t.is(new Set(texts).size, names.length, texts.join(' '));
    }
  });

const nameOf = (number: number): string => `edge-frankfurt-datacenter-rack-${number}-production-north-gateway`;
const entities = Array.from({ length: 300 }, (_, number) =>
  entityOf('router', `id${(number * 7) % 300}x`, { name: nameOf(number) }),
);

/** Applies the messages, and answers a request for the routers' entities that they cause. */
function withEntities(before: State, found: readonly Entity[], ...messages: readonly Message[]): State {
  const [state, effects] = reduceAll(before, messages);
  const answers = effects.flatMap((effect) =>
    effect.type === 'request' && effect.request.verb === 'model.list'
      ? [answerOf('model.list', effect.request, { entities: found, position: at(5), more: false })]
      : [],
  );
  return stateAfter(state, ...answers);
}

function namedState(size: State['size']): State {
  const missing = { count: 1, routers: ['id7x'] };
  const leader = statusOf('n1', { routers: { online: 299, known: 299, missing } });
  const healthy = healthyState(size, [leader, statusOf('n2'), statusOf('n3')]);
  const views = entities.map(({ id }) => routerOf(id, id === 'id7x' ? { missing: true, online: false } : {}));
  const routerEntities = { ...healthy.routerEntities, pending: 0, reading: null, isOutdated: true };
  const state = { ...healthy, routers: { ...healthy.routers, views }, routerEntities };
  return withEntities(
    state,
    entities,
    { type: 'events', events: [routerEvent('id14x', true, 0)] },
    tick(startAt + 400),
  );
}

test('routers are shown by names that differ, and not by their ids, at each size', (t) => {
  for (const size of sizes)
    for (const key of ['1', '3', '5', '7']) {
      const frame = frameOf(stateAfter(namedState(size), ...keys(key))).replace(/ Id .*/u, '');
      if (key !== '5') t.notRegex(frame, /id\d+x/u);
      const shown = frame.match(/^. \S+ +● online/gmu) ?? [];
      t.is(new Set(shown).size, shown.length);
      if (key === '5') t.regex(frame, /router-online .*edge-/u);
      if (size.columns === 200) t.notRegex(frame, /edge-\S*…/u);
    }
});

test('a name in the sentence of an event keeps the part in which it differs from the names of other routers', (t) => {
  const numbers = [123, 124, 223];
  const patterns = [
    'production-europe-west-frankfurt-store-0#-edge-router-primary',
    '東京都千代田区丸の内第#号機ルーター本番環境',
  ];
  for (const pattern of patterns) {
    const routers = numbers.map((n) => entityOf('router', `r${n}`, { name: pattern.replace('#', String(n)) }));
    const online = routers.map(({ id }, index) => routerEvent(id, true, index * 1_000));
    const written = routers.map((router, index) => changeEvent(18_300 + index, router, (3 - index) * 60_000));
    const healthy = healthyState({ columns: 80, rows: 24 });
    const routerEntities = { ...healthy.routerEntities, entities: routers };
    const named = { ...healthy, routerEntities, events: { ...healthy.events, rows: [] } };
    for (const events of [online, written])
      for (const key of ['1', '5', '0']) {
        const frame = frameOf(stateAfter(named, { type: 'events', events }, ...keys(key)));
        const lines = frame.split('\n').filter((line) => /\d:\d\d .*….* (online|created)/u.test(line));
        for (const number of numbers) t.is(lines.filter((line) => line.includes(String(number))).length, 1, frame);
      }
  }
});

test('at 80 columns, long names get the room of columns that are empty', (t) => {
  const state = namedState({ columns: 80, rows: 24 });
  const model = withEntities(state, entities, ...keys('4'));
  t.regex(frameOf(model), /Name +Id +Version +Updated *\n/u);
});

test('a router is found by its name, and its details have its id', (t) => {
  const state = stateAfter(
    namedState({ columns: 80, rows: 24 }),
    ...keys('3', '/'),
    ...typing('rack-42-'),
    ...keys('enter', 'enter'),
  );
  t.regex(frameOf(state), new RegExp(`${nameOf(42)} .*\\n +Id +id294x`, 'u'));
});

test('the overview reads the names again only after a router has changed', (t) => {
  const renamed = entities.with(1, entityOf('router', 'id7x', { name: 'renamed' }));
  const state = namedState({ columns: 80, rows: 24 });
  t.notRegex(frameOf(withEntities(state, renamed, tick(startAt + 2_000))), /renamed +▲ missing/u);
  const events = [changeEvent(18_300, entityOf('router', 'id7x'), 0, 'updated')];
  t.regex(
    frameOf(withEntities(state, renamed, { type: 'events', events }, tick(startAt + 2_000))),
    /renamed +▲ missing/u,
  );
});
