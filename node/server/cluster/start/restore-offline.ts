/**
 * Creates a new cluster from a snapshot file in the directory of a stopped controller, as `--restore-from` does at
 * start-up. It uses the start-up table too, so that the next start finds the directory in a known state.
 */
import type { ApiClient } from '../../../../messaging/clients/api/client.js';
import { refuseUnwritable } from '../../../../messaging/files/new-folder.js';
import { shellOperands, shellOption, shellWord } from '../../../../messaging/util/shell-word.js';
import { softwareVersion } from '../../../../messaging/version.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import type { Position } from '../../../../messaging/wire/position.js';
import { supportedVersions } from '../../../../messaging/wire/protocol.js';
import { decideStart } from '../../../member/start/decide-start.js';
import {
  contentsOf,
  type DirectoryFacts,
  inspectDirectory,
  lockDirectory,
  openStorage,
  type SnapshotFile,
} from '../../../storage/index.js';
import { inspectSnapshot } from '../../../storage/snapshots/inspect.js';
import type { Requester } from '../../../workflows/engine/control.js';
import { refuseUnusable } from '../operations/usable-snapshot.js';
import { listenForOthers } from './initialize.js';
import { stateFromFile } from './initialize-from-snapshot.js';

export interface OfflineRestore {
  readonly directory: string;
  readonly cluster: string;
  readonly nodeId: string;
  readonly file: SnapshotFile;
  /** The user who requested the restore, and the origin of the request. */
  readonly by: Requester;
}

export interface RestoredDirectory {
  readonly clusterId: string;
  /** First position of the new timeline. */
  readonly position: Position;
}

/** Reads the whole file, and changes nothing. @throws QuorateError `snapshot-invalid` or `newer-schema` */
export function readForRestore(path: string): SnapshotFile {
  const file = inspectSnapshot(path);
  refuseUnusable(path, file.manifest.countByKind);
  return file;
}

/**
 * Checks whether the restore is possible; changes nothing.
 * @throws QuorateError `data-dir-locked`, `not-blank`, `cluster-exists`, and refusals of the start-up table
 */
export async function checkOfflineRestore(request: OfflineRestore, client: ApiClient): Promise<void> {
  refuseUnwritable(request.directory, '--data-dir');
  refuseUnlessBlank(inspectDirectory(request.directory), request);
  const config = { cluster: request.cluster, nodeId: request.nodeId };
  const remedy = `Join this controller to it: start it on the blank directory, then \`quorate members join ${shellOperands(request.nodeId)}\`. To replace its model with the file: \`quorate restore ${shellWord(request.file.path)} ${shellOption('cluster', request.cluster)}\`.`;
  // No controller runs in this process, so a status with this id also proves that a cluster is running.
  await listenForOthers({ config, client }, remedy, () => true);
}

/** Initialises the directory for the only voter of a new cluster. On failure, the directory stays blank. */
export async function restoreOffline(request: OfflineRestore): Promise<RestoredDirectory> {
  const { directory, cluster, nodeId, file, by } = request;
  const lock = lockDirectory(directory);
  try {
    // The first inspection ran without the lock, so repeat it.
    refuseUnlessBlank(inspectDirectory(directory, { lockedByUs: true }), request);
    const now = Date.now;
    const storage = openStorage({ directory, lock, clusterName: cluster, nodeId, softwareVersion, now });
    try {
      // The name and addresses are unknown until the controller starts. It then corrects its own record as the leader.
      const member = { id: nodeId, name: nodeId, version: softwareVersion, protocol: supportedVersions, addresses: [] };
      const state = stateFromFile(file, cluster, { ...member, addedAt: now() }, { ...by, now: now() });
      await storage.initialise(state);
      const position = storage.model.meta()?.position;
      if (position === undefined) throw new Error('the restored model has no position');
      return { clusterId: state.identity.clusterId, position };
    } finally {
      storage.close();
    }
  } finally {
    lock.release();
  }
}

function refuseUnlessBlank(facts: DirectoryFacts, { directory, cluster, nodeId, file }: OfflineRestore): void {
  const outcome = decideStart(facts, {
    clusterName: cluster,
    nodeId,
    bootstrap: false,
    recover: false,
    restoreFrom: file.path,
  });
  if (outcome.outcome === 'restore') return;
  if (outcome.outcome === 'refuse') throw new QuorateError(outcome.code, outcome.found, { remedy: outcome.remedy });
  const held = contentsOf(facts);
  throw new QuorateError(
    'not-blank',
    `the data directory ${directory} already belongs to ${held.node} of the cluster ${held.cluster}`,
    `To restore into that cluster, start it, and run \`quorate restore ${shellWord(file.path)} ${shellOption('cluster', held.cluster ?? 'CLUSTER')}\`. To begin a new one here, make the directory blank first: \`quorate reset --data-dir ${shellWord(directory)}\`.`,
  );
}
