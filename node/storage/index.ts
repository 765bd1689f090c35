/**
 * Storage manages the data directory of a running controller.
 *
 * When `raft.persist` returns, its batch is on disk. The model and its position change atomically, and a snapshot is
 * installed atomically. Reading a damaged entry or snapshot throws an error, and never returns data. Storage needs a
 * local disk that preserves synced data. It never begins a history unless it is asked to, and never decides whether a
 * controller may start on a directory. `node/member/start/decide-start.ts` decides that from the findings of
 * `inspectDirectory`.
 *
 *     lock.db      the lock of the directory
 *     raft.db      the log, the hard state, and the identity of the owner
 *     model.db     the model with its position
 *     write-mark.N an empty file whose name reveals that raft.db was replaced by an older copy
 *     history.db   events that were published or received
 *     staging/     a snapshot that is being received
 *     restore/     a snapshot to be restored, and the model made from it
 *     transfer/    snapshots for followers
 *     snapshots/   snapshots requested without a path
 *     backups/     snapshots requested by operators, and files that a reset has moved away
 *     reset.json   a reset that was committed and is not finished
 */
import { mkdirSync, openSync, readSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { syncFolder, withDescriptor } from '../../messaging/files/atomic-file.js';
import { QuorateError } from '../../messaging/wire/errors.js';
import type { Position } from '../../messaging/wire/position.js';
import type { HashedModel } from '../model/hash.js';
import type { ModelMeta } from '../model/store.js';
import type { Index, Term } from '../raft/index.js';
import { emptyFolder } from './directory/files.js';
import { type DirectoryLock, lockDirectory, lockFileName } from './directory/lock.js';
import { backupsFolderName, modelFileName, raftFileName, restoreFolderName } from './directory/names.js';
import { OpenFiles } from './directory/open-files.js';
import { finishReset } from './directory/reset.js';
import { dropDamagedTail, markCopyAsRecovering, noteLostWrites } from './log/data-loss.js';
import { type InstallCommit, type PendingInstall, SqliteRaftStore } from './log/raft-store.js';
import { type PreparedHash, prepareInThread } from './model/hash-model.js';
import { HashQueue } from './model/hash-queue.js';
import { SqliteModelStore } from './model/model-store.js';
import {
  checkInstalled,
  initialMeta,
  initialName,
  initialRecords,
  modeName,
  replaceModel,
  restoredName,
  stagingFolderName,
  writeInitialModel,
  writeStandaloneModel,
} from './model-swap/install.js';
import { logAfter, modeBefore } from './model-swap/mode-change.js';
import { recoveredName, writeRecoveredModel } from './model-swap/recover.js';
import {
  logAfterRecovery,
  type Recovered,
  type RecoverRequest,
  type RecoverStep,
  refuseRecovery,
  resultOf,
} from './model-swap/recovered-model.js';
import type { RestoredModel } from './model-swap/restored-model.js';
import { namesIn } from './snapshots/catalogue.js';
import { type ShelfOptions, SnapshotShelf } from './snapshots/snapshot-shelf.js';
import { folderOfRestore, incomingName, openStaging, stagedRestoreIn } from './snapshots/staging.js';
import { type JobRunner, StorageWorker } from './snapshots/worker.js';
import type {
  ChunkSource,
  CompactionPoint,
  ControllerStorage,
  ExchangeStep,
  Identity,
  InitialState,
  InstallRequest,
  ModeChange,
  ModeChangeStep,
  PersistBatch,
  PreparedModeChange,
  RestoreComparison,
  RestoreRequest,
  SelfDurableModelStore,
  SnapshotFile,
  SnapshotOrigin,
  StagedSnapshot,
  Staging,
  StagingMeta,
  StandaloneState,
} from './types.js';

export * from './directory/inspect.js';
export { type DirectoryLock, lockDirectory } from './directory/lock.js';
export { backupsFolderName, historyFileName, raftFileName, transferFolderName } from './directory/names.js';
export * from './directory/reset.js';
export { type HistoryRow, HistoryStore } from './history-store.js';
export type { PreparedHash } from './model/hash-model.js';
export {
  applyRest,
  type Begun,
  type Recovered,
  type RecoverRequest,
  type RecoverStep,
  recoverSteps,
} from './model-swap/recovered-model.js';
export { BackupFolder } from './snapshots/backup-folder.js';
export { type CataloguedSnapshot, findSnapshot, listSnapshots } from './snapshots/catalogue.js';
export { makeBackupFolder } from './snapshots/make-backup-folder.js';
export type * from './types.js';

export interface StorageOptions extends ShelfOptions {
  /** The lock of the directory, if the caller already holds it. Otherwise it is acquired here. `close` releases it. */
  readonly lock?: DirectoryLock;
  /** Replaces the worker threads. The simulator uses this, because the timing of real threads is not reproducible. */
  readonly background?: {
    readonly runJob: JobRunner;
    readonly prepareHash: (model: HashedModel) => Promise<PreparedHash>;
  };
}

/** Number of rows that one slice of a compaction deletes. A slice takes about a millisecond. */
const compactRowsMax = 1_000;

/**
 * Opens a directory for a running controller. Creates missing files, finishes a reset or an install that a crash
 * interrupted, and increases the incarnation.
 */
export function openStorage(options: StorageOptions): DirectoryStorage {
  const lock = options.lock ?? lockDirectory(options.directory);
  let raft: SqliteRaftStore | undefined;
  try {
    finishReset(lock);
    raft = new SqliteRaftStore(join(options.directory, raftFileName), { ...options, layOutLog: true });
    const model = openModel(options.directory, raft);
    dropDamagedTail({ raft, model });
    noteLostWrites(options.directory, raft, model);
    if (raft.isCopy()) {
      markCopyAsRecovering({ raft, model });
      // Discard any promise to found a cluster. Since the copy was made, the controller may have founded that cluster
      // on the original directory, and voted in it.
      raft.note({ copiedIn: model.meta()?.position.timeline.id, promisedPlan: undefined });
    }
    raft.noteOrigin();
    return new DirectoryStorage(options, lock, raft, model);
  } catch (error) {
    raft?.close();
    lock.release();
    throw error;
  }
}

const pointOf = ({ position: { index, timeline }, term }: ModelMeta): CompactionPoint => ({ index, term, timeline });

function openModel(directory: string, raft: SqliteRaftStore): SqliteModelStore {
  const path = join(directory, modelFileName);
  const pending = raft.pendingInstall();
  if (pending === undefined) return new SqliteModelStore(path);
  replaceModel(join(directory, stagingFolderName, pending.file), path);
  const model = new SqliteModelStore(path);
  try {
    checkInstalled(pending, model.meta());
  } catch (error) {
    model.close();
    throw error;
  }
  raft.finishInstall();
  if (pending.file === restoredName) emptyFolder(join(directory, restoreFolderName));
  return model;
}

/** Storage that is backed by files; see {@link openStorage}. */
export class DirectoryStorage implements ControllerStorage {
  readonly raft: SqliteRaftStore;
  readonly model: SelfDurableModelStore;
  readonly #model: SqliteModelStore;
  readonly #directory: string;
  readonly #lock: DirectoryLock;
  readonly #worker: StorageWorker;
  readonly #hashes: HashQueue;
  readonly #shelf: SnapshotShelf;
  readonly #openFiles = new OpenFiles();
  #closed = false;

  constructor(options: StorageOptions, lock: DirectoryLock, raft: SqliteRaftStore, model: SqliteModelStore) {
    this.raft = raft;
    this.model = model;
    this.#model = model;
    this.#directory = options.directory;
    this.#lock = lock;
    const { background } = options;
    this.#worker = new StorageWorker(background?.runJob);
    this.#hashes = new HashQueue(
      () => background?.prepareHash(model) ?? prepareInThread(join(options.directory, modelFileName)),
    );
    this.#shelf = new SnapshotShelf(
      options,
      this.#worker,
      join(options.directory, modelFileName),
      () => model.meta(),
      () => (this.lostFile() === null ? undefined : (path) => model.copyTo(path)),
    );
    this.#noteOpen(raftFileName);
    this.#noteOpen(modelFileName);
    this.#openFiles.opened(join(options.directory, lockFileName));
  }

  /** Describes a database that was deleted, replaced or hidden by a mount since it was opened; null if there is none. */
  lostFile(): string | null {
    return this.#closed ? null : this.#openFiles.lost();
  }

  #noteOpen(database: string): void {
    const path = join(this.#directory, database);
    this.#openFiles.opened(path, `${path}-wal`);
  }

  #swapModelFile(staged: string): void {
    this.#model.exchange(() => replaceModel(join(this.#stagingFolder, staged), join(this.#directory, modelFileName)));
    this.#noteOpen(modelFileName);
  }

  isInstallPending(): boolean {
    return this.raft.pendingInstall() !== undefined;
  }

  watchDamage(listener: (error: QuorateError) => void): void {
    this.#model.onDamage = listener;
  }

  /** Number of snapshots written since the storage was opened. */
  snapshotsWritten(): number {
    return this.#shelf.written;
  }

  createSnapshot(path?: string, origin: SnapshotOrigin = 'manual', sequence?: number): Promise<SnapshotFile> {
    this.#model.commit();
    return this.#shelf.create(path, origin, sequence);
  }

  snapshotForFollowers(indexMin: Index, spoilt?: string): Promise<SnapshotFile> {
    this.#model.commit();
    return this.#shelf.forFollowers(indexMin, spoilt);
  }

  readSnapshotChunk(file: ChunkSource, offset: number, bytesMax: number): Uint8Array {
    const buffer = Buffer.allocUnsafe(Math.min(bytesMax, Math.max(0, file.sizeBytes - offset)));
    try {
      return withDescriptor(openSync(file.path, 'r'), (descriptor) =>
        buffer.subarray(0, readSync(descriptor, buffer, 0, buffer.length, offset)),
      );
    } catch (error) {
      throw new QuorateError('snapshot-invalid', `The snapshot ${file.path} can no longer be read.`, { cause: error });
    }
  }

  inspectSnapshot(path: string, name = path): Promise<SnapshotFile> {
    return this.#worker.run({ job: 'inspect-snapshot', path, name });
  }

  beginStaging(meta: StagingMeta): Staging {
    return openStaging(this.#stagingFolder, meta, (path, name) =>
      this.#worker.run({ job: 'inspect-snapshot', path, name }, { isEssential: true }),
    );
  }

  async prepareHash(): Promise<PreparedHash> {
    const prepared = await this.#hashes.prepare();
    return { ...prepared, begin: () => this.#beginHash(prepared) };
  }

  /**
   * Aborts hashing and waits for it to end. Call this before the process exits, because Node crashes if it terminates a
   * thread in the middle of a call to SQLite.
   */
  endHashing(): Promise<void> {
    return this.#hashes.end();
  }

  #beginHash(prepared: PreparedHash): boolean {
    // Commit first, because another connection does not see uncommitted changes.
    this.#model.commit();
    return prepared.begin();
  }

  async install(request: InstallRequest): Promise<void> {
    await this.#exchange(incomingName, pointOf(request.staged.manifest.meta), request, request.identity);
  }

  #refuseUnlessBlank(): void {
    if (this.#model.meta() === undefined && this.raft.lastIndex() === 0 && this.raft.identity() === null) return;
    throw new QuorateError('ambiguous-state', `${this.#directory} already contains data, so it cannot be initialised.`);
  }

  async initialise(state: InitialState): Promise<void> {
    this.#refuseUnlessBlank();
    if (state.snapshot.index < 1 || state.snapshot.term < 1)
      throw new RangeError('a history begins at index and term 1 or later');
    const meta =
      state.restoreFrom === undefined
        ? writeInitialModel(this.#stagingFolder, state)
        : await this.#writeRestoredModel(state, state.restoreFrom);
    await this.#exchange(
      initialName,
      pointOf(meta),
      { hardState: state.hardState, requiredLogEnd: null },
      state.identity,
    );
  }

  /** Verifies a snapshot that `createSnapshot` has just written, without computing its checksums a second time. */
  verifyNewSnapshot(path: string): Promise<unknown> {
    return this.#worker.run({ job: 'verify-new-snapshot', path }, { isEssential: true });
  }

  /**
   * Makes this controller the only voter, on a new timeline that keeps everything in its model and its log. Nothing else may
   * write meanwhile. A crash leaves either the old state or the new one; see `recover.ts`. Rejects with `removed`,
   * `not-a-member`, `damaged` or `storage-full`, in which case nothing has changed.
   */
  async recover(request: RecoverRequest): Promise<Recovered> {
    const { raft } = this;
    this.#model.commit();
    const before = this.#model.meta();
    refuseRecovery(before, raft, request);
    const { epoch } = before.position.timeline;
    const name = `before-recovery-e${epoch}-${before.position.index}-${new Date(request.now).toISOString().replace(/[-:.]/g, '')}.snapshot`;
    const { path: backup } = await this.#shelf.create(join(this.#directory, backupsFolderName, name), 'automatic');
    request.onStep?.('backup');
    const result = resultOf(before, raft);
    const { record } = request;
    const { uncommittedKept } = result;
    const meta = await writeRecoveredModel(this.#stagingFolder, backup, raft, {
      ...request,
      record: record && (({ position }) => record({ position, backup, uncommittedKept })),
      stagedRestore: (sha256) => this.stagedRestore(sha256),
    });
    const { point, batch } = logAfterRecovery(meta);
    const { clusterName, nodeId } = request;
    const identity = raft.identity() ?? { clusterName, clusterId: meta.clusterId, nodeId };
    await this.#exchange(recoveredName, point, batch, identity, request.onStep);
    return { meta, ...result, backup };
  }

  async initialiseStandalone(state: StandaloneState): Promise<void> {
    this.#refuseUnlessBlank();
    const meta = writeStandaloneModel(this.#stagingFolder, state);
    const pending = { file: initialName, index: meta.position.index, term: meta.term };
    this.raft.commitStandalone({ identity: state.identity, pending });
    this.#replace(pending);
  }

  async prepareModeChange(change: ModeChange, onStep?: (step: ModeChangeStep) => void): Promise<PreparedModeChange> {
    const { meta, identity } = modeBefore(this.#model.meta(), this.raft.identity(), change);
    this.#model.commit();
    mkdirSync(this.#stagingFolder, { recursive: true });
    const modelPath = join(this.#directory, modelFileName);
    const path = join(this.#stagingFolder, modeName);
    await this.#worker.run({ job: 'copy-for-mode', modelPath, path, change, nodeId: identity.nodeId });
    syncFolder(this.#stagingFolder);
    onStep?.('copy');
    const exclusively = await this.#excludeReaders();
    return { commit: (tell) => exclusively(() => this.#commitMode(change, meta.position, identity, tell)) };
  }

  #commitMode(change: ModeChange, copied: Position, identity: Identity, onStep?: (step: ModeChangeStep) => void): void {
    const index = this.#model.meta()?.position.index;
    if (index !== copied.index)
      throw new QuorateError('behind', `The model is at index ${index}, but its copy is at ${copied.index}.`);
    const pending = { file: modeName, index: change.index, term: change.term };
    if (change.indexType === 'raft') this.raft.commitInstall({ ...logAfter(change), identity, pending });
    else this.raft.commitStandalone({ identity, pending });
    onStep?.('commit');
    this.#replace(pending, onStep);
  }

  checkModel(): Promise<readonly string[]> {
    this.#model.commit();
    return this.#worker.run({ job: 'check-model', modelPath: join(this.#directory, modelFileName) });
  }

  async #writeRestoredModel(state: InitialState, file: SnapshotFile): Promise<ModelMeta> {
    const meta = initialMeta(state);
    const records = initialRecords(state).map(({ value, ...row }) => ({ ...row, value: JSON.stringify(value) }));
    const target = join(this.#stagingFolder, initialName);
    await this.#worker.run({
      job: 'make-restored-model',
      source: file.path,
      sha256: file.sha256,
      target,
      meta,
      records,
    });
    return meta;
  }

  // ----------------------------------------------------------------------------------------------------------- restore

  beginRestore(meta: StagingMeta, kept: readonly string[] = []): Staging {
    const folder = folderOfRestore(this.#restoreFolder, meta.sha256);
    const wanted = new Set([folder, ...kept.map((sha256) => folderOfRestore(this.#restoreFolder, sha256))]);
    for (const path of namesIn(this.#restoreFolder).map((name) => join(this.#restoreFolder, name)))
      if (!wanted.has(path) && !wanted.has(this.#restoreFolder)) rmSync(path, { force: true, recursive: true });
    return openStaging(folder, meta, (path, name) => this.inspectSnapshot(path, name));
  }

  stagedRestore(sha256: string): ChunkSource | null {
    return stagedRestoreIn(this.#restoreFolder, sha256);
  }

  discardRestore(sha256?: string): void {
    emptyFolder(sha256 === undefined ? this.#restoreFolder : folderOfRestore(this.#restoreFolder, sha256));
  }

  compareRestore(sha256: string): Promise<RestoreComparison> {
    const staged = this.stagedRestore(sha256);
    if (staged === null) return Promise.reject(new QuorateError('not-found', 'No file is staged for a restore.'));
    this.#model.commit();
    const modelPath = join(this.#directory, modelFileName);
    return this.#worker.run({ job: 'compare-restore', modelPath, path: staged.path });
  }

  async restoreModel({ sha256, meta }: RestoreRequest): Promise<void> {
    const staged = this.stagedRestore(sha256);
    if (staged === null) throw new QuorateError('snapshot-invalid', `The file ${sha256} is not staged for a restore.`);
    const target = join(this.#stagingFolder, restoredName);
    const records = this.#model.recordRows();
    const model = { source: staged.path, sha256, target, meta, records, replaces: this.#replacedModel() };
    try {
      await this.#worker.run({ job: 'make-restored-model', ...model }, { isEssential: true });
    } catch (error) {
      if (error instanceof QuorateError && error.code === 'snapshot-invalid') this.discardRestore(sha256);
      throw error;
    }
    await this.#exchangeModel(restoredName, meta.position.index, meta.term);
    this.discardRestore();
  }

  /** Describes the current model for the worker thread. Undefined if the worker could not read that model from the file. */
  #replacedModel(): RestoredModel['replaces'] {
    try {
      this.#model.commit();
    } catch {
      return undefined;
    }
    const meta = this.#model.meta();
    const isReadable = meta !== undefined && this.lostFile() === null;
    return isReadable ? { path: join(this.#directory, modelFileName), meta } : undefined;
  }

  async adoptSnapshot(staged: StagedSnapshot): Promise<void> {
    const { index, term } = staged.snapshot;
    await this.#exchangeModel(incomingName, index, term);
    emptyFolder(this.#stagingFolder);
  }

  /** Replaces the model and keeps the log, because the new model contains the log's entries up to `index`. */
  async #exchangeModel(file: string, index: Index, term: Term): Promise<void> {
    const exclusively = await this.#excludeReaders();
    exclusively(() => {
      this.raft.commitExchange({ file, index, term });
      this.#swapModelFile(file);
      checkInstalled({ index }, this.#model.meta());
      this.raft.finishInstall();
    });
  }

  async compactLog(throughIndex: Index): Promise<Index> {
    const durable = await this.#model.makeDurable();
    if (durable === undefined || durable.position.indexType !== 'raft') return this.raft.firstIndex();
    const { timeline, index } = durable.position;
    const target = { index: Math.min(throughIndex, index), term: 0, timeline };
    let first = this.raft.firstIndex();
    while (!this.#closed && first <= target.index) {
      const next = this.raft.compactSlice(target, compactRowsMax);
      if (next === first) break;
      first = next;
      await nextTurn();
    }
    return first;
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.raft.close();
    this.#model.close();
    this.#lock.release();
  }

  get #restoreFolder(): string {
    return join(this.#directory, restoreFolderName);
  }

  get #stagingFolder(): string {
    return join(this.#directory, stagingFolderName);
  }

  async #exchange(
    file: string,
    point: CompactionPoint,
    batch: Pick<InstallCommit, keyof PersistBatch | 'endsRemoval'>,
    identity: Identity | undefined,
    onStep?: (step: RecoverStep) => void,
  ): Promise<void> {
    const pending = { file, index: point.index, term: point.term };
    const exclusively = await this.#excludeReaders();
    exclusively(() => {
      this.raft.commitInstall({ ...batch, point, identity, pending });
      onStep?.('commit');
      this.#replace(pending, onStep);
    });
  }

  /**
   * Waits until no thread has the model file open, so that the file can be replaced. Running hashes are cancelled, and
   * snapshots that were already requested are finished. Resolves to a function that runs the replacement. The caller
   * must call it, because later hashes and snapshots wait until then.
   */
  async #excludeReaders(): Promise<(replacement: () => void) => void> {
    const resumes = await Promise.all([this.#hashes.pause(), this.#worker.pause()]);
    if (this.#shelf.isSavingModel) {
      // The snapshot was requested during the wait. It may be the only copy of the old model, so it must come first.
      for (const resume of resumes) resume();
      return this.#excludeReaders();
    }
    return (replacement) => {
      try {
        if (this.#closed) throw new QuorateError('stopping');
        replacement();
      } finally {
        for (const resume of resumes) resume();
      }
    };
  }

  /** Replaces the files after the commit in raft.db. */
  #replace(pending: PendingInstall, onStep?: (step: ExchangeStep) => void): void {
    this.#swapModelFile(pending.file);
    onStep?.('exchange');
    checkInstalled(pending, this.#model.meta());
    this.raft.finishInstall();
    emptyFolder(this.#stagingFolder);
    onStep?.('done');
  }
}
