/**
 * Starts and stops the processes of a demo. Each has its own session, so that Ctrl-C in the terminal reaches only the demo, which
 * then ends them in order. Each also reads from a pipe that the demo holds, and ends when the pipe closes, so that even SIGKILL
 * of the demo leaves nothing behind. Processes of a demo that is to be kept have no such pipe.
 */
import { spawn, spawnSync } from 'node:child_process';
import { closeSync, fstatSync, openSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { QuorateError } from '../../../../messaging/errors.js';

export interface ChildOptions {
  readonly id: string;
  /** Name for messages, such as `controller ctrl1`. */
  readonly name: string;
  readonly command: string;
  readonly args: readonly string[];
  readonly folder: string;
  readonly env: NodeJS.ProcessEnv;
  readonly logFile: string;
  /** The process continues after the demo has ended. */
  readonly keep: boolean;
}

export interface Child {
  readonly id: string;
  readonly name: string;
  readonly pid: number;
  readonly logFile: string;
  readonly isRunning: () => boolean;
  /** Resolves when the process has ended, for whatever reason. */
  readonly ended: Promise<void>;
  /** The last lines of its log, for an error message. */
  readonly lastLines: () => string;
  readonly endedHow: () => string;
}

const lastLinesMax = 8;

export async function startChild(options: ChildOptions): Promise<Child> {
  const { id, name, keep, logFile } = options;
  const log = openSync(logFile, 'a');
  // Skip the log of earlier starts.
  const before = fstatSync(log).size;
  try {
    const child = spawn(options.command, options.args, {
      cwd: options.folder,
      env: options.env,
      detached: true,
      stdio: [keep ? 'ignore' : 'pipe', log, log],
    });
    let how = '';
    const ended = new Promise<void>((resolve) => {
      child.once('exit', (code, signal) => {
        how = signal === null ? `with exit code ${code}` : `by ${signal}`;
        resolve();
      });
    });
    await new Promise<void>((resolve, reject) => {
      child.once('spawn', resolve);
      child.once('error', (error) =>
        reject(
          new QuorateError('program-missing', `${options.command} cannot be started: ${error.message}`, {
            cause: error,
          }),
        ),
      );
    });
    // Writing to the pipe fails when the child ends first: ignore that.
    child.stdin?.on('error', () => undefined);
    if (keep) child.unref();
    return {
      id,
      name,
      pid: child.pid ?? 0,
      logFile,
      isRunning: () => how === '',
      ended,
      lastLines: () =>
        readFileSync(logFile).subarray(before).toString('utf8').trimEnd().split('\n').slice(-lastLinesMax).join('\n'),
      endedHow: () => how,
    };
  } finally {
    closeSync(log);
  }
}

/** @throws QuorateError `process-ended` with the last log lines, if the process ends before `work` is done. */
export async function whileRunning<T>(child: Child, work: Promise<T>): Promise<T> {
  const failed = child.ended.then((): never => {
    throw endedError(child);
  });
  failed.catch(() => undefined);
  return Promise.race([work, failed]);
}

export function endedError(child: Child): QuorateError {
  return new QuorateError('process-ended', `${child.name} ended ${child.endedHow()}`, {
    remedy: `Its log, ${child.logFile}, ends with:\n${child.lastLines()}`,
  });
}

/** Time for a process to stop before it is killed. */
const graceMs = 3_000;

/** Asks all processes to stop, and kills those that do not. Returns when none is running. */
export async function stopPids(pids: readonly number[], isOurs: (pid: number) => boolean): Promise<void> {
  const left = (): readonly number[] => pids.filter((pid) => isAlive(pid) && isOurs(pid));
  for (const pid of left()) send(pid, 'SIGTERM');
  const deadline = performance.now() + graceMs;
  while (left().length > 0 && performance.now() < deadline) await sleep(20);
  for (const pid of left()) send(pid, 'SIGKILL');
  while (left().length > 0) await sleep(20);
}

export function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}

/** The command line of a process; empty if there is none. The line shows whether a process id has been reused. */
export function commandLineOf(pid: number): string {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8').replaceAll('\0', ' ');
  } catch {
    return spawnSync('ps', ['-o', 'args=', '-p', String(pid)], { encoding: 'utf8' }).stdout ?? '';
  }
}

function send(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal);
  } catch {
    // The process has already ended.
  }
}
