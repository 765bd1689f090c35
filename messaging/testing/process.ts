/**
 * Runs child processes for tests and the demo, with handles to watch, stop, kill and pause them. They are killed when
 * this process ends.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, existsSync, openSync, readdirSync, readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import { endWithUs, hasEnded } from './children.js';
import { temporaryDirectory } from './temporary-directory.js';
import { eventually, within } from './wait.js';

export interface ProcessOptions {
  /** Name of the process in errors. Default: the program's name. */
  readonly name?: string;
  readonly cwd?: string;
  /** Additional environment variables; `undefined` removes one. */
  readonly env?: Readonly<Record<string, string | undefined>>;
  /** Text for standard input. Default: empty. */
  readonly input?: string;
  /** A file or pipe that receives standard error. The handle's `stderr()` is then empty. */
  readonly stderrTo?: string | undefined;
  /**
   * Standard output and standard error are both appended to this file, and the handle's `stdout()` returns both.
   * Default: temporary files.
   */
  readonly logFile?: string;
  /** Starts a new session, so that Ctrl-C in the terminal does not reach the process. */
  readonly detached?: boolean;
  /** If true, the child process keeps running after this process has ended. */
  readonly keep?: boolean;
}

export interface ExitStatus {
  /** Null if a signal ended the process. */
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

export interface RunningProcess {
  readonly name: string;
  readonly pid: number;
  /** See {@link ProcessOptions.logFile}. */
  readonly logFile?: string | undefined;
  /** Resolves when the process has ended, for whatever reason. */
  readonly exited: Promise<ExitStatus>;
  isRunning(): boolean;
  /** The whole output so far. */
  stdout(): string;
  stderr(): string;
  /** Both outputs, for errors and for {@link waitForLog}. */
  logs(): string;
  /** Sends a signal without waiting for anything. */
  signal(signal: NodeJS.Signals): void;
  /** Sends SIGTERM, then SIGKILL after `timeoutMs` (default 10,000), and waits for the end. */
  stop(timeoutMs?: number): Promise<ExitStatus>;
  /** Sends a signal that ends the process (default SIGKILL), and waits for the end. */
  kill(signal?: NodeJS.Signals): Promise<ExitStatus>;
  /** SIGSTOP and SIGCONT. A paused process looks like one that hangs; all of its threads have stopped when `pause` returns. */
  pause(): void;
  resume(): void;
  waitForExit(timeoutMs?: number): Promise<ExitStatus>;
  /** Waits until the logs contain, match or satisfy `expected`, and returns them. Fails at once if the process ends first. */
  waitForLog(expected: string | RegExp | ((logs: string) => boolean), timeoutMs?: number): Promise<string>;
}

const stopTimeoutMs = 10_000;
const shownLogCharactersMax = 4000;

/** The end of a long text, for errors. */
export function tailOf(text: string): string {
  return text.length <= shownLogCharactersMax ? text : `…${text.slice(-shownLogCharactersMax)}`;
}

const lastLinesMax = 20;

/** Returns the last lines of the process's log, worded as the remedy of an error. */
export function seeLog({ logFile, logs }: RunningProcess): string {
  const lines = tailOf(logs()).trimEnd().split('\n').slice(-lastLinesMax);
  return `Its log${logFile === undefined ? '' : `, ${logFile},`} ends with:\n${lines.join('\n')}`;
}

/** Resolves when the process has ended, with a sentence that gives its exit code or signal. */
export async function endOf({ name, exited }: RunningProcess): Promise<string> {
  const { code, signal } = await exited;
  return `${name} ended ${signal === null ? `with exit code ${code}` : `by ${signal}`}`;
}

function environmentWith(changes: ProcessOptions['env'] = {}): NodeJS.ProcessEnv {
  // Turn HTTP off unless a test asks for it, because controllers choose their HTTP port from a small range that is
  // meant for operators.
  const all = { QUORATE_HTTP: 'off', ...process.env, ...changes };
  return Object.fromEntries(Object.entries(all).filter(([, value]) => value !== undefined));
}

/** Output goes to files, so that a process never blocks because nobody reads it. */
interface OutputFiles {
  readonly paths: readonly [stdout: string, stderr: string];
  stdout(): string;
  stderr(): string;
}

function outputFiles(name: string, logFile: string | undefined): OutputFiles {
  if (logFile !== undefined) {
    const earlierBytes = statSync(logFile, { throwIfNoEntry: false })?.size ?? 0;
    const stdout = (): string => readFileSync(logFile).subarray(earlierBytes).toString('utf8');
    return { paths: [logFile, logFile], stdout, stderr: () => '' };
  }
  const directory = temporaryDirectory(name);
  const paths = [path.join(directory, 'stdout'), path.join(directory, 'stderr')] as const;
  return { paths, stdout: () => readFileSync(paths[0], 'utf8'), stderr: () => readFileSync(paths[1], 'utf8') };
}

function spawnIntoFiles(
  command: string,
  args: readonly string[],
  options: ProcessOptions,
  { paths }: OutputFiles,
): ChildProcess {
  const files = paths.map((each) => openSync(each, 'a'));
  if (options.stderrTo !== undefined) files.splice(1, 0, openSync(options.stderrTo, 'a'));
  try {
    const input = options.input === undefined ? 'ignore' : 'pipe';
    const child = spawn(command, args, {
      cwd: options.cwd ?? path.dirname(paths[0]),
      detached: options.detached,
      env: environmentWith(options.env),
      stdio: [input, files[0], files[1]],
    });
    child.stdin?.on('error', () => {}); // The child may exit without reading its input.
    child.stdin?.end(options.input);
    return child;
  } finally {
    for (const file of files) closeSync(file);
  }
}

/**
 * Returns a value for {@link ProcessOptions.env} that removes the user's own Quorate and NATS variables, because they
 * may point to a real cluster.
 */
export function withoutOwnSettings(): Readonly<Record<string, undefined>> {
  const names = Object.keys(process.env).filter((name) => name.startsWith('QUORATE_') || name.startsWith('NATS_'));
  return Object.fromEntries(names.map((name) => [name, undefined]));
}

/**
 * Starts a program, but does not wait until it is ready. The caller does that with {@link RunningProcess.waitForLog} or
 * a request.
 */
export async function startProcess(
  command: string,
  args: readonly string[],
  options: ProcessOptions = {},
): Promise<RunningProcess> {
  const name = options.name ?? path.basename(command);
  const output = outputFiles(name, options.logFile);
  const child = spawnIntoFiles(command, args, options, output);
  const exited = new Promise<ExitStatus>((resolve) => {
    child.once('exit', (code, signal) => resolve({ code, signal }));
  });
  await new Promise<void>((resolve, reject) => {
    child.once('spawn', resolve);
    child.once('error', reject);
  });
  const { pid } = child;
  if (pid === undefined) throw new Error(`${name} was started and has no process id`);
  if (options.keep !== true) endWithUs(pid);
  void exited.then(() => hasEnded(pid));
  child.unref();
  return Object.assign(handleOf(name, pid, child, exited, output), { logFile: options.logFile });
}

function handleOf(
  name: string,
  pid: number,
  child: ChildProcess,
  exited: Promise<ExitStatus>,
  { stdout, stderr }: OutputFiles,
): RunningProcess {
  const isRunning = (): boolean => child.exitCode === null && child.signalCode === null;
  const logs = (): string => stdout() + stderr();
  const signal = (name: NodeJS.Signals): void => {
    child.kill(name);
  };
  const waitForExit = (timeoutMs?: number): Promise<ExitStatus> =>
    within(exited, `the end of ${name} (${pid})`, timeoutMs);
  return {
    name,
    pid,
    isRunning,
    exited,
    stdout,
    stderr,
    logs,
    signal,
    waitForExit,
    async stop(timeoutMs = stopTimeoutMs) {
      signal('SIGCONT'); // A paused process would not handle SIGTERM.
      signal('SIGTERM');
      return await waitForExit(timeoutMs).catch(() => {
        signal('SIGKILL');
        return waitForExit();
      });
    },
    kill(name = 'SIGKILL') {
      signal(name);
      return waitForExit();
    },
    pause: () => {
      signal('SIGSTOP');
      waitUntilStopped(pid);
    },
    resume: () => signal('SIGCONT'),
    async waitForLog(expected, timeoutMs) {
      const isThere = (text: string): boolean =>
        typeof expected === 'string'
          ? text.includes(expected)
          : expected instanceof RegExp
            ? expected.test(text)
            : expected(text);
      const found = await eventually(() => (isThere(logs()) ? { logs: logs() } : !isRunning() && { logs: undefined }), {
        what: `${expected} in the logs of ${name}`,
        timeoutMs,
        show: () => tailOf(logs()),
      });
      if (found.logs !== undefined) return found.logs;
      throw new Error(`${name} ended (${child.exitCode ?? child.signalCode}) before ${expected}:\n${tailOf(logs())}`);
    },
  };
}

const stopAttemptsMax = 5_000;

/**
 * Blocks until all threads of the process have stopped. SIGSTOP stops them one after the other, and the last ones could
 * still answer a message.
 */
function waitUntilStopped(pid: number): void {
  const tasks = `/proc/${pid}/task`;
  if (!existsSync(tasks)) return;
  const pauser = new Int32Array(new SharedArrayBuffer(4));
  for (let attempt = 0; attempt < stopAttemptsMax; attempt += 1) {
    if (readdirSync(tasks).every((task) => isStopped(path.join(tasks, task, 'stat')))) return;
    Atomics.wait(pauser, 0, 0, 1);
  }
  throw new Error(`process ${pid} is still running after SIGSTOP`);
}

/**
 * Reads the state of a thread from its `stat` file. The state follows the program's name, which is in parentheses and
 * may contain any character.
 */
function isStopped(stat: string): boolean {
  try {
    const text = readFileSync(stat, 'utf8');
    return 'TtZX'.includes(text.charAt(text.lastIndexOf(')') + 2));
  } catch {
    return true; // The thread has ended.
  }
}
