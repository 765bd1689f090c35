/** Runs commands inside the test's process, for tests with many commands: starting a process costs ten times as much. */

import { setTimeout as sleep } from 'node:timers/promises';
import { runCli } from '../../console/cli/index.js';
import { checkJsonShape } from './json-shape.js';
import { type FinishedProcess, isRefusedByCheck, type ProcessOptions } from './process.js';
import { temporaryDirectory } from './temporary-directory.js';
import { within } from './wait.js';

const refusedMaxMs = 60_000;
const askAgainMs = 500;

/** The variables with which all tests run, so that a set-up neither bakes nor waits. */
export const atOnce = { QUORATE_STAGES: 'none', QUORATE_WAIT: 'false' } as const;
/** The `env` of a command that runs as it does for a user who has set nothing. */
export const productDefaults = { QUORATE_STAGES: '', QUORATE_WAIT: '' } as const;

/**
 * Like `runQuorate`, for commands that exit on their own and do not read standard input. `cwd` changes the working
 * directory of the whole process while the command runs, so only serial tests may set it.
 */
export async function callQuorate(
  args: readonly string[],
  { env, cwd, timeoutMs }: Pick<ProcessOptions, 'env' | 'cwd'> & { readonly timeoutMs?: number } = {},
): Promise<FinishedProcess> {
  const written = { stdout: '', stderr: '' };
  const cwdBefore = process.cwd();
  if (cwd !== undefined) process.chdir(cwd);
  const running = runCli(args, {
    stdin: process.stdin,
    stdout: { write: (text) => (written.stdout += text) },
    stderr: { write: (text) => (written.stderr += text) },
    env: { QUORATE_HTTP: 'off', ...atOnce, XDG_CONFIG_HOME: temporaryDirectory('config'), ...env },
  });
  const code = await within(running, `the end of quorate ${args.join(' ')}`, timeoutMs).finally(() =>
    process.chdir(cwdBefore),
  );
  if (code === 0 && args.includes('--json')) checkJsonShape(args, written.stdout);
  return { code, signal: null, ...written };
}

/**
 * Runs a command that is expected to pass its checks. Retries while a check refuses it, which can happen on a busy
 * machine.
 */
export async function callWorkflow(...[args, options]: Parameters<typeof callQuorate>): Promise<FinishedProcess> {
  const deadline = performance.now() + refusedMaxMs;
  for (;;) {
    const finished = await callQuorate(args, { timeoutMs: refusedMaxMs, ...options });
    if (!isRefusedByCheck(finished.stderr) || performance.now() > deadline) return finished;
    await sleep(askAgainMs);
  }
}

interface Target {
  readonly natsUrl: string;
  readonly name: string;
}

interface WrapperOptions extends NonNullable<Parameters<typeof callQuorate>[1]> {
  /** `callQuorate` by default. */
  readonly call?: typeof callQuorate;
}

/**
 * Returns a function that runs a command with these flags. It takes the words of the command, or one line that it splits
 * at spaces.
 */
export const quorateWith =
  (flags: readonly string[], { call = callQuorate, ...options }: WrapperOptions = {}) =>
  (...given: readonly string[]): Promise<FinishedProcess> => {
    const words = given.length === 1 ? given.join().split(' ') : given;
    const end = words.includes('--') ? words.indexOf('--') : words.length;
    return call(words.toSpliced(end, 0, ...flags), options);
  };

/** Like `quorateWith`, with the flags that lead to the cluster. */
export const quorateOn = (cluster: Target, options?: WrapperOptions) =>
  quorateWith(['--nats', cluster.natsUrl, '--cluster', cluster.name], options);

/** Returns the standard output of a command. @throws Error if the command exits with another code. */
export async function outputOf(running: Promise<FinishedProcess>, expectedCode = 0): Promise<string> {
  const { code, stdout, stderr } = await running;
  if (code !== expectedCode) throw new Error(`the command ended with ${code}:\n${stdout}${stderr}`);
  return stdout;
}

/** Returns a function that runs `quorate auth` on a folder of keys. */
export const authIn =
  (folder: { readonly directory: string }, flags: readonly string[] = []) =>
  (...words: readonly string[]): Promise<FinishedProcess> =>
    quorateWith(['--dir', folder.directory, ...flags])('auth', ...words);
