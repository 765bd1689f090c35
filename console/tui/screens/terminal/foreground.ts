/** Runs other programs on the console's terminal while its screen is suspended. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { constants } from 'node:os';
import { program } from '../../../package-paths.js';
import type { OwnCluster } from '../../state/clusters.js';
import { discardInput, waitForEnter } from './terminal-modes.js';

/** The terminal sends these signals to the console as well as to the program that it has started. */
const keyboardSignals = ['SIGINT', 'SIGQUIT'] as const;

/** Keeps everything that is typed during `work` from the console, including Ctrl-C. */
export async function inForeground<T>(work: (interrupted: AbortSignal) => Promise<T>): Promise<T> {
  const interrupted = new AbortController();
  const interrupt = (): void => interrupted.abort();
  const restores = keyboardSignals.map((signal) => {
    const listeners = process.listeners(signal);
    process.on(signal, interrupt);
    for (const listener of listeners) process.off(signal, listener);
    return () => {
      for (const listener of listeners) process.on(signal, listener);
      process.off(signal, interrupt);
    };
  });
  try {
    return await work(interrupted.signal);
  } finally {
    await discardInput();
    for (const restore of restores) restore();
  }
}

/** Runs a typed command on the console's cluster. Returns its exit code once the operator has read the output. */
export async function runTyped(line: string, own: OwnCluster, interrupted: AbortSignal): Promise<number> {
  const { args, env } = await own.invocationOf(line);
  if (interrupted.aborted) return exitCodeAfter('SIGINT');
  const child = spawn(process.execPath, [program, ...args], { stdio: 'inherit', env });
  process.stdout.write(`\n$ quorate ${line}\n`);
  const end = (): void => void child.kill();
  process.once('exit', end);
  const [code, signal] = await once(child, 'exit').finally(() => process.off('exit', end));
  await discardInput();
  process.stdout.write('\nPress Enter to return to the console.');
  await waitForEnter();
  process.stdout.write('\r\u001b[K');
  return code ?? exitCodeAfter(signal);
}

function exitCodeAfter(signal: NodeJS.Signals): number {
  return 128 + constants.signals[signal];
}
