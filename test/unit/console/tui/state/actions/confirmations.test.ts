/** The console does not let a habit, or missing permissions, lead an operator into the wrong change. */
import test from 'ava';
import { dialogOf } from '../../../../../../console/tui/state/actions/workflow.js';
import { commandsOf } from '../../../../../../console/tui/state/commands/index.js';
import { healthOf } from '../../../../../../console/tui/state/health.js';
import { reduceAll } from '../../../../../../console/tui/state/reduce.js';
import type { State } from '../../../../../../console/tui/state/state.js';
import { judgeHealth } from '../../../../../../messaging/rules/health/judge/judge.js';
import {
  answerOf,
  blankStatus,
  degradedState,
  healthyState,
  joinPlan,
  keys,
  stateAfter,
  statusOf,
  typing,
} from '../../../../../ui/console/fixtures.js';
import { frameOf } from '../../../../../ui/console/frame.js';

/** n3 is silent, and the named controllers are blank. */
function withBlank(...ids: readonly string[]): State {
  const state = degradedState();
  const alone = { ...state, nodes: new Map([...state.nodes].filter(([id]) => id !== 'n4')) };
  return stateAfter(alone, ...ids.map((id) => ({ type: 'status', status: blankStatus(id) }) as const));
}

function menuOf(state: State, id: string): readonly string[] {
  const { overlay } = stateAfter(state, ...keys(':'), ...typing(`actions ${id}`), ...keys('enter')).view;
  return overlay?.kind === 'menu' ? overlay.items.map(({ digit, command }) => `${digit ?? '-'} ${command}`) : [];
}

test('a menu action keeps its digit, whichever controllers are blank, silent or leading', (t) => {
  const rest = ['4 remove n3', '5 demote n3', '7 upgrade n3'];
  t.deepEqual(menuOf(withBlank(), 'n3'), ['1 member n3', '3 replace n3', ...rest]);
  t.deepEqual(menuOf(withBlank('n4'), 'n3'), ['1 member n3', '3 replace n3 n4', ...rest]);
  t.deepEqual(menuOf(withBlank('n4', 'n5'), 'n3'), ['1 member n3', '3 replace n3 n4', '- replace n3 n5', ...rest]);
  t.deepEqual(menuOf(healthyState(), 'n3'), ['1 member n3', '2 transfer n3', '3 replace n3', ...rest, '8 snapshot n3']);
  t.deepEqual(menuOf(withBlank('n4'), 'n4'), ['1 member n4', '9 join n4']);
  const chosen = stateAfter(withBlank('n4'), ...keys('2', 'j', 'j', 'a', '4'));
  t.deepEqual(dialogOf(chosen)?.parameters, { workflow: 'remove', node: 'n3' });
});

test('only "remove n3" confirms a removal, not "replace n3" or the id alone', (t) => {
  const parameters = { workflow: 'remove', node: 'n3' } as const;
  const asked = stateAfter(withBlank('n4'), ...keys('2', 'j', 'j', 'a', '4'));
  const request = { verb: 'operation.plan', number: dialogOf(asked)?.number ?? 0, params: parameters } as const;
  const shown = stateAfter(asked, answerOf('operation.plan', request, { ...joinPlan, parameters, confirmation: 'n3' }));
  const starts = (words: string): boolean => reduceAll(shown, [...typing(words), ...keys('enter')])[1].length > 0;
  t.deepEqual(['n3', 'replace n3', 'remove', 'remove n3'].map(starts), [false, false, false, true]);
});

test('the remedy for a lost member is replace if a blank controller exists and remove otherwise, in console and CLI', (t) => {
  const remedy = ({ reasons }: ReturnType<typeof healthOf>) =>
    reasons.find(({ code }) => code === 'member-silent')?.remedy.split('will not return: ')[1];
  t.is(remedy(healthOf(withBlank(), ':')), ':remove n3');
  t.is(remedy(healthOf(withBlank('n4'), ':')), ':replace n3 n4');
  t.is(remedy(judgeHealth(withBlank())), 'quorate members remove n3');
  t.is(remedy(judgeHealth(withBlank('n4'))), 'quorate members replace n3 n4');
});

test('a read-only operator is offered no change, also after :unlock', (t) => {
  const locked = stateAfter({ ...withBlank('n4'), locked: true }, { type: 'access', access: 'read-only' });
  const state = stateAfter(locked, ...keys(':'), ...typing('unlock'), ...keys('enter'));
  const changing = commandsOf(state).filter(({ changes, id }) => changes || id.startsWith('snapshot '));
  t.deepEqual([...new Set(changing.map(({ blocked }) => blocked))], [`${state.operator} has read-only access`]);
  t.is(dialogOf(stateAfter(state, ...keys(':'), ...typing('remove n3'), ...keys('enter'))), null);
});

test('the start command for a new controller has --insecure if the leader needs it', (t) => {
  const screen = (insecure: string[]): string => {
    const state = healthyState(
      { columns: 200, rows: 60 },
      ['n1', 'n2', 'n3'].map((id) => statusOf(id, { insecure })),
    );
    return frameOf(stateAfter(state, ...keys(':'), ...typing('add controller'), ...keys('enter')));
  };
  t.regex(screen(['tls']), /quorate node --id ID .* --insecure/u);
  t.notRegex(screen([]), /--insecure/u);
});

test('an operator with deploy access is offered no workflow', (t) => {
  const state = stateAfter(withBlank('n4'), { type: 'access', access: 'deploy' });
  const workflows = commandsOf(state).filter(({ id }) => /^(join|remove|replace) /.test(id));
  t.true(workflows.length > 0);
  for (const { id, blocked } of workflows) t.regex(blocked ?? '', /access/, id);
  t.is(dialogOf(stateAfter(state, ...keys(':'), ...typing('remove n3'), ...keys('enter'))), null);
});
