/**
 * Tests the keys for quick fixes, marking and saving, charts that span minutes, and key bindings from the operator's
 * file.
 */
import test from 'ava';
import { operationFailedMs } from '../../../../../../console/presentation/operation-reasons.js';
import { operationTitle } from '../../../../../../console/presentation/workflow-names.js';
import { remapped } from '../../../../../../console/tui/key-bindings-file.js';
import { offersOf } from '../../../../../../console/tui/state/actions/offers.js';
import { quickFixesOf } from '../../../../../../console/tui/state/actions/quick-fixes.js';
import { dialogOf } from '../../../../../../console/tui/state/actions/workflow.js';
import { inColumns } from '../../../../../../console/tui/state/data/metrics.js';
import { marksMax } from '../../../../../../console/tui/state/limits.js';
import { selectedRow } from '../../../../../../console/tui/state/lists/rows.js';
import { reduceAll } from '../../../../../../console/tui/state/reduce.js';
import { placeOf } from '../../../../../../console/tui/state/state.js';
import { QuorateError } from '../../../../../../messaging/wire/errors.js';
import type { Operation } from '../../../../../../messaging/wire/schemas/operations.js';
import { workflowParametersSchema } from '../../../../../../messaging/wire/schemas/operations.js';
import {
  cutOffState,
  degradedState,
  doneJoin,
  failedJoin,
  freshState,
  healthyState,
  keys,
  noQuorumState,
  progressOf,
  routerOf,
  runningJoin,
  startAt,
  stateAfter,
  statusOf,
  tick,
  typing,
} from '../../../../../ui/console/fixtures.js';
import { frameOf } from '../../../../../ui/console/frame.js';

test('health problems are listed with numbered quick fixes, and a disconnected console offers none', (t) => {
  t.deepEqual(
    quickFixesOf(degradedState()).map(({ reason, command, number }) => `${reason.code}: m${number} ${command}`),
    ['member-silent: m2 member n3', 'routers-offline: m3 routers offline', 'waits-to-join: m2 member n4'],
  );
  t.is(selectedRow(stateAfter(degradedState(), ...keys('m', '3')), 'routers')?.id, 'edge-fra-2');
  t.deepEqual(
    quickFixesOf(noQuorumState()).map(({ reason, command, number }) => `${reason.code}: m${number} ${command}`),
    ['no-quorum: m1 member n1', 'member-silent: m1 member n1', 'member-silent: m3 member n3'],
  );
  t.deepEqual(
    quickFixesOf(cutOffState()).map(({ command }) => command),
    [null],
  );
});

test('the fix for an alarm about a member in the way does not offer to remove the leader that raises it', (t) => {
  const alarms = [
    { code: 'gate-closed', severity: 'error', message: 'n3 is old', remedy: 'Start n3.', since: startAt },
  ] as const;
  const status = { ...statusOf('n1', { alarms: [...alarms] }), sequence: 101 };
  const state = stateAfter(healthyState(), { type: 'status', status });
  t.is(quickFixesOf(state).find(({ reason }) => reason.code === 'gate-closed')?.command, 'members');
});

test('a quick fix opens a plan or a screen, and starts no operation', (t) => {
  const [state, effects] = reduceAll(degradedState(), keys('m', '2'));
  t.deepEqual(dialogOf(state)?.parameters, { workflow: 'replace', node: 'n3', with: 'n4', role: 'voter' });
  t.deepEqual(
    effects.flatMap((effect) => (effect.type === 'request' ? [effect.request.verb] : [])),
    ['operation.plan'],
  );
  t.like(stateAfter(degradedState(), ...keys('m', '1')).view.places.at(-1), { screen: 'member', node: 'n3' });
  t.regex(stateAfter(healthyState(), ...keys('m')).view.flash?.sentence ?? '', /There is nothing to fix/);
});

test('a running or recently failed operation is listed as needing attention', (t) => {
  const among = (operation: Operation, later = 0) =>
    quickFixesOf(stateAfter(healthyState(), { type: 'operation', operation }, tick(startAt + 20_000 + later)))
      .filter(({ reason }) => reason.operation !== undefined)
      .map(({ reason, command }) => `${reason.code}: ${command?.split(' ')[0]}`);
  t.deepEqual(among(runningJoin), ['operation-running: watch']);
  t.deepEqual(among(doneJoin), []);
  t.deepEqual(among(failedJoin), ['operation-failed: resume']);
  t.deepEqual(among(failedJoin, operationFailedMs), []);
});

test('the menu of a silent member shows how to start it, and offers no leadership transfer', (t) => {
  const menu = frameOf(stateAfter(degradedState(), ...keys(':'), ...typing('actions n3'), ...keys('enter')));
  t.regex(
    frameOf(stateAfter(degradedState(), ...keys('m'))),
    /1▸ Show n3, and how to start it.*\n.*2 +Replace n3 with n4/u,
  );
  t.regex(menu, /1▸ Show n3, and how to start it/u);
  t.notRegex(menu, /Transfer leadership to n3/u);
  t.regex(frameOf(stateAfter(degradedState(), ...keys('m', '1'))), /systemctl restart quorate-controller/u);
});

test("a member that fell silent before the console started is shown with the leader's data about it", (t) => {
  const n3 = progressOf('n3', { active: false, state: 'probe', match: 17_950, lag: 254, lastContactMs: 50_000 });
  const n1 = statusOf('n1', { raft: { progress: [progressOf('n1'), progressOf('n2'), n3] } });
  const frame = frameOf(stateAfter(healthyState(undefined, [n1, statusOf('n2')]), ...keys('m', '1')));
  t.regex(frame, /n3 \(voter\) has not answered the leader for 50 s/u);
  t.regex(frame, /Member since/u);
  t.regex(frame, /match 17,950, 254 behind, last contact 50 s ago/u);
});

test('copy and save act on the marked rows, and esc clears the marks before it leaves the screen', (t) => {
  const marked = stateAfter(degradedState(), ...keys('3', 'space', 'space'));
  t.deepEqual(marked.view.lists.routers.marks, ['edge-fra-2', 'edge-ams-1']);
  const [, [copy]] = reduceAll(marked, keys('y'));
  const copied: unknown = JSON.parse(copy?.type === 'copy' ? copy.text : '[]');
  t.is(Array.isArray(copied) ? copied.length : 0, 2);
  const [, [save]] = reduceAll(marked, keys('w'));
  t.is(save?.type === 'save' ? save.text.trimEnd().split('\n').length : 0, 2);
  const without = stateAfter(marked, ...keys('esc'));
  t.deepEqual(without.view.lists.routers.marks, []);
  t.is(placeOf(without).screen, 'routers');
  const [, [all]] = reduceAll(without, keys('w'));
  t.is(all?.type === 'save' ? all.text.trimEnd().split('\n').length : 0, 5);
});

test('the number of marked rows is limited', (t) => {
  const state = stateAfter(degradedState(), ...keys('3'));
  const full = Array.from({ length: marksMax }, (_, index) => `other-${index}`);
  const lists = { ...state.view.lists, routers: { ...state.view.lists.routers, marks: full } };
  const after = stateAfter(
    {
      ...state,
      routers: { ...state.routers, views: ['first', ...full].map((id) => routerOf(id)) },
      view: { ...state.view, lists },
    },
    ...keys('space'),
  );
  t.is(after.view.lists.routers.marks.length, marksMax);
});

test('a saved file is reported with its path, and a failure with its reason', (t) => {
  const saved = stateAfter(healthyState(), { type: 'saved', outcome: { ok: true, value: '/tmp/x.jsonl' } });
  t.is(saved.view.flash?.sentence, 'Written to /tmp/x.jsonl');
  const error = new QuorateError('internal', 'no room').toWire();
  t.is(stateAfter(healthyState(), { type: 'saved', outcome: { ok: false, error } }).view.flash?.level, 'bad');
});

test('a chart keeps the peaks, and leaves what was not measured empty', (t) => {
  const series = [
    { second: 100, value: 1 },
    { second: 101, value: 9 },
    { second: 106, value: 2 },
  ];
  t.deepEqual(inColumns(series, 107, 8, 4), [9, null, null, 2]);
  t.deepEqual(inColumns([], 107, 8, 4), [null, null, null, null]);
});

test('the metrics of a controller are derived from its statuses, one value per second', (t) => {
  let state = freshState();
  for (let second = 0; second < 5; second += 1) {
    const at = 1_795_257_131_000 + second * 1_000;
    const status = statusOf('n1', {
      at,
      sequence: second + 1,
      counters: { proposals: second * 40 },
      latency: { commitP50Ms: 1 + second, commitP99Ms: null, syncP50Ms: null, syncP99Ms: 2 },
    });
    state = stateAfter(state, tick(at), { type: 'status', status });
  }
  const series = state.nodes.get('n1')?.measured.series;
  t.deepEqual(
    series?.proposals?.map(({ value }) => value),
    [40, 40, 40, 40],
  );
  t.deepEqual(
    series?.commitP50?.map(({ value }) => value),
    [1, 2, 3, 4, 5],
  );
  t.is(series?.commitP99, undefined, 'what was not said is not there');
});

test('a key bindings file replaces the default keys of the actions that it lists', (t) => {
  const keymap = remapped(
    { list: { down: ['n', 'down'] }, everywhere: { quit: 'ctrl-q', 'screen-1': 0 } },
    'keys.yaml',
  );
  t.is(keymap.actionOf('n', ['list', 'everywhere']), 'down');
  t.is(keymap.actionOf('j', ['list', 'everywhere']), null);
  t.is(keymap.actionOf('q', ['everywhere']), null);
  t.is(keymap.actionOf('ctrl-q', ['everywhere']), 'quit');
  t.is(keymap.actionOf('0', ['everywhere']), 'screen-1');
  const state = stateAfter({ ...healthyState(), keymap }, ...keys('5', 'n'));
  t.is(state.view.lists.events.index, 1);
  t.is(remapped(null, 'keys.yaml').actionOf('j', ['list']), 'down', 'an empty file changes nothing');
});

test('the help scrolls to its end and back, unless a key bindings file uses those keys', (t) => {
  const help = stateAfter(healthyState({ columns: 80, rows: 24 }), ...keys('?'));
  for (const [last, first] of [
    ['G', 'g'],
    ['end', 'home'],
  ] as const) {
    t.regex(frameOf(stateAfter(help, ...keys(last))), /lines \d+ to (\d+) of \1/u);
    t.regex(frameOf(stateAfter(help, ...keys(last, first))), /lines 1 to /u);
  }
  t.is(remapped({ help: { back: 'g' } }, 'keys.yaml').actionOf('g', ['help']), 'back');
});

test('in a terminal that is too small, the key that the screen names quits', (t) => {
  const keymap = remapped({ everywhere: { quit: 'x' } }, 'keys.yaml');
  const state = { ...healthyState(), keymap, size: { columns: 39, rows: 11 } };
  t.regex(frameOf(state), /\bx\squits/u);
  t.deepEqual(reduceAll(state, keys('x'))[1], [{ type: 'quit' }]);
  t.deepEqual(reduceAll(state, keys('q'))[1], []);
});

test('a key bindings file with an unknown name or an invalid, missing or conflicting key is refused', (t) => {
  const refused = (given: unknown): string => {
    const error = t.throws(() => remapped(given, 'keys.yaml'), { instanceOf: QuorateError });
    return `${error?.message} ${error?.remedy}`;
  };
  t.regex(refused({ lists: {} }), /no context "lists".*Did you mean "list"/);
  t.regex(refused({ list: { dwon: 'n' } }), /no action "dwon".*Did you mean "down"/);
  t.regex(refused({ list: { down: 'ctrl-shift-x' } }), /"ctrl-shift-x" is not a key/);
  t.regex(refused({ list: { down: 'k' } }), /"k" means both/);
  t.regex(refused({ list: { down: [] } }), /no key/);
  t.regex(refused('list'), /must map each context/);
});

test('operations get a readable title from their workflow and parameters', (t) => {
  const titles = [
    operationTitle({ parameters: { workflow: 'replace', node: 'n3', with: 'n4', role: 'voter' } }),
    operationTitle({
      parameters: { workflow: 'upgrade', node: 'n1', from: { incarnation: 3, version: '0.1.0', protocolMax: 2 } },
    }),
    operationTitle({ parameters: { workflow: 'migrate', node: 'n1', leaveBehind: ['edge-1', 'edge-2'] } }),
    operationTitle({ parameters: { workflow: 'rollback', node: null, leaveBehind: [] } }),
    operationTitle({ parameters: { workflow: 'restore', sha256: 'ab'.repeat(32), sizeBytes: 5, name: 'a.snapshot' } }),
    operationTitle({ parameters: { workflow: 'recover', node: 'n3', leaveBehind: ['n2'] } }),
    operationTitle({
      parameters: { workflow: 'new-cluster', node: 'n1', sha256: 'ab'.repeat(32), sizeBytes: 5, name: 'a.snapshot' },
    }),
  ];
  t.deepEqual(titles, [
    'replace n3 with n4 as voter',
    'upgrade n1',
    'migrate n1 to a cluster leaving behind edge-1, edge-2',
    'roll back to a standalone controller',
    'restore a.snapshot',
    'continue alone with n3 leaving behind n2',
    'create a new cluster with n1 from a.snapshot',
  ]);
});

test("the console's offers cover every workflow except promote, restore and the key workflows", (t) => {
  const alarms = [{ code: 'routers-not-following', severity: 'warning', message: '', remedy: '', since: 0 }] as const;
  const offered = new Set(
    [
      ...offersOf(stateAfter(freshState(), { type: 'status', status: statusOf('n1', { alarms: [...alarms] }) })),
      ...offersOf(degradedState()),
      ...offersOf(
        stateAfter(freshState(), { type: 'status', status: statusOf('n1', { state: 'standalone', raft: null }) }),
      ),
    ].map(({ parameters }) => parameters.workflow),
  );
  // Promoting a learner and restoring a file are offered on their own screens. Key operations need the auth folder.
  const all = workflowParametersSchema.options.map((option) => option.shape.workflow.value);
  t.deepEqual(
    all.filter((workflow) => !offered.has(workflow)),
    ['promote', 'restore', 'revoke-key', 'rotate-key'],
  );
});
