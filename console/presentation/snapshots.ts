/**
 * Lists the snapshots on the controllers, and describes the transfer of a snapshot to the leader before a restore.
 * Pure.
 */

import { basename } from 'node:path';
import { QuorateError } from '../../messaging/wire/errors.js';
import { type ApiResult, backupNameSchema, type SnapshotView } from '../../messaging/wire/schemas/api.js';
import { byText, formatBytes, listed, plural } from './format.js';
import { clean } from './text.js';

export interface ListedSnapshot extends SnapshotView {
  /** The controller that holds the file. */
  readonly node: string;
}

/**
 * The snapshots of all controllers, newest first. Controllers that share a directory all list the same files; each such file is
 * shown once, for the controller that wrote it if that lists it.
 */
export function mergedSnapshots(
  byNode: Iterable<readonly [string, readonly SnapshotView[]]>,
): readonly ListedSnapshot[] {
  const all = [...byNode].flatMap(([node, views]) => views.map((view) => ({ node, ...view })));
  const files = Map.groupBy(all, ({ node, path, sizeBytes, createdAt, createdBy }) =>
    JSON.stringify([basename(path), sizeBytes, createdAt, createdBy ?? node]),
  );
  return [...files.values()]
    .flatMap((same) => {
      const shown = same.find(({ node, createdBy }) => node === createdBy) ?? same[0];
      return same.filter(({ node }) => node === shown?.node);
    })
    .sort((one, other) => (other.createdAt ?? 0) - (one.createdAt ?? 0) || byText(snapshotId(one), snapshotId(other)));
}

/** Each controller prunes only the scheduled backups that it has written itself. */
export function unprunedNote(snapshots: readonly SnapshotView[], members: readonly string[]): string | undefined {
  const writers = snapshots.flatMap(({ origin, createdBy }) =>
    origin === 'scheduled' && createdBy !== null && !members.includes(createdBy) ? createdBy : [],
  );
  if (writers.length === 0) return undefined;
  const names = clean(listed([...new Set(writers)]));
  return `No member prunes the ${plural(writers.length, 'scheduled backup')} of ${names}. Delete those that you no longer need.`;
}

export function snapshotId({ node, name }: Pick<ListedSnapshot, 'node' | 'name'>): string {
  return `${node}/${name}`;
}

/** Names a snapshot for `restore.take`. The verb requires a `name`, even if `listedName` takes its place. */
export function takeParams(name: string): { readonly name: string; readonly listedName?: string } {
  const fits = backupNameSchema.safeParse(name).success || name.includes('/');
  return fits ? { name } : { name: 'see-listed-name', listedName: name };
}

export type Staging =
  | { readonly type: 'ready' }
  | { readonly type: 'failed'; readonly error: QuorateError }
  /** `isWorking`: the leader is busy with the file, although `progress` does not change. */
  | { readonly type: 'waiting'; readonly progress: string; readonly isWorking: boolean };

/** Interprets the leader's answer to `restore.stage`. */
export function stagingOf(
  { state, receivedBytes, node }: ApiResult<'restore.stage'>,
  file: { readonly name: string; readonly sizeBytes: number },
): Staging {
  if (state === 'ready') return { type: 'ready' };
  if (state === 'failed')
    return {
      type: 'failed',
      error: new QuorateError('snapshot-invalid', `${node} could not read the whole file ${file.name}`),
    };
  if (state === 'verifying') return { type: 'waiting', progress: `${node} is verifying it`, isWorking: true };
  const progress = `${node} has ${formatBytes(receivedBytes)} of ${formatBytes(file.sizeBytes)}`;
  return { type: 'waiting', progress, isWorking: false };
}
