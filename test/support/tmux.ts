/** A real terminal for tests of the console: tmux on its own socket, captured as text or with escape sequences. */
import { execFile } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { toolPath } from './checkout.js';
import { endWithUs, hasEnded, isAlive } from './children.js';
import { temporaryDirectory } from './temporary-directory.js';
import { eventually } from './wait.js';

export { findTool } from './checkout.js';

export interface TerminalOptions {
  /** Default 120. */
  readonly columns?: number;
  /** Default 40. */
  readonly rows?: number;
  readonly cwd?: string;
  readonly env?: Readonly<Record<string, string>>;
}

export interface Terminal {
  /** Sends keys by their tmux names (`Enter`, `Escape`, `C-c`, `Up`, `j`), one per argument. */
  sendKeys(...keys: readonly string[]): Promise<void>;
  /** Types text literally, even if it is also the name of a key. */
  type(text: string): Promise<void>;
  /** The text on the screen, row by row, without trailing spaces. */
  capture(): Promise<string>;
  /** The text with escape sequences for colours and styles. */
  captureWithEscapes(): Promise<string>;
  /** Waits until the screen contains or matches `expected`, and returns its text. */
  waitForText(expected: string | RegExp, timeoutMs?: number): Promise<string>;
  /** Copies the command's further output, with its escape sequences, to this file. */
  record(file: string): Promise<void>;
  resize(columns: number, rows: number): Promise<void>;
  /** Expands a tmux format, such as `#{pane_tty}`. */
  display(format: string): Promise<string>;
  /** Whether the terminal wraps long lines. */
  wraps(): Promise<boolean>;
  /** Whether the command is still running. */
  isRunning(): Promise<boolean>;
  /** The exit code after the command has ended. As in a shell, 128 plus the signal's number if a signal ended it. */
  waitForExit(timeoutMs?: number): Promise<number>;
  /** Ends the command and the terminal. */
  kill(): Promise<void>;
}

/** Without UTF-8 in the locale, the console would draw ASCII marks. */
export const utf8Locale = { LC_ALL: '', LC_CTYPE: '', LANG: 'C.UTF-8' };

const execute = promisify(execFile);
const tmuxTimeoutMs = 10_000;
const quoted = (text: string): string => `'${text.replaceAll("'", `'\\''`)}'`;

/** Starts a command in a new terminal. The terminal remains after the command has ended, so that its last screen can be read. */
export async function startTerminal(command: readonly string[], options: TerminalOptions = {}): Promise<Terminal> {
  const { columns = 120, rows = 40 } = options;
  const directory = temporaryDirectory('tmux');
  const configuration = path.join(directory, 'tmux.conf');
  const settings = [
    'default-shell /bin/sh',
    'remain-on-exit on',
    'status off',
    'escape-time 0',
    'default-terminal "screen-256color"',
  ];
  writeFileSync(configuration, settings.map((setting) => `set -g ${setting}\n`).join(''));
  const { TMUX: _outer, ...env } = process.env; // Ignore a tmux session in which the tests themselves run.
  const tmux = async (...args: readonly string[]): Promise<string> => {
    const socket = ['-u', '-S', path.join(directory, 'socket'), '-f', configuration];
    return (await execute(toolPath('tmux'), [...socket, ...args], { env, timeout: tmuxTimeoutMs })).stdout;
  };
  // tmux 3.3 sometimes loses the exit code, so a shell around the command writes it to a file.
  const statusFile = path.join(directory, 'status');
  // Ctrl-C also reaches that shell, which must survive it.
  const withStatus = `trap : INT; ${command.map(quoted).join(' ')}; echo $? >${quoted(statusFile)}`;
  const environment = Object.entries({ ...utf8Locale, ...options.env }).flatMap(([name, value]) => [
    '-e',
    `${name}=${value}`,
  ]);
  const size = ['-x', String(columns), '-y', String(rows)];
  await tmux('new-session', '-d', ...size, '-c', options.cwd ?? directory, ...environment, withStatus);
  const [server = 0, shell = 0] = (await tmux('display-message', '-p', '#{pid} #{pane_pid}'))
    .trim()
    .split(' ')
    .map(Number);
  const ofTheTerminal = [server, -shell]; // the command is in the process group of its shell
  for (const pid of ofTheTerminal) endWithUs(pid);

  const capture = async (...flags: readonly string[]): Promise<string> =>
    (await tmux('capture-pane', '-p', ...flags))
      .split('\n')
      .map((line) => line.trimEnd())
      .join('\n')
      .trimEnd();
  return {
    sendKeys: async (...keys) => void (await tmux('send-keys', ...keys)),
    type: async (text) => void (await tmux('send-keys', '-l', '--', text)),
    capture: () => capture(),
    // Keep spaces at the ends of lines, because they may have a background colour.
    captureWithEscapes: async () => (await tmux('capture-pane', '-p', '-e', '-N')).trimEnd(),
    async waitForText(expected, timeoutMs) {
      let screen = '';
      await eventually(
        async () => {
          screen = await capture();
          return typeof expected === 'string' ? screen.includes(expected) : expected.test(screen);
        },
        { what: `${expected} on the screen`, timeoutMs, show: () => screen },
      );
      return screen;
    },
    record: async (file) => void (await tmux('pipe-pane', `exec cat >> '${file}'`)),
    resize: async (newColumns, newRows) =>
      void (await tmux('resize-window', '-x', String(newColumns), '-y', String(newRows))),
    display: async (format) => (await tmux('display-message', '-p', format)).trim(),
    wraps: async () => (await tmux('display-message', '-p', '#{wrap_flag}')).trim() === '1',
    isRunning: async () => !existsSync(statusFile) && isAlive(shell),
    async waitForExit(timeoutMs) {
      const status = await eventually(() => existsSync(statusFile) && readFileSync(statusFile, 'utf8').trim(), {
        what: 'the end of the command in the terminal',
        timeoutMs,
      });
      return Number(status);
    },
    async kill() {
      await tmux('kill-server').catch(() => undefined);
      // The command receives SIGHUP and gets time to clean up. If it ignores the signal, it is killed when this process ends.
      await eventually(() => !isAlive(server) && !isAlive(shell), { what: 'the terminal to end' });
      for (const pid of ofTheTerminal) hasEnded(pid);
    },
  };
}
