/** The tab bar, the use of the overview's room, folded elections, and the plurals of kinds. */

import test from 'ava';
import { remapped } from '../../../../../../console/tui/key-bindings-file.js';
import { goTo, mainScreens, screenTitles } from '../../../../../../console/tui/state/input/navigation.js';
import { foldedEvents } from '../../../../../../console/tui/state/lists/folded-events.js';
import { reduceAll } from '../../../../../../console/tui/state/reduce.js';
import { placeOf, type State } from '../../../../../../console/tui/state/state.js';
import { tabsOf } from '../../../../../../console/tui/state/tabs.js';
import { quickSample } from '../../../../../support/sample.js';
import {
  clusterEvent,
  degradedState,
  healthyState,
  keys,
  routerOf,
  stateAfter,
  typing,
} from '../../../../../ui/console/fixtures.js';
import { rejectingState } from '../../../../../ui/console/fleet-fixtures.js';
import { frameOf } from '../../../../../ui/console/frame.js';
import { afterElection, sizes } from '../../../../../ui/console/scenes.js';

const small = { columns: 80, rows: 24 };

function clickOn(state: State, text: string): State {
  const lines = frameOf(state).split('\n');
  const row = lines.findIndex((line) => line.includes(text));
  return stateAfter(state, { type: 'mouse', button: 'left', row, column: lines[row]?.indexOf(text) ?? 0 });
}

test('the tabs fit into one row in the order of their keys, with the open screen and every badge, which moves no tab', (t) => {
  for (const { screen } of quickSample(mainScreens)) {
    const [state] = goTo(degradedState(), screen);
    const tabsAt = (columns: number) => tabsOf({ ...state, size: { columns, rows: 24 } });
    const all = tabsAt(200);
    t.is(all.map(({ key }) => key).join(''), '1234567890fHK');
    const [healthy] = goTo(healthyState(), screen);
    for (let columns = 48; columns <= 200; columns += 1) {
      const tabs = tabsAt(columns);
      const badges = (each: typeof tabs) => each.flatMap(({ key, badge }) => (badge ? [[key, badge]] : []));
      const places = (each: typeof tabs) => each.map((tab) => [tab.screen, tab.width]);
      t.deepEqual(badges(tabs), badges(all));
      t.deepEqual(places(tabs), places(tabsOf({ ...healthy, size: { columns, rows: 24 } })));
      t.is(tabs.find(({ active }) => active)?.title, screenTitles[screen]);
      t.true(tabs.reduce((sum, { width }) => sum + width, 0) <= columns);
      if (columns >= 80) t.like(tabs, [{ title: 'Overview' }, { title: 'Controllers' }, { title: 'Routers' }]);
    }
  }
});

test('a row that disappears is no longer selected or marked, and no other row takes its place', (t) => {
  const state = stateAfter(healthyState(small), ...keys('3', 'j', 'space', 'k'));
  t.regex(frameOf(state), /1 selected/u);
  const views = state.routers.views.filter(({ id }) => id !== state.view.lists.routers.id);
  const gone = { ...state, routers: { ...state.routers, views } };
  t.notRegex(frameOf(gone), /selected/u);
  const opened = (...pressed: string[]) => placeOf(stateAfter(gone, ...keys(...pressed, 'enter'))).screen;
  t.deepEqual([opened(), opened('j'), opened('1', '3')], ['routers', 'router', 'router']);
});

test('a badge counts the problems of its screen, but not from data that is no longer current', (t) => {
  t.regex(frameOf(rejectingState(small)), /3 Routers✖1/u);
  t.regex(frameOf(stateAfter(rejectingState(small), { type: 'connection', up: false })), /3 Routers {3}4/u);
});

test('a click opens a tab, and selects a row of the overview, at each size', (t) => {
  for (const size of sizes) {
    const state = degradedState(size);
    t.is(placeOf(clickOn(clickOn(state, '2 C'), size.columns > 80 ? '7 Attention' : '7✖')).screen, 'attention');
    t.is(clickOn(state, 'edge-ams-1').view.lists['overview.routers'].id, 'edge-ams-1');
    t.like(placeOf(clickOn(clickOn(state, 'edge-fra-2 offline'), 'edge-fra-2 offline')), { screen: 'event' });
  }
});

test('a key map that already uses one of the newer keys keeps its meaning', (t) => {
  const keymap = remapped({ everywhere: { help: 'L' } }, 'keys.yaml');
  t.is(stateAfter({ ...healthyState(), keymap }, ...keys('2', 'L')).view.overlay?.kind, 'help');
});

test('a wide overview shows long names in full, with few routers and with many', (t) => {
  const state = healthyState({ columns: 200, rows: 60 });
  for (const length of [3, 300]) {
    const views = Array.from({ length }, (_, at) => routerOf(`edge-frankfurt-datacenter-2-rack-17-${at}`));
    t.regex(frameOf({ ...state, routers: { ...state.routers, views } }), /edge-frankfurt-datacenter-2-rack-17-2 /u);
  }
});

test('an election is one row, which enter expands and folds again', (t) => {
  const added = (state: State): number => foldedEvents(state).length - foldedEvents(healthyState()).length;
  const state = stateAfter(afterElection(small), ...keys('shift-tab'));
  t.deepEqual(
    [state, stateAfter(state, ...keys('enter')), stateAfter(state, ...keys('enter', 'enter'))].map(added),
    [1, 7, 1],
  );
});

test('a file of the events on the overview has every event of an election once, folded or not', (t) => {
  const state = afterElection(small);
  for (const pressed of [keys('shift-tab', 'w'), keys('shift-tab', 'enter', 'w')]) {
    const [, [save]] = reduceAll(state, pressed);
    t.is(save?.type === 'save' && save.text.trim().split('\n').length, state.events.rows.length);
  }
});

test('a quorum that is lost right after an election is not hidden in it', (t) => {
  const events = [clusterEvent('quorum.lost', 0, { term: 6, event_src_id: 'n2' })];
  t.is(foldedEvents(stateAfter(afterElection(small), { type: 'events', events }))[0]?.type, 'quorum.lost');
});

test('every kind opens by its plural', (t) => {
  const run = (words: string): State => stateAfter(healthyState(), ...keys(':'), ...typing(words), ...keys('enter'));
  const kinds = {
    services: 'service',
    identities: 'identity',
    policies: 'policy',
    configs: 'config',
    configTypes: 'configType',
    configtypes: 'configType',
  };
  for (const [plural, kind] of Object.entries(kinds))
    t.like(run(plural), { model: { kind }, view: { places: [{ screen: 'model' }] } }, plural);
  t.is(placeOf(run('routers')).screen, 'routers');
  t.is(placeOf(run('controllers')).screen, 'members');
});

test('the fix for a dead controller of a deployment names its host and its replacement, not its removal', (t) => {
  const state = degradedState();
  const hostOf = (id: string): string => id.replace('n', '10.0.0.');
  const reachedAt = (id: string) => ({ addresses: [`tls://${hostOf(id)}:4222`] });
  const nodes = new Map(
    [...state.nodes].map(([id, record]) => {
      const host = { name: hostOf(id), platform: 'systemd' } as const;
      const members = record.status.members.map((member) => ({ ...member, ...reachedAt(member.id) }));
      return [id, { ...record, status: { ...record.status, ...reachedAt(id), host, members } }];
    }),
  );
  const frame = frameOf(stateAfter({ ...state, nodes }, ...keys('m', '1')));
  t.regex(frame, /Its machine +10\.0\.0\.3[\s\S]*:deploy add ADDRESS --replaces n3/u);
  t.notRegex(frame, /Remove n3/u);
});
