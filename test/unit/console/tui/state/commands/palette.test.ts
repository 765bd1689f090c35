/** Every workflow can be found in the palette, and an exact name never opens something else. */

import test from 'ava';
import { verbOf } from '../../../../../../console/tui/state/commands/command.js';
import { paletteCommands } from '../../../../../../console/tui/state/commands/palette.js';
import { reduceAll } from '../../../../../../console/tui/state/reduce.js';
import { placeOf, type State } from '../../../../../../console/tui/state/state.js';
import { workflows } from '../../../../../../node/workflows/all.js';
import { quickSample } from '../../../../../support/sample.js';
import {
  blankStatus,
  degradedState,
  healthyState,
  keys,
  noQuorumState,
  size,
  stateAfter,
  typing,
} from '../../../../../ui/console/fixtures.js';
import { frameOf } from '../../../../../ui/console/frame.js';
import { scenes } from '../../../../../ui/console/scenes.js';

const entered = (text: string) => [...typing(text), ...keys('enter')];
const run = (state: State, text: string): State => stateAfter(state, ...keys(':'), ...entered(text));
const verbsIn = (state: State, text: string): string[] => paletteCommands(state, text).map(({ id }) => verbOf(id));

test('in every scene, the palette lists every workflow, and a verb selects only itself', (t) => {
  const states = Object.values(scenes).map((make) => make(size));
  const verbs = new Set(states.flatMap((state) => verbsIn(state, ' ')));
  for (const state of quickSample(states)) {
    const listed = verbsIn(state, ' ');
    t.deepEqual(
      [...Object.keys(workflows), 'recover'].filter((name) => !listed.includes(name)),
      [],
    );
    t.deepEqual(
      [...verbs].filter((verb) => verbsIn(state, verb)[0] !== verb),
      [],
    );
  }
});

test('the palette opens with what can be done on this screen and row', (t) => {
  const idsIn = (scene: string): string[] =>
    paletteCommands(scenes[scene]?.(size) ?? healthyState(), '').map(({ id }) => id);
  t.deepEqual(idsIn('changes'), ['undo r18190@1', 'refresh', 'help']);
  t.deepEqual(idsIn('entity'), [
    'changes service billing',
    'edit service billing',
    'delete service billing',
    'refresh',
    'help',
  ]);
  t.true(idsIn('members').includes('remove n1'));
  t.false(idsIn('members').includes('remove n2'));
  for (const scene of Object.keys(scenes)) t.true(idsIn(scene).length <= 20, scene);
});

for (const [state, text, screen, said] of [
  [healthyState, 'join', 'new-controller', /:join needs a blank controller/],
  [healthyState, 'migrate', 'members', /This is a cluster already/],
  [healthyState, 'Migrate  n1', 'members', /needs a standalone controller/],
  [healthyState, 'recover', 'members', /This cluster has a leader/],
  [healthyState, 'promote n2', 'members', /needs a learner/],
  [healthyState, 'kill n1', 'overview', /manages no processes/],
] as const)
  test(`":${text}" says what it needs, and opens the screen ${screen}`, (t) => {
    const after = run(state(), text);
    t.is(placeOf(after).screen, screen);
    t.is(after.view.overlay, null);
    t.regex(frameOf(after), said);
  });

test('without a quorum, ":recover" opens its dialog', (t) => {
  t.like(run(noQuorumState(), 'recover ').view.overlay, { kind: 'workflow' });
});

test('the id of a controller does not select another controller whose id begins with it', (t) => {
  const state = stateAfter(healthyState(), { type: 'status', status: blankStatus('n10') });
  t.is(paletteCommands(state, 'join n')[1]?.id, 'join n10');
  t.is(paletteCommands(state, 'join n1')[0]?.id, 'join');
});

test('a change can be undone by its position from any screen', (t) => {
  t.like(run(healthyState(), 'undo r501@2').view.overlay, { kind: 'undo', change: 'r501@2' });
});

/** n3 is killed, and n9 is not a member. */
function withProcesses(state: State): State {
  const processes = ['n1', 'n2', 'n3', 'n9'].map(
    (id) => ({ id, kind: 'controller', isRunning: id !== 'n3', logFile: `${id}.log` }) as const,
  );
  return stateAfter(state, { type: 'processes', processes });
}

for (const [name, state, words, confirmation, acts] of [
  ['a running controller', degradedState(), 'kill n1', 'kill n1', true],
  ['a wrong confirmation', degradedState(), 'kill n1', 'kill n2', false],
  ['a stopped controller', degradedState(), 'kill n3', 'kill n3', false],
  ['a locked console', { ...degradedState(), locked: true }, 'kill n1', 'kill n1', false],
  ['a former member', degradedState(), 'reset n9', 'reset n9', true],
  ['a member', degradedState(), 'reset n3', 'reset n3', false],
  ['no leader', noQuorumState(), 'reset n9', 'reset n9', false],
] as const)
  test(`:${words} with ${name} ${acts ? 'acts on the process' : 'does nothing'}`, (t) => {
    const [, effects] = reduceAll(withProcesses(state), [...keys(':'), ...entered(words), ...entered(confirmation)]);
    const done = effects.flatMap((effect) =>
      effect.type === 'control-process' ? `${effect.action} ${effect.id}` : [],
    );
    t.deepEqual(done, acts ? [words] : []);
  });

test('remedies name the commands for managed processes instead of systemctl', (t) => {
  const state = withProcesses(degradedState());
  const details = frameOf(run(state, 'member n3'));
  t.regex(details, /Start it \(:start n3\)/);
  t.notRegex(details, /systemctl|journalctl/);
  t.deepEqual(reduceAll(state, keys('m', '1'))[1], [{ type: 'control-process', action: 'start', id: 'n3' }]);
});
