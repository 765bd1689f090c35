/** Screens show only data that the console has received, and show the age of outdated data. */
import test from 'ava';
import { routerBehind } from '../../../../../console/presentation/columns/routers.js';
import type { Message } from '../../../../../console/tui/state/messages.js';
import type { State } from '../../../../../console/tui/state/state.js';
import {
  answerOf,
  at,
  fiveRouters,
  healthyState,
  keys,
  progressOf,
  routerOf,
  runningJoin,
  services,
  startAt,
  stateAfter,
  statusOf,
  tick,
  withModel,
} from '../../../../ui/console/fixtures.js';
import { frameOf } from '../../../../ui/console/frame.js';
import { scenes } from '../../../../ui/console/scenes.js';

const size = { columns: 120, rows: 40 };

function cutOffAfter(state: State, ms: number): State {
  return stateAfter(state, { type: 'connection', up: false }, tick(state.now + ms));
}

const rowOf = (frame: string, word: string): string => frame.split('\n').find((line) => line.includes(word)) ?? '';

const withOperation = stateAfter(healthyState(size), { type: 'operation', operation: runningJoin });
const entity = scenes['entity']?.(size) ?? healthyState(size);

/** Each screen, with the text that identifies the row on which it must show the age of its data. */
const screens: Readonly<Record<string, readonly [state: State, row: string]>> = {
  overview: [healthyState(size), 'Routers '],
  controllers: [stateAfter(healthyState(size), ...keys('2')), 'n2 '],
  'one controller': [stateAfter(healthyState(size), ...keys('2', 'enter')), 'n1 '],
  routers: [stateAfter(healthyState(size), ...keys('3')), 'Routers '],
  'one router': [stateAfter(healthyState(size), ...keys('3', 'enter')), 'edge-ams-1  '],
  model: [withModel(healthyState(size)), 'service  4 listed'],
  'one entity': [entity, 'service billing  at'],
  operations: [stateAfter(withOperation, ...keys('6')), 'Operations  '],
  'one operation': [stateAfter(withOperation, ...keys('6', 'enter')), 'No update for'],
  metrics: [stateAfter(healthyState(size), ...keys('8')), 'Metrics of'],
  snapshots: [scenes['backups']?.(size) ?? healthyState(size), 'Snapshots  '],
};

for (const [screen, [state, row]] of Object.entries(screens)) {
  test(`${screen}: a disconnected console says so, and shows the age of its data`, (t) => {
    const frame = frameOf(cutOffAfter(state, 9_000));
    t.regex(frame.split('\n')[1] ?? '', /Console disconnected from NATS for 9 s; the data shown is from 10:32:11/);
    t.regex(rowOf(frame.split('\n').slice(3).join('\n'), row), /\b9 s\b/, frame);
  });
}

test('the duration of a running operation stops advancing while the console is disconnected', (t) => {
  const running = stateAfter(withOperation, tick(startAt + 5_000), ...keys('6'));
  t.regex(frameOf(running), /○ running +5 s/);
  t.regex(frameOf(cutOffAfter(running, 60_000)), /○ running +5 s/);
  t.regex(frameOf(cutOffAfter(stateAfter(running, ...keys('enter')), 60_000)), /○ running {2}5 s[\s\S]*▸ running +4 s/);
});

test('a list that is refreshed successfully is never marked as old', (t) => {
  let state = withModel(healthyState(size));
  for (let step = 0; step < 40; step += 1) {
    const asked = stateAfter(state, tick(state.now + 250), ...heard(state.now + 250, step));
    const reading = asked.model.reading;
    const answer = answerOf(
      'model.list',
      { verb: 'model.list', number: reading?.number ?? 0, params: { kind: 'service' } },
      { entities: services, position: at(18_190), more: false },
    );
    state = reading === null ? asked : stateAfter(asked, answer);
    t.notRegex(frameOf(state), / old/);
  }
});

function heard(now: number, step: number): readonly Message[] {
  return ['n1', 'n2', 'n3'].map((id) => ({ type: 'status', status: statusOf(id, { at: now, sequence: 200 + step }) }));
}

test('the log of a follower that has not answered a new leader is shown as unknown', (t) => {
  const unheard = progressOf('n3', { active: false, state: 'probe', match: 0, lag: 18_204, lastContactMs: null });
  const leader = statusOf('n1', { raft: { progress: [progressOf('n1'), progressOf('n2'), unheard] } });
  const state = healthyState(size, [leader, statusOf('n2'), statusOf('n3')]);
  const follower = frameOf(stateAfter(state, ...keys('2', 'j', 'j', 'enter')));
  t.regex(follower, /Seen by the leader +probe, its log is unknown, no contact in this term/);
  const followers = frameOf(stateAfter(state, ...keys('2', 'enter')));
  t.regex(followers, /n3 +no contact +unknown +18,205 +- +none yet/);
});

test('a router that has not reported its list of controllers is shown without one', (t) => {
  const routers = fiveRouters.map((router) => ({ ...router, endpointsIndex: 0 }));
  const answer = answerOf('routers.list', { verb: 'routers.list', params: {} }, { routers, more: false });
  const read = stateAfter(healthyState({ columns: 160, rows: 50 }), tick(startAt + 2_000), answer, ...keys('3'));
  t.regex(frameOf(stateAfter(read, ...keys('enter'))), /List of controllers +not reported/);
});

test('a silent controller shows its last reported backup, without a countdown to the next', (t) => {
  const backups = scenes['backups']?.(size) ?? healthyState(size);
  t.regex(rowOf(frameOf(backups), 'n1 '), /● verified .* 31 min /);
  const silent = stateAfter(backups, tick(backups.now + 20_000));
  t.regex(rowOf(frameOf(silent), 'n1 '), /○ was verified .* - +60 min /);
});

test('a router whose contents differ has no lag value', (t) => {
  const router = routerOf('edge', { inSync: false, position: at(7) });
  t.is(routerBehind(router, at(9)), 2);
  t.is(routerBehind({ ...router, contents: 'differs' }, at(9)), null);
});
