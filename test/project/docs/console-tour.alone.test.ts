/** Types the keys in the tables of the manual's tour into the console of a real demo. */
import { existsSync } from 'node:fs';
import path from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { checkoutRoot, findTool } from '../../support/checkout.js';
import { once } from '../../support/shared-setup.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { startTerminal, type Terminal } from '../../support/tmux.js';
import { command } from '../../ui/console/operator.js';
import { installPackage } from '../package/installed.js';
import { codeIn, parts, readme, typeRow, waitMs } from './console-tour.js';

const inTerminal = findTool('tmux') === undefined ? test.serial.skip : test.serial;

async function startDemo(t: ExecutionContext, words: readonly string[]): Promise<Terminal> {
  t.timeout(400_000);
  const env = { HOME: temporaryDirectory('home'), XDG_STATE_HOME: '', TMPDIR: temporaryDirectory('tmp') };
  const terminal = await startTerminal(words, { cwd: checkoutRoot, env });
  t.teardown(() => terminal.kill());
  await terminal.waitForText(/(\d) of \1 online, [1-9] in sync/, waitMs);
  return terminal;
}

test('the tour has all the main workflows, and the tests that the README names exist', (t) => {
  const typed = parts.flatMap(({ rows }) => rows.flatMap(({ keys }) => keys[0]?.split(' ')[0] ?? []));
  t.deepEqual(
    [...new Set(typed)],
    [':kill', ':remove', ':join', ':restore', 'q', ':recover', ':adopt', ':reset', ':migrate'],
  );
  const named = codeIn(readme).filter((code) => code.endsWith('.test.ts'));
  t.true(named.length >= 5);
  for (const file of named) t.true(existsSync(path.join(checkoutRoot, 'test/system', file)), file);
});

const condaNode = findTool('node-conda');
const onCondaNode = condaNode === undefined ? test.serial.skip : inTerminal;
const installed = once(() => installPackage('checkout', condaNode));

for (const [at, { line, rows }] of parts.entries()) {
  const follow = async (t: ExecutionContext, words: readonly string[]): Promise<void> => {
    const terminal = await startDemo(t, words);
    await terminal.waitForText('5 in sync', waitMs);
    for (const { keys, shown } of rows) await typeRow(terminal, keys, shown);
    t.is(await terminal.waitForExit(waitMs), 0);
  };
  inTerminal(`the keys of part ${at + 1} of the tour work in ${line}`, (t) => follow(t, line.split(' ')));
  onCondaNode(
    `the keys of part ${at + 1} of the tour work in the installed command on conda-forge's Node`,
    async (t) => {
      const args = line.split(' ').filter((word) => !['npm', 'run', '--'].includes(word));
      await follow(t, (await installed()).command(args));
    },
  );
}

inTerminal('the remedies of the demo start killed processes, and reset a removed controller', async (t) => {
  const directory = temporaryDirectory('demo');
  const line = `npm run demo -- --routers 1 --data-dir ${directory}`.split(' ');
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
