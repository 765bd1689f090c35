/** A screen reader gets sentences in reading order, without decoration. */
import { PassThrough } from 'node:stream';
import { stripVTControlCharacters } from 'node:util';
import test from 'ava';
import { render } from 'ink';
import { wrap } from '../../../console/presentation/text.js';
import { Screens } from '../../../console/screens/index.js';
import type { State } from '../../../console/state/state.js';
import { degradedState, healthyState, keys, size, stateAfter, statusOf, tick } from './fixtures.js';
import { scenes } from './scenes.js';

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
  t.regex(text, /n3 \(voter\) has been silent for 12 s\. m1/);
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

test('text from a controller cannot move the cursor in the mode for screen readers either', async (t) => {
  const state = healthyState(size, [
    statusOf('n1', { name: 'a\u001b[2Jb\u009b5;5Hc\u0007d\u202Ee' }),
    statusOf('n2'),
    statusOf('n3'),
  ]);
  // biome-ignore lint/suspicious/noControlCharactersInRegex: they are what is looked for
  t.notRegex((await written([state])).join(''), /\u001b\[2J|\u009b|\u0007|\u202E/u);
});
