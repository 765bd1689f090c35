/**
 * Decides which scheduled backups are deleted. Retention counts only the backups of one cluster id, in the order in
 * which they were written. It does not rely on timestamps, because a clock may have been wrong.
 */
import { comparable } from '../../../../messaging/wire/position.js';
import type { SnapshotManifest } from '../../../storage/index.js';

export interface Backup {
  readonly manifest: Pick<SnapshotManifest, 'meta' | 'sequence' | 'createdAt'>;
}

/** The backups of this cluster id, the last written first. */
export function newestFirst<Each extends Backup>(backups: readonly Each[], clusterId: string): readonly Each[] {
  return backups.filter(({ manifest }) => manifest.meta.clusterId === clusterId).sort((a, b) => compare(b, a));
}

/** Orders backups by sequence number. Backups from versions before 0.3.0 have none, and are ordered by position. */
function compare({ manifest: one }: Backup, { manifest: other }: Backup): number {
  return (
    (one.sequence ?? 0) - (other.sequence ?? 0) ||
    one.meta.position.timeline.epoch - other.meta.position.timeline.epoch ||
    one.meta.position.index - other.meta.position.index ||
    one.createdAt - other.createdAt
  );
}

/**
 * The backups to delete after one more was written. A backup that is ahead of the new one is kept: the controller was
 * started from an older copy, and that backup may hold the only copy of the later changes.
 * @param older the earlier backups of the same cluster id, from {@link newestFirst}
 */
export function expired<Each extends Backup>(older: readonly Each[], written: Backup, keep: number): readonly Each[] {
  const present = written.manifest.meta.position;
  return older.slice(keep - 1).filter(({ manifest }) => {
    const { position } = manifest.meta;
    return comparable(position, present)
      ? position.index <= present.index
      : position.timeline.epoch < present.timeline.epoch;
  });
}
