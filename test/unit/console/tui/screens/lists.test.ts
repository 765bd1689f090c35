/**
 * Lists fill the available space, because an operator who sees three rows of a thousand may think that there are only
 * three.
 */
import test from 'ava';
import { byText } from '../../../../../console/presentation/format.js';
import { bindings, keymapOf } from '../../../../../console/tui/key-bindings.js';
import { headingSpans } from '../../../../../console/tui/screens/components/heading.js';
import { cursorOf, selectedRow } from '../../../../../console/tui/state/lists/rows.js';
import { placeOf, type State } from '../../../../../console/tui/state/state.js';
import { QuorateError } from '../../../../../messaging/wire/errors.js';
import {
  answerOf,
  changeEvent,
  entityOf,
  healthyState,
  keys,
  routerOf,
  runningJoin,
  sevenState,
  startAt,
  stateAfter,
  statusOf,
  tick,
} from '../../../../ui/console/fixtures.js';
import { frameOf } from '../../../../ui/console/frame.js';

const count = 70;
const numbers = Array.from({ length: count }, (_, index) => index + 10);
/** The rows above a list: the header, the health line, an empty line, the heading and the column titles. */
const rowsAbove = 5;

function fullState(size: { readonly columns: number; readonly rows: number }): State {
  const nodes = numbers.map((number) => statusOf(`n${number}`, { raft: { leader: 'n10' } }));
  const routers = numbers.map((number) => routerOf(`edge-${number}`));
  const request = { verb: 'routers.list' as const, params: { limit: 500 } };
  const read = stateAfter(healthyState(size, nodes), { ...tick(startAt + 20_000) });
  return stateAfter(
    read,
    answerOf('routers.list', request, { routers, more: false }),
    {
      type: 'events',
      events: numbers.map((number) => changeEvent(20_000 + number, entityOf('service', `service-${number}`), 0)),
    },
    ...numbers.map((number) => ({
      type: 'operation' as const,
      operation: { ...runningJoin, id: `op-${number}`, parameters: { ...runningJoin.parameters, node: `m${number}` } },
    })),
  );
}

const screens = ['2', '3', '5', '6'];

/**
 * Counts the rows of a list that the frame shows, and the further rows that its heading announces. `row` matches a row.
 */
function counted(frame: string, title: string, row: RegExp): { readonly shown: number; readonly more: number } {
  const lines = frame.split('\n');
  const from = lines.findIndex((line) => line.startsWith(title));
  const rest = lines.slice(from + 1);
  const to = rest.findIndex((line) => /^[A-Z]/u.test(line));
  const shown = rest.slice(0, to === -1 ? undefined : to).filter((line) => row.test(line)).length;
  const heading = lines[from] ?? '';
  return {
    shown,
    more: Number(/… (\d+) more \(/u.exec(heading)?.[1] ?? (heading.includes('… show all (') ? 5 : 0)),
  };
}

for (const alarms of [0, 12]) {
  test(`at 80x24 with seven controllers and ${alarms} alarms, each truncated list says how many rows are hidden`, (t) => {
    const size = { columns: 80, rows: 24 };
    const overview = frameOf(sevenState(size, alarms));
    const members = counted(overview, 'Controllers', /^[▸ ][* ] ?n\d /u);
    t.is(members.shown + members.more, 7, overview);
    const routers = counted(overview, 'Routers', /^ {2}edge-/u);
    t.is(routers.shown + routers.more, 5, overview);
    const reasons = overview.split('\n').filter((line) => /^ [✖▲] n\d:/u.test(line)).length;
    t.is(reasons + Number(/^ {3}… (\d+) more \(key 7\)/mu.exec(overview)?.[1] ?? 0), alarms, overview);
    const backups = frameOf(stateAfter(sevenState(size, alarms), ...keys('9')));
    const schedules = counted(backups, 'Schedules', /^ {2}n\d /u);
    t.is(schedules.shown + schedules.more, 7, backups);
  });
}

test('the hint on a truncated list names the remapped key', (t) => {
  const keymap = keymapOf(bindings.map((each) => (each.action === 'screen-2' ? { ...each, keys: ['c'] } : each)));
  const frame = frameOf({ ...sevenState({ columns: 80, rows: 24 }, 12), keymap });
  t.true(frame.includes('… 1 more (key c)'), frame);
});

for (const key of screens) {
  test(`screen ${key} shows as many rows as fit, also at the end of the list`, (t) => {
    const size = { columns: 80, rows: 24 };
    const first = stateAfter(fullState(size), ...keys(key));
    for (const state of [first, stateAfter(first, ...keys('G'))]) {
      const lines = frameOf(state).split('\n').slice(rowsAbove, -1);
      t.is(lines.length, size.rows - rowsAbove - 1);
      t.deepEqual(
        lines.filter((line) => line.trim() === ''),
        [],
      );
    }
  });
}

test('where there is room, the details of the selected row stand below the list and follow the cursor', (t) => {
  const size = { columns: 120, rows: 40 };
  const routers = stateAfter(fullState(size), ...keys('3'));
  const detailsOf = (state: State): string | undefined => {
    const id = selectedRow(state, 'routers')?.id ?? '';
    return frameOf(state)
      .split('\n')
      .find((line) => line.startsWith(`${id} `));
  };
  for (const moves of [[], ['j'], ['j', 'j', 'j'], ['G']])
    t.truthy(detailsOf(stateAfter(routers, ...keys(...moves))), moves.join(' '));
});

test('a click puts the cursor on a row, a second one opens it, and the wheel scrolls', (t) => {
  const size = { columns: 120, rows: 40 };
  const shown = stateAfter(fullState(size), ...keys('3'));
  const row = frameOf(shown)
    .split('\n')
    .findIndex((line) => line.startsWith('▸'));
  const click = { type: 'mouse', button: 'left', column: 10, row: row + 2 } as const;
  const chosen = stateAfter(shown, click);
  t.is(cursorOf(chosen, 'routers'), 2);
  t.is(placeOf(stateAfter(chosen, click)).screen, 'router');
  t.is(cursorOf(stateAfter(shown, { ...click, button: 'wheel-down' }), 'routers'), 3);
  const overview = fullState(size);
  const at = frameOf(overview).split('\n');
  const heading = at.findIndex((line) => line.startsWith('Routers '));
  const inPanel = stateAfter(overview, { ...click, row: heading + 3 });
  t.is(inPanel.view.panel, 'routers');
  t.is(cursorOf(inPanel, 'overview.routers'), 1);
});

test('names are sorted in natural order, with f2 before f10', (t) => {
  t.deepEqual(['f10', 'f2', 'f1', 'F3', 'f02'].toSorted(byText), ['f1', 'f02', 'f2', 'F3', 'f10']);
});

test('a refused router is marked in the list, and its details show the reason and the remedy', (t) => {
  const size = { columns: 120, rows: 40 };
  const refused = new QuorateError(
    'unsupported-version',
    'the router supports versions 7 to 9, the controllers 1 to 2',
    {
      remedy: 'Upgrade the controllers.',
    },
  ).toWire();
  const request = { verb: 'routers.list' as const, params: { limit: 500 } };
  const routers = [routerOf('edge-1', { online: false, inSync: false, refused }), routerOf('edge-2')];
  const read = stateAfter(healthyState(size), { ...tick(startAt + 20_000) });
  const listed = stateAfter(read, answerOf('routers.list', request, { routers, more: false }), ...keys('3'));
  t.regex(frameOf(listed), /edge-1 +✖ refused/);
  t.notRegex(frameOf(listed), /edge-2 +✖ refused/);
  const opened = frameOf(stateAfter(listed, ...keys('enter')));
  t.regex(opened, /the router supports versions 7 to 9, the controllers 1 to 2/);
  t.regex(opened, /Upgrade the controllers\./);
});

test('counts have thousands separators on the overview, controller, router and event screens', (t) => {
  const routers = Array.from({ length: 10_000 }, (_, index) =>
    routerOf(`edge-${index}`, { online: index >= 1_234, inSync: index >= 2_345 }),
  );
  const request = { verb: 'routers.list' as const, params: { limit: 500 } };
  const statuses = ['n1', 'n2', 'n3'].map((id) =>
    statusOf(id, {
      raft: { term: 12_345, leader: 'n1' },
      routers: { online: 8_766, known: 10_000 },
      sequence: 200,
    }),
  );
  const state = stateAfter(
    healthyState({ columns: 120, rows: 40 }),
    // The list is read again.
    tick(startAt + 20_000),
    ...statuses.map((status) => ({ type: 'status' as const, status })),
    answerOf('routers.list', request, { routers, more: false }),
    {
      type: 'events',
      events: Array.from({ length: 1_500 }, (_, index) =>
        changeEvent(20_000 + index, entityOf('service', `service-${index}`), 0),
      ),
    },
  );
  const frames = [[], ['2', 'enter'], ['3'], ['3', '/', '7', 'enter'], ['3', '/', 'x', 'x', 'enter'], ['5']].map(
    (pressed) => frameOf(stateAfter(state, ...keys(...pressed))),
  );
  t.regex(frames[0] ?? '', /8,766 of 10,000 online, 7,655 in sync/u);
  t.regex(frames[0] ?? '', /3 voters, term 12,345/u);
  t.regex(
    frames[0] ?? '',
    /7,655 in sync {2}… 9,\d{3} more \(key 3\)|7,655 in sync {2}… \(key 3\)/u,
    'where all of them are',
  );
  t.regex(frames[1] ?? '', /8,766 of 10,000 online/u);
  t.regex(frames[3] ?? '', /\/7 3,439 of 10,000/u);
  t.regex(frames[4] ?? '', /None of 10,000 matches/u);
  // Every count must have thousands separators. Positions (r18190@1), ports and times are not counts.
  for (const frame of frames) t.deepEqual(frame.match(/(?<![\d,@:.\w-])\d{4,}(?![\d@:.\w-])/gu), null);
});

test('a long name in a heading is shortened so that the text after it stays visible', (t) => {
  const name = `before-migrate-${'37bc69b2'.repeat(6)}.snapshot`;
  const spans = headingSpans({ title: `Restore ${name}`, info: [{ text: 'nothing was changed yet' }], width: 60 });
  const text = spans.map((span) => span.text).join('');
  t.regex(text, /^Restore before-\S*….*\.snapshot {2}nothing was changed yet$/u);
  t.is(text.length, 60);
});
