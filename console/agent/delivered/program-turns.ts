/** The order in which the programs of changed rules take their data. A broken program never waits for the others. */
import type { Programs } from '../../../messaging/clients/router/config/config-handler.js';
import { reasonOf } from '../../../messaging/files/text-file.js';
import type { ManagedFiles } from '../managed-files.js';

export interface Turn {
  /** The first type of the rule. */
  readonly type: string;
  readonly files: ManagedFiles;
  /** Whether its `reload` must run even if its files stay the same. */
  readonly isReloadChanged: boolean;
  /** For a return: whether it begins with the data that it had before the failed rules. */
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
 * Ends at the first harm, and returns it.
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
  // A program may have missed a file of a later one.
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
 * Data that has come with the failed rules can wait until their rejection is reported.
 * @param harmed the types of the programs that go first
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
