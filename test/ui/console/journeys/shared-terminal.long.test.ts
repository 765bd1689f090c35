/** The console shares a real terminal with a shell, and with programs that write to it. */
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import test, { type ExecutionContext } from 'ava';
import { temporaryDirectory } from '../../../support/temporary-directory.js';
import { findTool, startTerminal, type Terminal } from '../../../support/tmux.js';
import { eventually } from '../../../support/wait.js';
import { waitMs } from '../operator.js';

const withTmux = findTool('tmux') === undefined ? test.serial.skip : test.serial;
const rehearse = fileURLToPath(new URL('../rehearse.js', import.meta.url));

/** Starts the console from an interactive shell, below a parent that waits for it, as npm does. */
async function startJob(t: ExecutionContext, env: Readonly<Record<string, string>> = {}) {
  const cwd = temporaryDirectory('job');
  const script = `sh -c 'echo $$ $PPID >pids; exec "$@"' sh "${process.execPath}" "${rehearse}"; echo "ended with $?"`;
  writeFileSync(path.join(cwd, 'job'), script);
  const terminal = await startTerminal(['bash', '--norc', '-i'], { cwd, env: { HISTFILE: '', ...env } });
  t.teardown(() => terminal.kill());
  await terminal.sendKeys('sh job', 'Enter');
  await terminal.waitForText('Healthy', waitMs);
  const [pid = Number.NaN, group = Number.NaN] = readFileSync(path.join(cwd, 'pids'), 'utf8').split(' ').map(Number);
  return { terminal, pid, group };
}

/** Waits until the modes are those of the console or those of a shell. */
function belongsTo(terminal: Terminal, owner: 'console' | 'shell') {
  const modes = '#{alternate_on}#{mouse_any_flag}#{cursor_flag}#{wrap_flag}';
  return eventually(async () => (await terminal.display(modes)) === (owner === 'console' ? '1100' : '0011'), {
    what: `the modes of the ${owner}`,
  });
}

const stops: Readonly<Record<string, (job: Awaited<ReturnType<typeof startJob>>) => unknown>> = {
  'Ctrl-Z': ({ terminal }) => terminal.sendKeys('C-z'),
  'SIGTSTP to the process': ({ pid }) => process.kill(pid, 'SIGTSTP'),
  'SIGTSTP to the job': ({ group }) => process.kill(-group, 'SIGTSTP'),
};

for (const [how, stop] of Object.entries(stops)) {
  withTmux(`${how} gives the terminal to the shell, and fg brings the console back at the current size`, async (t) => {
    const job = await startJob(t);
    const { terminal } = job;
    for (const columns of [100, 130]) {
      await stop(job);
      await belongsTo(terminal, 'shell');
      await eventually(async () => (await terminal.display('#{pane_current_command}')) === 'bash', {
        what: 'the shell',
      });
      await terminal.resize(columns, 30);
      await terminal.sendKeys(`echo sum $((${columns} + 1))`, 'Enter');
      await terminal.waitForText(`sum ${columns + 1}`);
      await terminal.sendKeys('fg', 'Enter');
      await terminal.waitForText(new RegExp(`^(?= Quorate).{${columns - 1},}\\n.*Healthy[^]*q quit$`, 'u'));
      await belongsTo(terminal, 'console');
    }
    await terminal.sendKeys('q');
    await terminal.waitForText('ended with 0');
    await belongsTo(terminal, 'shell');
    t.pass();
  });
}

withTmux('the console reads keys again after SIGSTOP and fg', async (t) => {
  const { terminal, group } = await startJob(t);
  process.kill(-group, 'SIGSTOP');
  await terminal.waitForText('Stopped');
  await terminal.sendKeys('fg', 'Enter');
  await terminal.waitForText(/^(?![\s\S]*Stopped) Quorate/u);
  await terminal.sendKeys('q');
  t.truthy(await terminal.waitForText('ended with 0'));
});

withTmux('stray output disappears by itself, and Ctrl-L removes it before the next key takes effect', async (t) => {
  const { terminal } = await startJob(t);
  const device = await terminal.display('#{pane_tty}');
  writeFileSync(device, 'stray\r\n'.repeat(50));
  await terminal.waitForText(/^(?![\s\S]*stray) Quorate.*\n.*Healthy/u, waitMs);
  writeFileSync(device, 'stray\r\n'.repeat(50));
  await terminal.sendKeys('C-l', '2');
  t.notRegex(await terminal.waitForText('› Controllers'), /stray/u);
});

withTmux('without UTF-8 in the locale, the marks are ASCII, and names are unchanged', async (t) => {
  const { terminal } = await startJob(t, { LC_ALL: 'C' });
  t.deepEqual((await terminal.waitForText('日本語')).match(/\P{ASCII}+/gu), ['日本語サービス']);
});
