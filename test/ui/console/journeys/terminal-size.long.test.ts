/** The terminal changes while the console runs or starts. Uses a real terminal and NATS server, but no controllers. */
import test from 'ava';
import { findTool } from '../../../support/checkout.js';
import { startNatsServer } from '../../../support/nats.js';
import { quorateMain } from '../../../support/process.js';
import { startTerminal, type Terminal } from '../../../support/tmux.js';
import { waitMs } from '../operator.js';

const sizes = [
  [119, 40],
  [118, 40],
  [117, 40],
  [116, 40],
  [140, 45],
  [139, 44],
  [99, 30],
  [80, 24],
] as const;

/** Matches an intact screen: every row begins as expected, and the rule after a heading ends at the terminal's edge. */
function wholeScreen(columns: number, rows: number): RegExp {
  const heading = `(?=[^]*\\nControllers .{${columns - 12}}\\n)`;
  const between = `(?:(?:| .*|(?:Controllers|Routers|Events) .*)\\n){${rows - 3}}`;
  return new RegExp(`^${heading} Quorate .*\\n.*NO CONTROLLER.*\\n${between} : command .* q quit$`, 'u');
}

async function consoleAlone(wrapper: readonly string[] = []): Promise<Terminal> {
  const nats = await startNatsServer();
  return startTerminal([...wrapper, process.execPath, quorateMain, 'console', '--nats', nats.url, '--cluster', 'none']);
}

if (findTool('tmux') === undefined) {
  test.skip('tests of a terminal need tmux', () => undefined);
} else {
  test('a resize leaves nothing of the previous frame on the screen', async (t) => {
    const terminal = await consoleAlone();
    await terminal.waitForText('NO CONTROLLER', waitMs);
    for (const [columns, rows] of sizes) {
      await terminal.resize(columns, rows);
      await terminal.waitForText(wholeScreen(columns, rows), waitMs);
    }
    await terminal.resize(39, 11);
    await terminal.waitForText(/^Quorate needs a terminal of 40x12/u, waitMs);
    await terminal.kill();
    t.pass();
  });

  test('a key pressed during startup takes effect, and does not shift the screen', async (t) => {
    const terminal = await consoleAlone();
    await terminal.type('2');
    // The first frame may be drawn before the key is read.
    const screen = await terminal.waitForText(/› Controllers .*NO CONTROLLER/su, waitMs);
    t.regex(screen, /^ Quorate none › Controllers /u);
    await terminal.kill();
  });

  for (const [background, theme, accent] of [
    ['#ffffff', 'light', '0;84;158'],
    ['#101010', 'dark', '135;215;255'],
  ]) {
    test(`a terminal with the background ${background} gets the ${theme} theme without COLORFGBG`, async (t) => {
      const setBackground = ['sh', '-c', `printf '\\033]11;${background}\\007'; exec "$@"`, 'sh'];
      const terminal = await consoleAlone([
        ...setBackground,
        'env',
        '-u',
        'COLORFGBG',
        '-u',
        'NO_COLOR',
        'FORCE_COLOR=3',
      ]);
      t.teardown(() => terminal.kill());
      await terminal.waitForText('NO CONTROLLER', waitMs);
      t.regex(await terminal.captureWithEscapes(), new RegExp(`38;2;${accent}m`, 'u'));
    });
  }

  test('a late answer about the background does not act as keys', async (t) => {
    const terminal = await consoleAlone();
    t.teardown(() => terminal.kill());
    await terminal.waitForText('NO CONTROLLER', waitMs);
    await terminal.type(':be');
    for (const end of ['\u0007', '\u001b\\']) await terminal.type(`\u001b]11;rgb:ffff/ffff/ffff${end}\u001b[?1;2c`);
    await terminal.type('ad');
    t.truthy(await terminal.waitForText(/: ?bead▏/u, waitMs));
  });

  test('a text that was scrolled past its end scrolls back with the first key', async (t) => {
    const terminal = await consoleAlone();
    t.teardown(() => terminal.kill());
    await terminal.waitForText('NO CONTROLLER', waitMs);
    await terminal.resize(80, 24);
    await terminal.type('?');
    const total = Number(/lines 1 to \d+ of (\d+)/u.exec(await terminal.waitForText(/lines 1 to /u, waitMs))?.[1]);
    await terminal.sendKeys(...Array.from({ length: 10 }, () => 'PageDown'));
    await terminal.waitForText(`to ${total} of ${total}`, waitMs);
    await terminal.sendKeys('Up');
    await terminal.waitForText(`to ${total - 1} of ${total}`, waitMs);
    t.pass();
  });
}
