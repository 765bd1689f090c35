/**
 * What a flow knows about the command that runs it: where to print, when to stop, and which cluster is meant. A flow
 * gets everything else as typed options, and never reads a flag.
 */

import { shellOperands } from '../../messaging/util/shell-word.js';
import { QuorateError } from '../../messaging/wire/errors.js';
import type { Output } from './output.js';

/**
 * Exit codes: 0 for success, 1 if the command was refused or failed, and 2 for a usage or configuration error. 129, 130
 * and 143 mean that it was ended by SIGHUP, SIGINT or SIGTERM.
 */
export type ExitCode = 0 | 1 | 2 | 129 | 130 | 143;

export interface CommandContext {
  readonly out: Output;
  readonly env: NodeJS.ProcessEnv;
  /** Aborted on SIGINT and SIGTERM. It is also aborted on SIGHUP, unless the command has `runsUntilStopped` set. */
  readonly signal: AbortSignal;
  /** The cluster that the command uses, and the source of that choice; null for commands without a cluster. */
  readonly target: Target | null;
  /** The config file in use. */
  readonly configFile?: string | undefined;
  /** Names the variables of the NATS tools that the connection uses. Absent if it uses none. */
  readonly variablesAdvice?: string | undefined;
  /** The words after `quorate`, as they were typed. */
  readonly args?: readonly string[];
}

export interface Target {
  readonly cluster: string;
  readonly servers: readonly string[];
  /**
   * Source of the cluster's name, e.g. `context prod`, `./quorate.yaml`, `--cluster`. If a context or a file has not supplied the
   * servers, they follow its name.
   */
  readonly from: string;
  /** Name of the context, if the cluster comes from one. */
  readonly context: string | null;
  /** The option that names the context or the file in use, if that supplied the cluster without being named. */
  readonly implied?: string | undefined;
  /** The config file, if the operator has named one. */
  readonly namedFile: string | undefined;
  /**
   * The flags of this command that selected the cluster and the credentials, each preceded by a space. No flag contains
   * a secret.
   */
  readonly flags: string;
}

/**
 * Returns text such as ` in cluster prod (context prod)`. It is appended to the prompts and results of a change, so
 * that the operator notices a wrong cluster.
 */
export function inTarget({ target }: Pick<CommandContext, 'target'>): string {
  return target === null ? '' : ` in cluster ${target.cluster} (${target.from})`;
}

/**
 * Returns a command line to suggest as the next step. It includes the connection flags of this command, so that it
 * reaches the same cluster even if another context is in use.
 */
export function followUp(
  { out, target }: Pick<CommandContext, 'out' | 'target'>,
  words: string,
  operand?: string,
): string {
  // JSON is not aimed, but these commands have their flags there too.
  const flags = out.json ? (target?.flags ?? '') : '';
  return out.aimed(`quorate ${words}${operand === undefined ? flags : ` ${shellOperands(operand, flags)}`}`);
}

export function usageError(message: string, remedy: string): QuorateError {
  return new QuorateError('usage', message, { remedy });
}

export function aborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve();
    else signal.addEventListener('abort', () => resolve(), { once: true });
  });
}
