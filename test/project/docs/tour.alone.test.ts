/** Types the shell commands of the manual's tour into a terminal, verbatim. */

import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { commandLineOf } from '../../../console/local/command-line.js';
import { isAlive } from '../../../messaging/testing/children.js';
import { checkoutRoot, findTool } from '../../support/checkout.js';
import { endWithUs, hasEnded } from '../../support/children.js';
import { productDefaults } from '../../support/cli.js';
import { isRefusedByCheck, runQuorate } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { startTerminal, type Terminal } from '../../support/tmux.js';
import { eventually } from '../../support/wait.js';
import { readme } from './console-tour.js';

/** The lines of the tour's shell blocks, in order. */
function tourLines(): readonly string[] {
  const tour = readFileSync(path.join(checkoutRoot, 'docs/guides/tours.md'), 'utf8');
  return [...tour.matchAll(/^```sh\n([\s\S]*?)^```$/gm)].flatMap(([, block = '']) => block.trimEnd().split('\n'));
}

/** The expected output of a line. */
interface Expectation {
  readonly line: RegExp;
  /** The line before it, if the tour has the same line twice. */
  readonly after?: RegExp;
  readonly see: RegExp;
  /** The expected exit code; 0 by default. */
  readonly status?: number;
  /** The line only displays a state that takes a while to reach, so it is repeated if it runs too early. */
  readonly mayBeEarly?: true;
}

const expectations: readonly Expectation[] = [
  { line: /demo -- --keep/, see: /The demo is running in .*quorate\/demo/ },
  { line: /^quorate diff/, see: /~ config web-proxy: data\.listen 8080 -> 8443 +\(concerns 5 routers\)/, status: 1 },
  {
    line: /^quorate apply/,
    see: /stage 2 of 3[\s\S]*router3.*port 8443 is in use[\s\S]*stopped and undone; 2 routers never had the change/,
    status: 1,
  },
  { line: /model create router/, see: /router shop created/ },
  { line: /routers inspect/, after: /&$/, see: /proxy\.v1 .*applied .*healthy/, mayBeEarly: true },
  { line: /routers inspect/, see: /drifted[\s\S]*- +"port": 4290\n *\+ +"port": 4291/, mayBeEarly: true },
  { line: /routers retry/, see: /applied by shop; the drift is gone/ },
  { line: /demo -- --stop/, see: /is stopped \(\d+ processes\)/ },
];

const repeatMaxMs = 60_000;

function isWorthRepeating(expected: Expectation | undefined, status: number, shown: string): boolean {
  if (expected?.mayBeEarly === true) return status !== 0 || !expected.see.test(shown);
  return isRefusedByCheck(shown);
}

const runTour = findTool('tmux') === undefined ? test.serial.skip : test.serial;

runTour("every command of the manual's tour gives the expected output and exit code", async (t) => {
  t.regex(tourLines().join('\n'), /^quorate apply/m);
  await typeTour(t, tourLines());
});

runTour("the README's example gives the output that it shows", async (t) => {
  const [, text = '', command = '', output = ''] = /\$ cat \S+\n([^$]*)\$ (.*)\n([^`]*)/.exec(readme) ?? [];
  const file = path.join(temporaryDirectory('readme'), 'web-proxy.yaml');
  writeFileSync(file, text);
  const lines = tourLines()
    .filter((line) => !line.startsWith('quorate diff') && !line.includes('shop'))
    .map((line) => (line.startsWith('quorate apply') ? command.replace('web-proxy.yaml', file) : line));
  t.true(readme.includes(lines.slice(0, 3).join('\n')), 'the README has the commands that prepare it');
  const see = new RegExp(output.replaceAll(/[().+]/g, '\\$&').replaceAll(/…|\n */g, '[^]*'));
  await typeTour(t, lines, [{ line: /^quorate apply.*web-proxy/, see, status: 1 }]);
});

async function typeTour(t: ExecutionContext, lines: readonly string[], known = expectations): Promise<void> {
  t.timeout(400_000);
  const home = temporaryDirectory('home');
  const env = {
    ...productDefaults,
    HOME: home,
    XDG_STATE_HOME: '',
    QUORATE_CONFIG: '',
    BASH_SILENCE_DEPRECATION_WARNING: '1',
    NO_COLOR: '1',
  };
  const terminal = await startTerminal(['bash', '--norc', '--noprofile', '-i'], {
    columns: 160,
    rows: 400,
    cwd: checkoutRoot,
    env,
  });
  const pids: number[] = [];
  t.teardown(async () => {
    await runQuorate(['demo', '--stop'], { env });
    await terminal.kill();
    for (const pid of pids) {
      endIfOurs(pid);
      hasEnded(pid);
    }
  });
  await terminal.type(String.raw`PS1='(\#:$?) tour> '`);
  await terminal.sendKeys('Enter');
  await terminal.waitForText(/\(2:0\) tour>/);
  let number = 2;
  for (const [at, line] of lines.entries()) {
    const expected = known.find((each) => each.line.test(line) && (each.after?.test(lines[at - 1] ?? '') ?? true));
    let { status, shown } = await typeLine(terminal, line, number);
    const deadline = performance.now() + repeatMaxMs;
    while (isWorthRepeating(expected, status, shown) && performance.now() < deadline) {
      number += 1;
      ({ status, shown } = await typeLine(terminal, line, number));
    }
    t.is(status, expected?.status ?? 0, `${line}\n${shown}`);
    if (expected !== undefined) t.regex(shown, expected.see, line);
    number += 1;
    if (line.includes('--keep')) pids.push(...demoPids(home));
    // Background jobs have their own process groups, so record the pid that the shell prints, as in `[1] 4711`.
    for (const [, pid] of line.endsWith('&') ? shown.matchAll(/^\[\d+\] (\d+)$/gm) : []) pids.push(Number(pid));
    for (const pid of pids) endWithUs(pid);
  }
}

/** Types a line, and waits for the next prompt, which shows the exit code. */
async function typeLine(
  terminal: Terminal,
  line: string,
  number: number,
): Promise<{ readonly status: number; readonly shown: string }> {
  const from = (await terminal.capture()).length;
  const since = async (wanted: RegExp): Promise<string> => {
    let shown = '';
    return eventually(
      async () => {
        const screen = await terminal.capture();
        // A command that redraws may have cleared the screen.
        shown = screen.length < from ? screen : screen.slice(from);
        return wanted.test(shown) && shown;
      },
      { what: `${wanted} after ${line}`, timeoutMs: 120_000, show: () => shown },
    );
  };
  await terminal.type(line);
  await terminal.sendKeys('Enter');
  const prompt = new RegExp(`\\(${number + 1}:(\\d+)\\) tour>`);
  const shown = await since(prompt);
  return { status: Number(prompt.exec(shown)?.[1]), shown };
}

/** The pids of the demo. They are needed because a demo with `--keep` would outlive a killed test. */
function demoPids(home: string): readonly number[] {
  const folder = path.join(home, '.local', 'state', 'quorate', 'demo', 'pids');
  return readdirSync(folder).map((name) => Number(readFileSync(path.join(folder, name), 'utf8')));
}

/** Kills a process only if this test started it, because its id may have been reused. */
function endIfOurs(pid: number): void {
  if (isAlive(pid) && commandLineOf(pid).includes(checkoutRoot)) process.kill(pid, 'SIGKILL');
}
