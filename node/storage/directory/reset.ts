/**
 * Makes a data directory blank again. Its files are moved into a subfolder of `backups`, or deleted. The databases,
 * their side files and the folder `staging` cannot be moved atomically, so a reset uses the same approach as an install
 * (`install.ts`):
 * 1. The backup folder is created and synced.
 * 2. The marker file `reset.json` is written and synced under a temporary name, and then renamed. This is the commit
 *    point. From here on, the directory counts as blank, even if it still contains files.
 * 3. Each file is moved, and the folders are synced.
 * 4. The marker file is removed.
 *
 * A crash before step 2 changes nothing. After a later crash, the next process that opens or resets the directory
 * repeats steps 3 and 4 for the remaining files. Snapshots in `snapshots` and `backups` are kept.
 */

import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { replaceFileSync, syncFolder } from '../../../messaging/files/atomic-file.js';
import { shellWord } from '../../../messaging/util/shell-word.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import type { Position } from '../../../messaging/wire/position.js';
import { stagingFolderName } from '../model-swap/install.js';
import type { DirectoryFacts } from './facts.js';
import { removeWorkFolder } from './files.js';
import type { DirectoryLock } from './lock.js';
import {
  backupsFolderName,
  historyFileName,
  modelFileName,
  raftFileName,
  restoreFolderName,
  transferFolderName,
} from './names.js';
import { writeMarkNames } from './write-mark.js';

export const resetNoteName = 'reset.json';

const noteSchema = z.object({
  /** Name of the folder in `backups`; null if the old files are deleted. */
  backup: z
    .string()
    .regex(/^reset-[A-Za-z0-9-]+$/)
    .nullable(),
});
type ResetNote = z.infer<typeof noteSchema>;

/** Contents of a directory, shown before it is made blank. */
export interface DirectoryContents {
  readonly cluster: string | null;
  readonly clusterId: string | null;
  readonly node: string | null;
  readonly membership: Membership;
  /** Set if a recovery has continued without this removed member. */
  readonly leftBehind?: true;
  readonly position: Position | null;
  /** Number of voters in the configuration that this directory stores, or 0 if it stores none. */
  readonly voters: number;
  readonly damage: readonly string[];
}

/**
 * The controller's relation to its cluster. `contacted` means that it has no identity yet, but has stored a term from a
 * leader's messages. `unknown` means that the directory holds data that cannot be read, because it is damaged or from a
 * newer version.
 */
export type Membership = 'blank' | 'contacted' | 'joining' | 'voter' | 'learner' | 'removed' | 'standalone' | 'unknown';

export type ResetStep = 'folder-made' | 'committed' | 'moved' | 'synced' | 'finished';

export interface ResetOptions {
  /** Keep the old files in a folder of `backups`. */
  readonly keep: boolean;
  /** Milliseconds since 1970. Used for the name of the backup folder. */
  readonly now: number;
  /** Called after each step; `moved` is called after each file. */
  readonly onStep?: (step: ResetStep) => void;
}

export function contentsOf(facts: DirectoryFacts): DirectoryContents {
  const { raft, model } = facts;
  return {
    cluster: raft.identity?.clusterName ?? null,
    clusterId: raft.identity?.clusterId ?? model.meta?.clusterId ?? null,
    node: raft.identity?.nodeId ?? null,
    membership: membershipOf(facts),
    ...(raft.removed?.leftBehindBy != null && { leftBehind: true }),
    position: model.meta?.position ?? null,
    voters: model.meta?.configuration.voters.length ?? 0,
    damage: [...raft.damage, ...model.damage],
  };
}

function membershipOf({ raft, model }: DirectoryFacts): Membership {
  if (raft.removed !== null) return 'removed';
  const configuration = model.meta?.configuration;
  const node = raft.identity?.nodeId ?? '';
  if (model.meta?.position.indexType === 'legacy') return 'standalone';
  if (configuration?.removed.includes(node)) return 'removed';
  if (configuration?.voters.includes(node)) return 'voter';
  if (configuration?.learners.includes(node)) return 'learner';
  const readable =
    raft.damage.length + model.damage.length === 0 && raft.schema !== 'newer' && model.schema !== 'newer';
  if (!readable || model.meta !== null || raft.lastIndex > 0) return 'unknown';
  if (raft.identity !== null) return 'joining';
  return raft.hardState.term > 0 ? 'contacted' : 'blank';
}

/** Returns the reset that is committed but not finished, if any. Throws `damaged` if `reset.json` is not valid. */
export function pendingReset(directory: string): ResetNote | undefined {
  const path = join(directory, resetNoteName);
  if (!existsSync(path)) return undefined;
  const text = readFileSync(path, 'utf8');
  try {
    return noteSchema.parse(JSON.parse(text));
  } catch (error) {
    throw new QuorateError('damaged', `${path}, the marker of an unfinished reset, is damaged.`, {
      remedy: `Keep a copy of ${directory}, delete ${path}, and make the directory blank with \`quorate reset --data-dir ${shellWord(directory)}\`.`,
      cause: error,
    });
  }
}

/** Makes the directory blank. Returns the folder with the old files, or null if they were deleted. Durable when it returns. */
export function resetDirectory(lock: DirectoryLock, options: ResetOptions): string | null {
  const { directory } = lock;
  finishReset(lock);
  const backup = options.keep ? makeResetFolder(directory, options.now) : null;
  options.onStep?.('folder-made');
  writeNote(directory, { backup });
  options.onStep?.('committed');
  return finishReset(lock, options.onStep) ?? null;
}

/** Steps 3 and 4 of a committed reset. Returns the folder of its backup; undefined if there was nothing to finish. */
export function finishReset(lock: DirectoryLock, onStep?: (step: ResetStep) => void): string | null | undefined {
  const { directory } = lock;
  const note = pendingReset(directory);
  if (note === undefined) return undefined;
  const backup = note.backup === null ? null : join(directory, backupsFolderName, note.backup);
  for (const name of keptNames) {
    clear(join(directory, name), backup === null ? null : join(backup, name));
    onStep?.('moved');
  }
  for (const name of [...droppedNames, ...writeMarkNames(directory)]) clear(join(directory, name), null);
  if (backup !== null) syncFolder(backup);
  syncFolder(directory);
  onStep?.('synced');
  rmSync(join(directory, resetNoteName));
  syncFolder(directory);
  onStep?.('finished');
  return backup;
}

const databaseNames = [raftFileName, modelFileName, historyFileName];
/** The write-ahead logs are moved with their databases, because the backup would otherwise lack the latest transactions. */
const keptNames = [
  ...databaseNames.flatMap((name) => [name, `${name}-wal`, `${name}-journal`]),
  stagingFolderName,
  restoreFolderName,
];
/** SQLite rebuilds the `-shm` files, and snapshots for followers are deleted at each start anyway. */
const droppedNames = [...databaseNames.map((name) => `${name}-shm`), transferFolderName];

function clear(from: string, to: string | null): void {
  if (!existsSync(from)) return;
  if (to !== null) renameSync(from, to);
  else if (statSync(from).isDirectory()) removeWorkFolder(from);
  else rmSync(from);
}

function makeResetFolder(directory: string, now: number): string {
  const backups = join(directory, backupsFolderName);
  mkdirSync(backups, { recursive: true, mode: 0o700 });
  if (statSync(backups).dev !== statSync(directory).dev) {
    throw new QuorateError(
      'invalid-config',
      `${backups} is on another file system, so the files cannot be moved there atomically.`,
      `Copy ${directory} elsewhere, then reset it with --no-backup.`,
    );
  }
  const name = `reset-${new Date(now).toISOString().replace(/[-:]|\.\d+/g, '')}`;
  const free = (attempt: number): string => {
    const candidate = attempt === 1 ? name : `${name}-${attempt}`;
    return existsSync(join(backups, candidate)) ? free(attempt + 1) : candidate;
  };
  const chosen = free(1);
  mkdirSync(join(backups, chosen), { mode: 0o700 });
  syncFolder(backups);
  syncFolder(directory);
  return chosen;
}

function writeNote(directory: string, note: ResetNote): void {
  replaceFileSync(join(directory, resetNoteName), JSON.stringify(note));
}
