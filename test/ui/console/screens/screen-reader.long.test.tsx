/** A screen reader gets sentences in reading order, without decoration. */
import { PassThrough } from 'node:stream';
import { stripVTControlCharacters } from 'node:util';
import test from 'ava';
import { render } from 'ink';
import { wrap } from '../../../../console/presentation/text.js';
import { Screens } from '../../../../console/tui/screens/index.js';
import type { State } from '../../../../console/tui/state/state.js';
import {
  at,
  cutOffState,
  degradedState,
  healthyState,
  keys,
  type NodeOptions,
  progressOf,
  size,
  stateAfter,
  statusOf,
  tick,
} from '../fixtures.js';
import { scenes } from '../scenes.js';

/** The terminal output for each of these states in turn. */
async function written(states: readonly State[]): Promise<readonly string[]> {
  const stdout = Object.assign(new PassThrough(), { columns: 80, rows: 24, isTTY: true });
  const frames: string[] = [];
  let frame = '';
  stdout.on('data', (data: Buffer) => {
    frame += data.toString('utf8');
  });
  const instance = render(null, {
    stdout: stdout as unknown as NodeJS.WriteStream,
    isScreenReaderEnabled: true,
    interactive: true,
    debug: true,
    patchConsole: false,
  });
  for (const state of states) {
    frame = '';
    instance.rerender(<Screens state={state} />);
    await instance.waitUntilRenderFlush();
    frames.push(frame);
  }
  instance.unmount();
  return frames;
}

async function spokenOneByOne(states: readonly State[]): Promise<readonly string[]> {
  return (await written(states)).map(stripVTControlCharacters);
}

async function spoken(state: State): Promise<string> {
  return (await spokenOneByOne([state])).join('');
}

test('the overview is read as sentences, without charts, rules or columns', async (t) => {
  const text = await spoken(degradedState());
  t.regex(text, /Quorate demo › Overview/);
  t.regex(text, /DEGRADED: 2 of 3 voters, leader n1, survives no failure/);
  t.regex(text, /n3 \(voter\) has been silent for 12 s\. press m then 2/);
  t.regex(text, /^Events newest first/mu);
  t.regex(text, /selected: n1, State ● up, Role leader/);
  t.notRegex(text, /[▁▂▃▄▅▆▇█─]/u, 'no charts and no rules');
  t.notRegex(text, / {2,}/, 'no columns');
});

test('nothing is read out again only because time has passed', async (t) => {
  const state = healthyState();
  t.is(await spoken(stateAfter(state, tick(state.now + 900))), await spoken(state));
});

test('every screen can be read out', async (t) => {
  for (const key of ['1', '2', '3', '4', '5', '6', '7', '8', '9', '?', ':', 'm']) {
    const text = await spoken(stateAfter(degradedState(), ...keys(key)));
    t.regex(text, /DEGRADED/, key);
    t.notRegex(text, /[▁▂▃▄▅▆▇█─]/u, key);
  }
});

for (const [scene, make] of Object.entries(scenes)) {
  test(`for a screen reader, ${scene} begins with the location and the health, and fits the terminal`, async (t) => {
    const small = { columns: 80, rows: 24 };
    const text = await spoken(make(small));
    const lines = text
      .trimEnd()
      .split('\n')
      .flatMap((line) => wrap(line, small.columns));
    t.regex(lines[0] ?? '', /^Quorate (?:PRODUCTION )?demo › /u);
    t.regex(lines[1] ?? '', /^[●○▲✖] /u);
    t.true(lines.length <= small.rows, `${lines.length} lines:\n${text}`);
    t.notRegex(text, /[▁▂▃▄▅▆▇█─]| {2,}/u);
  });
}

test('a line in which only time has passed is read out again when the operator does something', async (t) => {
  const before = degradedState();
  const after = stateAfter(before, tick(before.now + 1_000));
  const [first, second, third] = await spokenOneByOne([before, after, stateAfter(after, ...keys('j'))]);
  t.regex(first ?? '', /n3 \(voter\) has been silent for 12 s/);
  t.is(second, first);
  t.regex(third ?? '', /n3 \(voter\) has been silent for 13 s/);
});

/** Replaces every duration, so that two frames are equal if they differ only in those. */
const withoutDurations = (frame: string): string => frame.replaceAll(/<?\d+\s+(?:ms|s|min|h|d)\b/gu, 'some time');

for (const [scene, make] of Object.entries(scenes))
  test(`a screen reader does not repeat ${scene} when only its ages have changed`, async (t) => {
    const state = make({ columns: 200, rows: 60 });
    const frames = await spokenOneByOne(
      [0, 1, 2, 3, 4].map((seconds) => ({ ...state, now: state.now + seconds * 1_000 })),
    );
    const announced = [...new Set(frames)].map(withoutDurations);
    t.deepEqual(announced, [...new Set(announced)]);
  });

/** The state after the leader has published a status with these changes. */
function withLeaderStatus(state: State, changes: NodeOptions): State {
  const sequence = (state.nodes.get('n1')?.status.sequence ?? 0) + 1;
  return stateAfter(state, { type: 'status', status: { ...statusOf('n1', changes), at: state.now, sequence } });
}

const withFollower = (changes: Parameters<typeof progressOf>[1]): NodeOptions => ({
  raft: { progress: [progressOf('n1'), progressOf('n2'), progressOf('n3', changes)] },
});

const growing: Readonly<Record<string, (amount: number) => NodeOptions>> = {
  'has committed nothing for 9 s': (stalledMs) => ({ raft: { stalledMs } }),
  'has acknowledged no entries for 9 s': (stalledMs) => withFollower({ stalledMs }),
  'was last in contact with the leader 9 s ago': (lastContactMs) => withFollower({ lastContactMs }),
  'is 9,000 entries behind': (lag) => withFollower({ lag }),
};

for (const [words, changes] of Object.entries(growing))
  test(`a screen reader does not repeat "${words}" when the number grows`, async (t) => {
    const before = withLeaderStatus(stateAfter(healthyState(), ...keys('7')), changes(9_000));
    const [first = '', second] = await spokenOneByOne([before, withLeaderStatus(before, changes(10_000))]);
    t.true(first.includes(words), first);
    t.is(second, first);
  });

for (const [name, renamed] of [
  ['timeout 5 s', 'timeout 30 s'],
  ['rack r1@2', 'rack r7@2'],
  ['room 4 d', 'room 4 h'],
])
  test(`a change from "${name}" to "${renamed}" is read out, although it looks like an age or a position`, async (t) => {
    const before = withLeaderStatus(stateAfter(healthyState(), ...keys('2', 'enter')), { name });
    const [, second = ''] = await spokenOneByOne([before, withLeaderStatus(before, { name: renamed })]);
    t.true(second.includes(`Name ${renamed}`), second);
  });

test('a screen reader reads the first position and a new epoch, but not every index', async (t) => {
  const state = stateAfter(healthyState(), ...keys('2', 'enter'));
  const frames = await spokenOneByOne(
    [null, at(7), at(8), at(9, 2)].map((position) => withLeaderStatus(state, { position })),
  );
  t.deepEqual(
    frames.map((frame) => /^Position (.*)$/mu.exec(frame)?.[1]),
    ['-', 'r7@1', 'r7@1', 'r9@2'],
  );
});

test('a screen reader reads an age when it first appears', async (t) => {
  const before = stateAfter(healthyState(), ...keys('9'));
  const after = { ...before, snapshots: { ...before.snapshots, readAt: before.now } };
  const [first = '', second = ''] = await spokenOneByOne([before, after]);
  t.notRegex(first, /read <1 s ago/);
  t.regex(second, /read <1 s ago/);
});

test('a screen reader gets the current ages after 30 seconds', async (t) => {
  const state = cutOffState();
  const [first = '', second = ''] = await spokenOneByOne([state, stateAfter(state, tick(state.now + 30_000))]);
  t.regex(first, /disconnected from NATS for 4 s/);
  t.regex(second, /disconnected from NATS for 34 s/);
});

test('the cursor of a menu is read as a word, without its glyph', async (t) => {
  const text = await spoken(stateAfter(degradedState(), ...keys('m')));
  t.regex(text, /^selected: 1 /mu);
});

test('text from a controller cannot move the cursor in the mode for screen readers either', async (t) => {
  const state = healthyState(size, [
    statusOf('n1', { name: 'a\u001b[2Jb\u009b5;5Hc\u0007d\u202Ee' }),
    statusOf('n2'),
    statusOf('n3'),
  ]);
  // biome-ignore lint/suspicious/noControlCharactersInRegex: they are what is looked for
  t.notRegex((await written([state])).join(''), /\u001b\[2J|\u009b|\u0007|\u202E/u);
});
