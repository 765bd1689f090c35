/** Verbs that write, list and download snapshots. */
import { join } from 'node:path';
import { formatPosition } from '../../../../messaging/wire/position.js';
import type { SnapshotView } from '../../../../messaging/wire/schemas/api.js';
import { readBarrier } from '../../../member/callers/requests.js';
import type { CataloguedSnapshot } from '../../../storage/index.js';
import type { Idempotency } from '../../changes/idempotency.js';
import type { BackupCatalogue } from '../../cluster/backups/catalogue.js';
import type { SnapshotDownloads } from '../../cluster/backups/downloads.js';
import type { Context } from '../../context/index.js';
import type { ApiHandlers } from '../dispatch.js';
import type { Serving } from './serving.js';

export interface SnapshotDeps {
  readonly catalogue: BackupCatalogue;
  readonly downloads: SnapshotDownloads;
}

export function snapshotVerbs(
  context: Context,
  { replica, position }: Serving,
  repeats: Idempotency,
  deps: SnapshotDeps,
) {
  const { storage, clock, state, nodeId, backupDirectory, events } = context;
  let lastNamedAt = 0;

  /** Names a snapshot by the time; two requests in one millisecond get different names. */
  function nextSnapshotName(): string {
    lastNamedAt = Math.max(clock.now(), lastNamedAt + 1);
    return `${new Date(lastNamedAt).toISOString().replace(/[:.]/g, '-')}.snapshot`;
  }

  return {
    'snapshot.create': ({ name }, { requestId }) =>
      repeats.once('snapshot.create', requestId, name, async () => {
        // A snapshot is the only way to save the model of a controller that has lost its files.
        if (state.absence !== 'data-dir-lost') position();
        const fileName = name ?? nextSnapshotName();
        const file = await storage.createSnapshot(join(backupDirectory, fileName));
        const taken = file.manifest.meta.position;
        events.cluster('snapshot.taken', {
          position: taken,
          message: `${nodeId} wrote a snapshot at ${formatPosition(taken)}`,
        });
        return { path: file.path, sizeBytes: file.sizeBytes, sha256: file.sha256, position: taken };
      }),

    'snapshot.list': async () => ({ snapshots: (await deps.catalogue.list()).map(viewOf) }),

    'snapshot.verify': ({ name }, { requestId }) =>
      repeats.once('snapshot.verify', requestId, name, async () => {
        const file = await deps.catalogue.verify(name);
        return { ...viewOf({ ...file, name, problem: null }), sha256: file.sha256 };
      }),

    'snapshot.open': ({ stale, name }, { requestId, from }) =>
      repeats.once('snapshot.open', requestId, [stale, name ?? null], async () => {
        if (name !== undefined) return deps.downloads.open(requestId, from, name);
        if (state.absence !== 'data-dir-lost') position();
        if (!stale) await readBarrier(replica());
        return deps.downloads.open(requestId, from);
      }),
    'snapshot.read': (params) => deps.downloads.read(params).then((chunk) => () => chunk),
  } satisfies Partial<ApiHandlers>;
}

function viewOf({ name, path, sizeBytes, manifest, problem }: CataloguedSnapshot): SnapshotView {
  return {
    name,
    path,
    sizeBytes,
    position: manifest?.meta.position ?? null,
    createdAt: manifest?.createdAt ?? null,
    createdBy: manifest?.createdBy ?? null,
    origin: manifest?.origin ?? null,
    problem,
  };
}
