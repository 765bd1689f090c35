/**
 * Starts a new cluster from a snapshot file, after the loss of a whole site. A blank controller starts as the only
 * voter, with a new cluster id and a timeline whose epoch is higher than the file's. Other controllers join it later.
 * The members and operations in the file belonged to the lost cluster, and are not restored.
 */
import { randomUUID } from 'node:crypto';
import { basename } from 'node:path';
import { ok } from '../../../../messaging/rules/operations/finding.js';
import { countsInWords } from '../../../../messaging/util/words.js';
import type { Operation } from '../../../../messaging/wire/schemas/operations.js';
import type { Member } from '../../../../messaging/wire/schemas/status.js';
import { createTimelineUnasked } from '../../../member/start/timeline.js';
import { initialConfiguration } from '../../../raft/index.js';
import type { InitialState, SnapshotFile, Storage } from '../../../storage/index.js';
import type { Requester } from '../../../workflows/engine/control.js';
import { beginningRecord } from '../../../workflows/leaderless.js';
import { refuseUnusable } from '../operations/usable-snapshot.js';

/** For the record of the operation. `name` is the original name of an uploaded file. */
type RestoreOrigin = Requester & { readonly now: number; readonly id?: string; readonly name?: string };

/** Reads the whole file and changes nothing. @throws QuorateError `snapshot-invalid` or `newer-schema` */
export async function inspectForRestore(storage: Storage, path: string): Promise<SnapshotFile> {
  const file = await storage.inspectSnapshot(path);
  refuseUnusable(path, file.manifest.countByKind);
  return file;
}

/**
 * Builds the initial state of the new cluster. `by` is the user who requested the restore, for the operation record.
 */
export function stateFromFile(
  file: SnapshotFile,
  clusterName: string,
  member: Member,
  by: RestoreOrigin,
): InitialState {
  const { position } = file.manifest.meta;
  // Continue after the file's position, so that no index is used twice.
  const index = position.index + 1;
  return {
    identity: { clusterName, clusterId: randomUUID(), nodeId: member.id },
    timeline: createTimelineUnasked([position.timeline]),
    snapshot: { index, term: 1, configuration: initialConfiguration([member.id]) },
    hardState: { term: 1, vote: '', commit: index },
    members: [member],
    restoreFrom: file,
    predecessors: [file.manifest.meta.clusterId, ...(file.predecessors ?? [])],
    operation: recordOf(file, clusterName, member.id, by),
  };
}

/** The finding that is recorded if the file is a scheduled backup. */
export const scheduledCheck = 'file-was-scheduled';

function recordOf(
  { path, sha256, sizeBytes, manifest }: SnapshotFile,
  clusterName: string,
  node: string,
  { now, id = randomUUID(), name = basename(path), ...by }: RestoreOrigin,
): Operation {
  return beginningRecord({
    id,
    parameters: { workflow: 'new-cluster', node, sha256, sizeBytes, name },
    by,
    findings: [
      ok(
        'file-is-whole',
        `${name === basename(path) ? path : name} is intact, and was written by ${manifest.createdBy} of the cluster ${manifest.clusterName}.`,
      ),
      ...(manifest.origin === 'scheduled' ? [ok(scheduledCheck, 'It is a scheduled backup.')] : []),
      ok('directory-is-blank', `The directory of ${node} was blank.`),
      ok('no-such-cluster', `No cluster named ${clusterName} responded.`),
    ],
    before: null,
    details: { 'take-entities': countsInWords(manifest.countByKind) },
    startedAt: now,
    now,
  });
}
