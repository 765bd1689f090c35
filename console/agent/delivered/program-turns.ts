/** The order in which the programs of changed rules get their data. A broken program never waits for the others. */
import type { Programs } from '../../../messaging/clients/router/config/config-handler.js';
import { reasonOf } from '../../../messaging/files/text-file.js';
import type { ManagedFiles } from '../managed-files.js';

export interface Turn {
  /** The first type of the rule. */
  readonly type: string;
  readonly files: ManagedFiles;
  /** Whether the rule's `reload` has changed, so that it must run even if the files stay the same. */
  readonly isReloadChanged: boolean;
  /** When going back: whether the program starts with the data that it had before the failed rules. */
  readonly hasCheckpoint: boolean;
}

export interface Harm {
  readonly type: string;
  readonly reason: string;
}

interface Call {
  readonly programs: Programs;
  readonly signal: AbortSignal;
}

/**
 * Applies the data of each program in turn. Stops at the first harm, and returns it.
 * @param harmOf says how the rules have harmed the program of this type
 */
export async function tryPrograms(
  turns: readonly Turn[],
  { programs, signal }: Call,
  harmOf: (type: string) => string | undefined,
): Promise<Harm | undefined> {
  for (const { type } of turns) {
    await programs.settle([type], signal);
    const reason = harmOf(type);
    if (reason !== undefined) return { type, reason };
  }
  // Settle all programs again, because one of them may have lacked a file that a later one has written.
  await programs.settle(
    turns.map(({ type }) => type),
    signal,
  );
  for (const { type, files, isReloadChanged } of turns) {
    if (!isReloadChanged || files.hasReloaded || !programs.stateOf(type)?.isRunningConfig) continue;
    const failure = await files.reload(signal).then(() => undefined, reasonOf);
    if (failure !== undefined) return { type, reason: `the rule ${files.reportedRule.name}: ${failure}` };
    await programs.checkHealth(type);
    const reason = harmOf(type);
    if (reason !== undefined) return { type, reason };
  }
  return undefined;
}

/**
 * Restores the programs under the earlier rules. It does not wait for data that came with the failed rules, so that their
 * rejection is reported first.
 * @param harmed the types of the programs that are restored first
 */
export async function restorePrograms(
  turns: readonly Turn[],
  { programs, signal }: Call,
  harmed: readonly string[],
): Promise<void> {
  const rank = ({ type }: Turn): number => Number(!harmed.includes(type));
  for (const { type, hasCheckpoint } of turns.toSorted((one, other) => rank(one) - rank(other)))
    await programs.settle([type], signal, () => hasCheckpoint && programs.stateOf(type)?.isRunningConfig === true);
}
