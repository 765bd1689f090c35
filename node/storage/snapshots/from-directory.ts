/**
 * Writes a snapshot from the data directory of a stopped controller. The directory may be the last copy of the model,
 * or lie on a read-only mount, so SQLite opens only copies of its databases.
 */

import { join, relative } from 'node:path';
import { shellWord } from '../../../messaging/util/shell-word.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import type { Finding } from '../../../messaging/wire/schemas/operations.js';
import { betterCopyFindings } from '../directory/better-copies.js';
import { type DirectoryFacts, fitOf, inspectDirectory, modelPathOf } from '../directory/inspect.js';
import { isDirectoryLocked } from '../directory/lock.js';
import { modelFileName, raftFileName, restoreFolderName } from '../directory/names.js';
import { copyDatabase } from '../directory/reading.js';
import { pendingReset } from '../directory/reset.js';
import { SqliteRaftStore } from '../log/raft-store.js';
import { checkModel } from '../model/check-model.js';
import { SqliteModelStore } from '../model/model-store.js';
import { restorerOf } from '../model-swap/recover.js';
import { applyRest } from '../model-swap/recovered-model.js';
import type { SnapshotFile } from '../types.js';
import { stagedRestoreIn } from './staging.js';
import { copyModel, writeSnapshot } from './write-snapshot.js';

export interface DirectorySource {
  readonly directory: string;
  /** An empty folder for the copies and the snapshot. The caller deletes it. */
  readonly workFolder: string;
  /** Used only if the directory has lost its log, which records the name. */
  readonly clusterName: string;
  readonly softwareVersion: string;
  readonly now: number;
}

export interface DirectorySnapshot extends SnapshotFile {
  /** Number of included entries that the controller did not know to be committed. */
  readonly uncommitted: number;
  /** Why the snapshot may lack entries that the controller had stored. Undefined if it has them all. */
  readonly incomplete: string | undefined;
  /** The evidence that the databases have lost writes, and where to find those. */
  readonly betterCopies: readonly Finding[];
}

/** @throws QuorateError `data-dir-locked`, `not-found`, `damaged`, `newer-schema` */
export function snapshotOfDirectory(source: DirectorySource): DirectorySnapshot {
  const { directory, workFolder, softwareVersion, now } = source;
  const copy = copyDatabases(directory, workFolder);
  const modelPath = modelPathOf(workFolder, copy.raft);
  refuseUnusable(directory, copy, modelPath);
  const unapplied = applyLog(directory, copy, modelPath);
  const file = writeSnapshot((path) => copyModel(modelPath, path), join(workFolder, 'snapshot'), {
    softwareVersion,
    clusterName: copy.raft.identity?.clusterName ?? source.clusterName,
    createdAt: now,
    createdBy: copy.raft.identity?.nodeId ?? 'unknown',
    origin: 'manual',
  });
  const { meta } = file.manifest;
  // Only the entries that were applied count, because the rest of the log is unusable.
  const betterCopies = betterCopyFindings({
    directory,
    raft: { ...copy.raft, lastIndex: meta.position.index },
    model: { ...copy.model, meta },
  });
  const incomplete = unapplied ?? (betterCopies.length > 0 ? 'the databases have lost writes' : undefined);
  const committed = Math.max(copy.raft.hardState.commit, copy.model.meta?.position.index ?? 0);
  return { ...file, uncommitted: Math.max(0, meta.position.index - committed), incomplete, betterCopies };
}

/** Copies the log and the valid model, and returns the facts about the copy. */
function copyDatabases(directory: string, workFolder: string): DirectoryFacts {
  const copy = (name: string): void => copyDatabase(join(directory, name), join(workFolder, name));
  refuseRunning(directory);
  // After a committed reset, the databases may be half moved.
  if (pendingReset(directory) !== undefined) throw withoutModel(directory);
  copy(raftFileName);
  copy(relative(directory, modelPathOf(directory, inspectDirectory(workFolder).raft)));
  // A controller that has started in the meantime may have changed the files while they were copied.
  refuseRunning(directory);
  return inspectDirectory(workFolder);
}

function refuseRunning(directory: string): void {
  if (isDirectoryLocked(directory))
    throw new QuorateError(
      'data-dir-locked',
      `a running controller uses the data directory ${directory}`,
      'If it answers, give --node ID instead of --data-dir. Otherwise stop it first, on a deployed host with `systemctl stop quorate-controller`.',
    );
}

function withoutModel(directory: string, betterCopies: readonly Finding[] = []): QuorateError {
  const advice = betterCopies.map(({ sentence, remedy }) => `${sentence} ${remedy}`.trim()).join('\n');
  return new QuorateError(
    'not-found',
    `${directory} holds no model`,
    advice || `Name the folder that contains ${modelFileName}.`,
  );
}

function refuseUnusable(directory: string, { raft, model }: DirectoryFacts, modelPath: string): void {
  if (raft.schema === 'newer' || model.schema === 'newer')
    throw new QuorateError('newer-schema', `a newer version of Quorate has written ${directory}`);
  if (model.damage.length === 0 && model.meta === null)
    throw withoutModel(directory, betterCopyFindings({ directory, raft, model }));
  // A snapshot gets new checksums, which would make damaged data look intact.
  if (model.damage.length > 0 || checkModel(modelPath).length > 0)
    throw new QuorateError(
      'damaged',
      `the model in ${directory} is damaged; nothing was saved`,
      `Use the disk of another member, or a backup. \`quorate doctor --data-dir ${shellWord(directory)}\` names the damage, and verifies the snapshots in this directory.`,
    );
}

/** Applies as much of the log as can be trusted to the copy of the model. Returns the reason if that is not all. */
function applyLog(directory: string, copy: DirectoryFacts, modelPath: string): string | undefined {
  if (copy.model.meta?.position.indexType === 'legacy') return undefined;
  if (copy.raft.identity === null) return 'the log is missing or unreadable';
  if (fitOf(copy) !== 'fits') return 'the log does not continue the model';
  const model = new SqliteModelStore(modelPath);
  const applied = () => model.meta()?.position.index ?? 0;
  let raft: SqliteRaftStore | undefined;
  try {
    raft = new SqliteRaftStore(join(copy.directory, raftFileName));
    const damagedAt = raft.firstDamagedAfter(applied());
    const end = damagedAt === undefined ? raft.lastIndex() : damagedAt - 1;
    const intactLog = { entries: raft.entries.bind(raft), lastIndex: () => end };
    const restore = restorerOf(model, modelPath, (sha256) =>
      stagedRestoreIn(join(directory, restoreFolderName), sha256),
    );
    Array.from(applyRest({ raft: intactLog, model: () => model, restore }));
    if (applied() < end) return `entry ${applied() + 1} is a restore, whose file is missing`;
    if (damagedAt !== undefined) return `entry ${damagedAt} of the log is damaged`;
    const hasLostTail = raft.hardState().commit > end || raft.requiredLogEnd() !== null;
    return hasLostTail ? 'the controller has lost the end of its log' : undefined;
  } catch (error) {
    if (error instanceof QuorateError && error.code === 'damaged') return 'the log is damaged';
    throw error;
  } finally {
    raft?.close();
    model.close();
  }
}
