/**
 * Runs a program in a real pseudo-terminal, and observes its output. tmux in control mode reports each output as it is
 * written. tmux also emulates the terminal, so the contents of the screen are read from it.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import path from 'node:path';
import { toolPath } from '../support/checkout.js';
import { endWithUs, hasEnded, isAlive } from '../support/children.js';
import { temporaryDirectory } from '../support/temporary-directory.js';
import { utf8Locale } from '../support/tmux.js';

export interface Size {
  readonly columns: number;
  readonly rows: number;
}

export interface Output {
  readonly atMs: number;
  readonly text: string;
}

export interface PseudoTerminal {
  /** The output since the last call, oldest first. */
  takeOutputs(): readonly Output[];
  /** Resolves to the `performance.now()` at which the screen first passed `test`, which runs after every output. */
  whenShown(test: (screen: string) => boolean, timeoutMs?: number): Promise<number>;
  /** Sends keys, given by their tmux names. Returns the time at which they were sent. */
  press(...keys: readonly string[]): number;
  /** Process id of the program. */
  pid(): Promise<number>;
  /**
   * Starts the program, and returns the time of the request. Call this only once per terminal, because tmux 3.3a
   * sometimes crashes when a program is replaced while it writes.
   */
  start(command: readonly string[]): number;
  end(): Promise<void>;
}

interface Waiting {
  readonly text: string;
  readonly resolve: (lines: readonly string[]) => void;
  readonly reject: (error: Error) => void;
}

const quoted = (text: string): string => `'${text.replaceAll("'", `'\\''`)}'`;

export async function openPseudoTerminal(size: Size): Promise<PseudoTerminal> {
  const terminal = attach(size);
  await terminal.pid();
  return terminal;
}

function attach(size: Size): PseudoTerminal {
  const socket = path.join(temporaryDirectory('pseudo-terminal'), 'socket');
  const { TMUX: _outer, ...env } = process.env;
  const args = ['-u', '-S', socket, '-f', '/dev/null', '-C', 'new-session', '-s', 'bench'];
  const dimensions = ['-x', String(size.columns), '-y', String(size.rows)];
  const tmux: ChildProcess = spawn(toolPath('tmux'), [...args, ...dimensions, 'sleep 100000'], {
    env: { ...env, ...utf8Locale },
    stdio: ['pipe', 'pipe', 'pipe'],
  });
  if (tmux.pid !== undefined) endWithUs(tmux.pid);
  const { stdin, stdout, stderr } = tmux;
  if (stdin === null || stdout === null || stderr === null) throw new Error('tmux has no pipes');
  let outputs: Output[] = [];
  let wake = (): void => undefined;
  /** Lines of an answer that is being read; null between answers. */
  let answer: string[] | null = null;
  // tmux answers the command that it was started with, too.
  const waiting: Waiting[] = [{ text: 'new-session', resolve: () => undefined, reject: () => undefined }];
  let complaint = '';
  let ended: Error | null = null;

  /** Rejects the waiting commands, which would otherwise never settle. */
  function endsWith(reason: string): void {
    ended ??= new Error(`tmux ended (${reason})${complaint === '' ? '' : `: ${complaint.trim()}`}`);
    for (const each of waiting.splice(0)) each.reject(ended);
    wake();
  }
  tmux.once('error', (error) => endsWith(error.message));
  tmux.once('close', (code, signal) => endsWith(`${code ?? signal}`));
  // Ignore a broken pipe, because the exit of tmux is reported with its reason.
  stdin.on('error', () => undefined);
  stderr.setEncoding('utf8').on('data', (data: string) => {
    complaint += data;
  });

  function take(line: string): void {
    if (line.startsWith('%begin')) answer = [];
    else if (line.startsWith('%end') || line.startsWith('%error')) {
      const lines = answer ?? [];
      answer = null;
      const asked = waiting.shift();
      if (line.startsWith('%end')) asked?.resolve(lines);
      else asked?.reject(new Error(`tmux refused "${asked.text}": ${lines.join(' ')}`));
    } else if (answer !== null) answer.push(line);
    else if (line.startsWith('%exit')) complaint += line.slice('%exit'.length);
    else if (line.startsWith('%output')) {
      outputs.push({ atMs: performance.now(), text: line.split(' ').slice(2).join(' ') });
      wake();
    }
  }

  let rest = '';
  stdout.setEncoding('utf8').on('data', (data: string) => {
    const lines = (rest + data).split('\n');
    rest = lines.pop() ?? '';
    for (const line of lines) take(line);
  });

  const command = (text: string): Promise<readonly string[]> =>
    new Promise((resolve, reject) => {
      if (ended !== null) {
        reject(ended);
        return;
      }
      waiting.push({ text, resolve, reject });
      stdin.write(`${text}\n`);
    });
  const unless = (): void => undefined; // The next call reports that tmux has ended.
  command(`refresh-client -C ${size.columns}x${size.rows}`).catch(unless);
  // The tmux server is a separate process. Make sure that it and the program exit however the benchmark ends.
  let server: number | undefined;
  command("display-message -p '#{pid}'").then(([line]) => {
    server = Number(line);
    endWithUs(server);
  }, unless);
  for (const each of ['remain-on-exit on', 'status off', 'escape-time 0']) command(`set -g ${each}`).catch(unless);
  const capture = async (): Promise<string> => (await command('capture-pane -p -t bench')).join('\n');
  const nextOutput = (waitMs: number): Promise<void> =>
    new Promise((resolve) => {
      const timer = setTimeout(resolve, waitMs);
      wake = () => {
        clearTimeout(timer);
        resolve();
      };
    });

  return {
    takeOutputs() {
      const taken = outputs;
      outputs = [];
      return taken;
    },
    async whenShown(test, timeoutMs = 20_000) {
      const deadline = performance.now() + timeoutMs;
      let screen = '';
      while (performance.now() < deadline) {
        const lastAtMs = outputs.at(-1)?.atMs ?? performance.now();
        screen = await capture();
        // Use the time of the last output before the capture. The captured content was written then or later.
        if (test(screen)) return lastAtMs;
        if ((outputs.at(-1)?.atMs ?? 0) <= lastAtMs) await nextOutput(50);
      }
      throw new Error(`not on the screen within ${timeoutMs} ms:\n${screen}`);
    },
    press(...keys) {
      void command(`send-keys -t bench ${keys.map(quoted).join(' ')}`);
      return performance.now();
    },
    pid: async () => Number((await command("display-message -p -t bench '#{pane_pid}'"))[0]),
    start(words) {
      outputs = [];
      // With separate arguments, tmux executes the program directly instead of starting a shell first.
      void command(`respawn-pane -k -t bench ${words.map(quoted).join(' ')}`);
      return performance.now();
    },
    async end() {
      // The tmux server exits without an answer.
      await command('kill-server').catch(() => undefined);
      // Unregister the processes that have exited. Any that are still running are killed when this process exits.
      for (const pid of [tmux.pid, server]) if (pid !== undefined && !isAlive(pid)) hasEnded(pid);
    },
  };
}
