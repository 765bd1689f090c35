import { QuorateError } from '../../../../messaging/wire/errors.js';
import { findKind } from '../../../model/index.js';

/** Refuses an empty file, which is never intended, and one with unknown kinds, which would be restored only in part. */
export function refuseUnusable(path: string, countByKind: Readonly<Record<string, number>>): void {
  const unknown = Object.keys(countByKind).filter((kind) => findKind(kind) === undefined);
  if (unknown.length > 0) {
    throw new QuorateError(
      'newer-schema',
      `${path} contains entities of kinds that this version does not know: ${unknown}.`,
      'Use the version that wrote it, or a newer one.',
    );
  }
  if (Object.values(countByKind).every((count) => count === 0)) {
    throw new QuorateError('snapshot-invalid', `${path} contains no entities.`, {
      remedy: 'Choose another file; to begin an empty cluster, use --bootstrap.',
    });
  }
}
