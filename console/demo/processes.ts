import { isAlive, signalIfThere } from '../../messaging/testing/children.js';
import { type RunningProcess, startProcess, withoutOwnSettings } from '../../messaging/testing/process.js';
import { pollUntil } from '../../messaging/util/poll.js';
import { QuorateError, toQuorateError } from '../../messaging/wire/errors.js';
import type { DemoDirectory } from './record.js';

export interface ChildOptions {
  readonly id: string;
  /** Name for messages, such as `controller ctrl1`. */
  readonly name: string;
  readonly command: string;
  readonly args: readonly string[];
  /** True if the process keeps running after the demo has ended. */
  readonly keep: boolean;
}

export interface Child extends RunningProcess {
  readonly id: string;
}

export async function startChild(directory: DemoDirectory, options: ChildOptions): Promise<Child> {
  const { id, name, command, args, keep } = options;
  const folder = directory.folder(id);
  const logFile = directory.logFile(id);
  // The launcher turns HTTP off for tests, but the demo shows health and metrics.
  const env = { ...withoutOwnSettings(), QUORATE_HTTP: undefined };
  const running = await startProcess(command, args, { name, cwd: folder, env, logFile, keep, detached: true }).catch(
    (error: unknown) => {
      const message = `${command} cannot be started: ${toQuorateError(error).message}`;
      throw new QuorateError('program-missing', message, { cause: error });
    },
  );
  return { ...running, id };
}

/** Time for a process to stop before it is killed. */
const graceMs = 3_000;

/** Asks all processes to stop, and kills those that do not. Returns when none is running. */
export async function stopPids(pids: readonly number[], isOurs: (pid: number) => boolean): Promise<void> {
  const left = (): readonly number[] => pids.filter((pid) => isAlive(pid) && isOurs(pid));
  for (const pid of left()) signalIfThere(pid, 'SIGTERM');
  const haveEnded = (): boolean => left().length === 0;
  await pollUntil(haveEnded, { timeoutMs: graceMs, everyMs: 20 });
  for (const pid of left()) signalIfThere(pid, 'SIGKILL');
  await pollUntil(haveEnded, { timeoutMs: Number.POSITIVE_INFINITY, everyMs: 20 });
}
