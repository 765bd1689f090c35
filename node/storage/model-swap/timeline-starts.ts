/** Begins a timeline in a directory: the first one of a blank controller, or that of a recovery. */

import { join } from 'node:path';
import { QuorateError } from '../../../messaging/wire/errors.js';
import type { ModelMeta } from '../../model/store.js';
import { backupsFolderName, restoreFolderName } from '../directory/names.js';
import { stagedRestoreIn } from '../snapshots/staging.js';
import type { InitialState, SnapshotFile, StandaloneState } from '../types.js';
import { initialMeta, initialName, initialRecords, writeInitialModel, writeStandaloneModel } from './install.js';
import { pointOf, type SwapParts } from './model-file.js';
import { recoveredName, writeRecoveredModel } from './recover.js';
import { logAfterRecovery, type Recovered, type RecoverRequest, refuseRecovery, resultOf } from './recovered-model.js';

export class TimelineStarts {
  readonly #parts: SwapParts;

  constructor(parts: SwapParts) {
    this.#parts = parts;
  }

  async initialise(state: InitialState): Promise<void> {
    this.#refuseUnlessBlank();
    if (state.snapshot.index < 1 || state.snapshot.term < 1)
      throw new RangeError('a history begins at index and term 1 or later');
    const meta =
      state.restoreFrom === undefined
        ? writeInitialModel(this.#parts.stagingFolder, state)
        : await this.#writeRestoredModel(state, state.restoreFrom);
    await this.#parts.file.exchange(
      initialName,
      pointOf(meta),
      { hardState: state.hardState, requiredLogEnd: null },
      state.identity,
    );
  }

  async initialiseStandalone(state: StandaloneState): Promise<void> {
    this.#refuseUnlessBlank();
    const meta = writeStandaloneModel(this.#parts.stagingFolder, state);
    const pending = { file: initialName, index: meta.position.index, term: meta.term };
    this.#parts.raft.commitStandalone({ identity: state.identity, pending });
    this.#parts.file.replace(pending);
  }

  /**
   * Makes this controller the only voter, on a new timeline that keeps everything in its model and its log. Nothing else may
   * write meanwhile. A crash leaves either the old state or the new one; see `recover.ts`. Rejects with `removed`,
   * `not-a-member`, `damaged` or `storage-full`, in which case nothing has changed.
   */
  async recover(request: RecoverRequest): Promise<Recovered> {
    const { raft } = this.#parts;
    this.#parts.model.commit();
    const before = this.#parts.model.meta();
    refuseRecovery(before, raft, request);
    const { epoch } = before.position.timeline;
    const name = `before-recovery-e${epoch}-${before.position.index}-${new Date(request.now).toISOString().replace(/[-:.]/g, '')}.snapshot`;
    const { path: backup } = await this.#parts.shelf.create(
      join(this.#parts.directory, backupsFolderName, name),
      'automatic',
    );
    request.onStep?.('backup');
    const result = resultOf(before, raft);
    const { record } = request;
    const { uncommittedKept } = result;
    const meta = await writeRecoveredModel(this.#parts.stagingFolder, backup, raft, {
      ...request,
      record: record && (({ position }) => record({ position, backup, uncommittedKept })),
      stagedRestore: (sha256) => stagedRestoreIn(join(this.#parts.directory, restoreFolderName), sha256),
    });
    const { point, batch } = logAfterRecovery(meta);
    const { clusterName, nodeId } = request;
    const identity = raft.identity() ?? { clusterName, clusterId: meta.clusterId, nodeId };
    await this.#parts.file.exchange(recoveredName, point, batch, identity, request.onStep);
    return { meta, ...result, backup };
  }

  #refuseUnlessBlank(): void {
    if (
      this.#parts.model.meta() === undefined &&
      this.#parts.raft.lastIndex() === 0 &&
      this.#parts.raft.identity() === null
    )
      return;
    throw new QuorateError(
      'ambiguous-state',
      `${this.#parts.directory} already contains data, so it cannot be initialised.`,
    );
  }

  async #writeRestoredModel(state: InitialState, file: SnapshotFile): Promise<ModelMeta> {
    const meta = initialMeta(state);
    const records = initialRecords(state).map(({ value, ...row }) => ({ ...row, value: JSON.stringify(value) }));
    const target = join(this.#parts.stagingFolder, initialName);
    await this.#parts.worker.run({
      job: 'make-restored-model',
      source: file.path,
      sha256: file.sha256,
      target,
      meta,
      records,
    });
    return meta;
  }
}
