/** Types the keys in the tables of the README's tour into the console of a real demo. */
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { checkoutRoot, findTool } from '../../support/checkout.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { startTerminal, type Terminal } from '../../support/tmux.js';
import { eventually } from '../../support/wait.js';
import { answer, command, verified } from '../../ui/console/operator.js';

const readme = readFileSync(path.join(checkoutRoot, 'README.md'), 'utf8');
const waitMs = 90_000;
const inTerminal = findTool('tmux') === undefined ? test.serial.skip : test.serial;

const codeIn = (text: string): string[] => Array.from(text.matchAll(/`([^`\n]+)`/g), ([, code = '']) => code);

/** Each demo of the tour, with the rows of its table. The words in italics must appear on the screen. */
const parts = Array.from(
  readme.matchAll(/[Rr]un `(npm run demo[^`]*)`.*\n\n.*\n.*\n((?:\|.*\n)+)/g),
  ([, line = '', table = '']) => ({
    line,
    rows: Array.from(table.matchAll(/^\|.*\|(.*)\|(.*)\|$/gm), ([, keys = '', effect = '']) => ({
      keys: codeIn(keys),
      shown: /\*(.+)\*/.exec(effect)?.[1] ?? '',
    })),
  }),
);

async function startDemo(t: ExecutionContext, line: string): Promise<Terminal> {
  t.timeout(400_000);
  const env = { HOME: temporaryDirectory('home'), XDG_STATE_HOME: '', TMPDIR: temporaryDirectory('tmp') };
  const terminal = await startTerminal(line.split(' '), { cwd: checkoutRoot, env });
  t.teardown(() => terminal.kill());
  await terminal.waitForText(/(\d) of \1 online, [1-9] in sync/, waitMs);
  return terminal;
}

/** Types a confirmation. On a busy machine a check can fail briefly, so it is run again, as the dialog advises. */
async function confirm(terminal: Terminal, words: string): Promise<void> {
  let screen = '';
  await eventually(
    async () => {
      screen = await terminal.capture();
      if (screen.includes('A check failed')) await terminal.sendKeys('C-r');
      return screen.includes(`Type "${words}"`);
    },
    { what: `the prompt for ${words}`, timeoutMs: waitMs, intervalMs: 1_000, show: () => screen },
  );
  await answer(terminal, words);
}

async function closeDialog(terminal: Terminal): Promise<void> {
  await terminal.sendKeys('Escape');
  await terminal.waitForText(': command', waitMs);
}

async function typeRow(terminal: Terminal, [first = '', ...rest]: readonly string[], shown: string): Promise<void> {
  await terminal.type(first);
  if (!first.startsWith(':')) return;
  // Wait until the palette has selected a command that can run.
  await terminal.waitForText(new RegExp(`▸ .*  ${first.slice(1)}`), waitMs);
  await terminal.sendKeys('Enter');
  if (rest[0] === 'Esc') return terminal.waitForText(shown, waitMs).then(() => closeDialog(terminal));
  for (const key of rest) {
    if (key === 'Esc') await terminal.waitForText(verified, waitMs).then(() => closeDialog(terminal));
    else await confirm(terminal, key);
  }
  await terminal.waitForText(shown, waitMs);
}

test('the tour has all four workflows, and the tests that the README names exist', (t) => {
  const typed = parts.flatMap(({ rows }) => rows.map(({ keys }) => keys[0]?.split(' ')[0]));
  t.deepEqual([...new Set(typed)], [':kill', ':remove', ':join', ':restore', 'q', ':migrate']);
  const named = codeIn(readme).filter((code) => code.endsWith('.test.ts'));
  t.true(named.length >= 5);
  for (const file of named) t.true(existsSync(path.join(checkoutRoot, 'test/system', file)), file);
});

for (const { line, rows } of parts)
  inTerminal(`the keys of the tour work in ${line}`, async (t) => {
    const terminal = await startDemo(t, line);
    await terminal.waitForText('5 in sync', waitMs);
    for (const { keys, shown } of rows) await typeRow(terminal, keys, shown);
    t.is(await terminal.waitForExit(waitMs), 0);
  });

inTerminal('the remedies of the demo start killed processes, and reset a removed controller', async (t) => {
  const directory = temporaryDirectory('demo');
  const line = `npm run demo -- --routers 1 --data-dir ${directory}`;
  const terminal = await startDemo(t, line);
  await typeRow(terminal, [':kill router1', 'kill router1'], '(:start router1)');
  await command(terminal, 'start router1');
  await terminal.waitForText('1 of 1 online', waitMs);
  await typeRow(terminal, [':kill ctrl1', 'kill ctrl1'], '(:start ctrl1)');
  await typeRow(terminal, [':start ctrl1'], 'Healthy: 3 of 3');
  await typeRow(terminal, [':replace ctrl1 spare', 'replace ctrl1', 'Esc'], '(:reset ctrl1)');
  await typeRow(terminal, [':reset ctrl1', 'reset ctrl1'], 'ctrl1 is blank');
  await terminal.type('q');
  t.is(await terminal.waitForExit(waitMs), 0);

  const again = await startDemo(t, line);
  await typeRow(again, [':join ctrl1', 'join ctrl1', 'Esc'], '4 of 4 voters');
  await again.type('q');
  t.is(await again.waitForExit(waitMs), 0);
});
