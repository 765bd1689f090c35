/** The console's output in a real terminal. */
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import test from 'ava';
import { cells, clean } from '../../../../console/presentation/text.js';
import { temporaryDirectory } from '../../../support/temporary-directory.js';
import { findTool, startTerminal } from '../../../support/tmux.js';
import { eventually } from '../../../support/wait.js';

// Where there is no tmux, AVA shows these tests as skipped.
const withTmux = findTool('tmux') === undefined ? test.skip : test;

/** Realistic names whose width terminals and libraries disagree about. */
const names = {
  Japanese: '東京ルーター🗼',
  'Japanese, decomposed': 'か\u3099',
  Korean: '각 각',
  'a family': '👩‍👩‍👧‍👦',
  'a hand with a skin': '👍🏽',
  'a heart that is an emoji': '❤️ ⚠️ ©️',
  'a key cap': '1️⃣',
  flags: '🇯🇵 🏴󠁧󠁢󠁥󠁮󠁧󠁿 🏳️‍🌈',
  Hebrew: 'שלום-1',
  Arabic: 'مَرْحَبًا',
  Persian: 'می‌خواهم',
  Hindi: 'नमस्ते क्‍ष',
  Thai: 'น้ำ ก็',
  Khmer: 'ខ្មែរ',
  Tamil: 'தமிழ்',
  'many accents': 'e\u0301\u0301\u0301',
  invisible: 'a\u200bb\u00adc\ufeffd\u2060e\u3164f\u061cg',
  'escape sequences': 'a\u001b[5;5Hb\u009b2Jc\u0007',
  'half a character': 'a\ud800b',
};

/** Writes each text at the beginning of a line, and asks the terminal where its cursor is then. */
const measure = `
  const [, ...texts] = process.argv;
  const columns = [];
  const next = () => process.stdout.write('\\r\\u001b[K' + texts[columns.length] + '\\u001b[6n');
  process.stdin.setRawMode(true);
  process.stdin.on('data', (answer) => {
    columns.push(Number(/;(\\d+)R/.exec(String(answer))[1]) - 1);
    if (columns.length < texts.length) return next();
    console.log('\\r\\nmeasured ' + columns.join(' '));
    process.exit();
  });
  next();
`;

withTmux('the computed width of a name matches its width in a real terminal, in many scripts', async (t) => {
  const shown = Object.values(names).map(clean);
  const terminal = await startTerminal([process.execPath, '-e', measure, ...shown], { columns: 120, rows: 10 });
  t.teardown(() => terminal.kill());
  const taken = /^measured (.*)$/mu
    .exec(await terminal.waitForText(/^measured /mu))?.[1]
    ?.split(' ')
    .map(Number);
  t.deepEqual(
    Object.keys(names).map((what, index) => [what, taken?.[index]]),
    Object.entries(names).map(([what, name]) => [what, cells(name)]),
  );
});

const rehearse = [process.execPath, fileURLToPath(new URL('../rehearse.js', import.meta.url))];

withTmux('only changed rows are redrawn, and line wrapping is off until the console exits', async (t) => {
  // Events would change the list.
  const terminal = await startTerminal([...rehearse, '5', '0']);
  t.teardown(() => terminal.kill());
  await terminal.waitForText('Healthy');
  t.false(await terminal.wraps());
  await terminal.sendKeys('4', 'Tab');
  await terminal.waitForText('team=money');
  const file = path.join(temporaryDirectory(), 'written');
  await terminal.record(file);
  const written = () => (existsSync(file) ? readFileSync(file, 'utf8') : '');
  // The periodic repaint begins by resetting the colours.
  const updates = () =>
    written()
      .split('\u001b[?2026h')
      .filter((frame) => !frame.startsWith('\u001b[0m'));
  await eventually(() => updates().length > 3, { what: 'three frames: the clock goes on' });
  t.notRegex(updates().join(''), /team=money|Healthy|filter/u);
  await terminal.sendKeys('C-c');
  t.is(await terminal.waitForExit(), 0);
  t.true(await terminal.wraps());
});

withTmux('an external editor gets the terminal in its normal mode, and receives every typed line', async (t) => {
  const editor = `sh -c 'for word in one two three; do echo "say $word"; read line; echo "heard $line"; done; read line'`;
  const terminal = await startTerminal(rehearse, { env: { EDITOR: editor, VISUAL: '' } });
  t.teardown(() => terminal.kill());
  await terminal.waitForText('Healthy');
  await terminal.sendKeys('4', 'Tab');
  await terminal.waitForText('team=money');
  await terminal.sendKeys('e');
  for (const word of ['one', 'two', 'three']) {
    await terminal.waitForText(`say ${word}`);
    await terminal.sendKeys(word, 'Enter');
    await terminal.waitForText(`heard ${word}`);
  }
  t.true(await terminal.wraps());
  await terminal.sendKeys('Enter');
  await terminal.waitForText('Healthy');
  await eventually(async () => !(await terminal.wraps()), { what: 'the screens to be drawn again' });
  await terminal.sendKeys('j');
  await terminal.waitForText(/^▸ ci-cache/mu);
});

/** Environments, and the colours that reach the terminal in each. */
const colors: Readonly<Record<string, readonly [env: Readonly<Record<string, string>>, form: RegExp | null]>> = {
  'all colours': [{ FORCE_COLOR: '3' }, /\[[\d;]*[34]8;2;\d/u],
  'the table of 256': [{ FORCE_COLOR: '2' }, /\[[\d;]*[34]8;5;\d/u],
  'its own sixteen': [{ FORCE_COLOR: '1' }, /\[(?:[01];)?(?:3[0-7]|9[0-7])m/u],
  'no colour': [{ FORCE_COLOR: '3', NO_COLOR: '1' }, null],
};

for (const [what, [env, form]] of Object.entries(colors)) {
  withTmux(`a terminal that shows ${what} gets no colour codes of another depth`, async (t) => {
    const terminal = await startTerminal(rehearse, { env });
    t.teardown(() => terminal.kill());
    await terminal.waitForText('Healthy');
    const screen = await terminal.captureWithEscapes();
    for (const [other, [, colored]] of Object.entries(colors)) {
      if (colored !== null) t.is(colored.test(screen), colored === form, other);
    }
    // Bold and inverse are not colours, so the selected row and the health badge still use them.
    if (form === null) t.regex(screen, /\[(?:1;)?7m/u);
  });
}
