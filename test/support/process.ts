/** Runs real processes for tests, which can watch, stop, kill and pause them. None outlives the test. */
import {
  type ExitStatus,
  type ProcessOptions,
  type RunningProcess,
  startProcess,
  tailOf,
} from '../../messaging/testing/process.js';
import { quorateMain } from '../../messaging/testing/programs.js';

export { type ExitStatus, type ProcessOptions, quorateMain, type RunningProcess, startProcess, tailOf };

export interface FinishedProcess extends ExitStatus {
  readonly stdout: string;
  readonly stderr: string;
}

/** Runs a program and waits for its end. */
export async function runProcess(
  command: string,
  args: readonly string[],
  options: ProcessOptions & { readonly timeoutMs?: number } = {},
): Promise<FinishedProcess> {
  const running = await startProcess(command, args, options);
  try {
    const status = await running.waitForExit(options.timeoutMs);
    return { ...status, stdout: running.stdout(), stderr: running.stderr() };
  } catch (error) {
    await running.kill();
    throw new Error(`${running.name} ${args.join(' ')} did not end:\n${tailOf(running.logs())}`, { cause: error });
  }
}

/** Starts `quorate ARGS…` with the Node that runs the tests. */
export function startQuorate(args: readonly string[], options: ProcessOptions = {}): Promise<RunningProcess> {
  return startProcess(process.execPath, [quorateMain, ...args], { name: `quorate-${args[0] ?? ''}`, ...options });
}

/** Runs `quorate ARGS…` and waits for its end. */
export async function runQuorate(
  args: readonly string[],
  options: ProcessOptions & { readonly timeoutMs?: number } = {},
): Promise<FinishedProcess> {
  const name = `quorate-${args[0] ?? ''}`;
  const finished = await runProcess(process.execPath, [quorateMain, ...args], { name, ...options });
  if (args.includes('--json') && finished.code === 0) {
    // Loaded on demand, because most tests run no such command.
    const { checkJsonShape } = await import('./json-shape.js');
    checkJsonShape(args, finished.stdout);
  }
  return finished;
}

/** Whether the output shows that a check refused the command before anything was changed. */
export const isRefusedByCheck = (output: string): boolean =>
  output.includes('check-failed') && /nothing was changed|has not joined/.test(output);

/** Removes the last line from the log of a running process if that line is still incomplete. */
export const wholeLines = (log: string): string => log.slice(0, log.lastIndexOf('\n') + 1);
