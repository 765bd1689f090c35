/** Asks controllers for the snapshots in their backup directories. */
import type { ApiClient } from '../../messaging/clients/api/client.js';
import { toQuorateError } from '../../messaging/wire/errors.js';
import type { SnapshotView } from '../../messaging/wire/schemas/api.js';
import { type ListedSnapshot, mergedSnapshots } from '../presentation/snapshots.js';

export interface SnapshotList {
  readonly snapshots: readonly ListedSnapshot[];
  /** Controllers that did not answer. */
  readonly silent: readonly { readonly node: string; readonly reason: string }[];
}

export async function listSnapshots(client: ApiClient, nodes: readonly string[]): Promise<SnapshotList> {
  const answers = await Promise.all(
    nodes.map((node) =>
      client.request('snapshot.list', {}, { node }).then(
        ({ snapshots }) => ({ node, snapshots, reason: null }),
        (error: unknown) => ({ node, snapshots: [] as SnapshotView[], reason: toQuorateError(error).message }),
      ),
    ),
  );
  return {
    snapshots: mergedSnapshots(answers.map(({ node, snapshots }) => [node, snapshots])),
    silent: answers.flatMap(({ node, reason }) => (reason === null ? [] : [{ node, reason }])),
  };
}

/** Timeout for writing or reading a whole snapshot. Either takes half a minute for a million entities. */
export const wholeFileMaxMs = 300_000;
