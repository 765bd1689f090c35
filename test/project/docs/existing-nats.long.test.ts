/** Types the commands of docs/guides/existing-nats.md into a shell. Only the address of the server differs. */
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { shellWord } from '../../../messaging/util/shell-word.js';
import { checkoutRoot, findTool } from '../../support/checkout.js';
import { productDefaults } from '../../support/cli.js';
import { startNatsServer } from '../../support/nats.js';
import { quorateMain } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { startTerminal } from '../../support/tmux.js';
import { eventually } from '../../support/wait.js';

const page = readFileSync(path.join(checkoutRoot, 'docs/guides/existing-nats.md'), 'utf8');
const settings = /```yaml\n(.*?)```/s.exec(page)?.[1] ?? '';
/** The last command of a block must show the words in italics that follow the block. */
const steps = [...page.matchAll(/```sh\n(.*?)\n```\n\n([^\n]*)/gs)].flatMap(([, block = '', text = '']) =>
  block.split('\n').map((line) => ({ line, shown: block.endsWith(line) ? /\*(.+)\*/.exec(text)?.[1] : undefined })),
);
const subjects = JSON.stringify(Array.from(page.matchAll(/`([$\w]+\.>)`/g), ([, subject]) => subject));
const timeoutMs = 90_000;
const inTerminal = findTool('tmux') === undefined ? test.skip : test;

inTerminal('the guide starts three controllers, a router and the console on a server with a password', async (t) => {
  t.timeout(300_000);
  const permissions = `{ publish: ${subjects}, subscribe: ${subjects} }`;
  const nats = await startNatsServer({
    config: `authorization { users: [{ user: quorate, password: sesame, permissions: ${permissions} }] }`,
  });
  const [cwd, home] = [temporaryDirectory('guide'), temporaryDirectory('home')];
  writeFileSync(path.join(cwd, 'quorate.yaml'), settings.replace(/nats:\/\/\S+/, nats.url));
  writeFileSync(path.join(cwd, 'nats.password'), 'sesame\n');
  const launcher = `#!/bin/sh\nexec ${shellWord(process.execPath)} ${shellWord(quorateMain)} "$@"\n`;
  writeFileSync(path.join(home, 'quorate'), launcher, { mode: 0o755 });
  const variables = [`PATH=${home}:${process.env['PATH']}`, String.raw`PS1=(\#:$?)> `];
  const terminal = await startTerminal(['env', ...variables, 'bash', '--norc', '--noprofile', '-i'], {
    columns: 120,
    rows: 100,
    cwd,
    env: { ...productDefaults, HOME: home, QUORATE_CONFIG: '' },
  });
  t.teardown(() => terminal.kill());

  let number = 1;
  const run = async (line: string, shown = ''): Promise<boolean> => {
    await terminal.type(line);
    await terminal.sendKeys('Enter');
    if (line === 'quorate console') {
      await terminal.waitForText(shown, timeoutMs);
      await terminal.type('q');
    }
    number += 1;
    await terminal.waitForText(`(${number}:`, timeoutMs);
    const screen = await terminal.capture();
    return screen.includes(`(${number}:0)`) && (line === 'quorate console' || screen.includes(shown));
  };
  t.is(steps.filter(({ shown }) => shown !== undefined).length, 3);
  for (const { line, shown } of steps) {
    if (shown === undefined) t.true(await run(line), await terminal.capture());
    else await eventually(() => run(line, shown), { what: `"${shown}" from ${line}`, timeoutMs });
  }
});
