/** The storage of an open directory, which passes each request to the part that serves it. `openStorage` creates it. */

import { openSync, readSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { withDescriptor } from '../../messaging/files/atomic-file.js';
import { QuorateError } from '../../messaging/wire/errors.js';
import type { HashedModel } from '../model/hash.js';
import type { Index } from '../raft/index.js';
import { removeWorkFiles } from './directory/files.js';
import type { DirectoryLock } from './directory/lock.js';
import { modelFileName } from './directory/names.js';
import type { SqliteRaftStore } from './log/raft-store.js';
import { type PreparedHash, prepareInThread } from './model/hash-model.js';
import { HashQueue } from './model/hash-queue.js';
import type { SqliteModelStore } from './model/model-store.js';
import { stagingFolderName } from './model-swap/install.js';
import { ModeSwitch } from './model-swap/mode-switch.js';
import { ModelFile, pointOf } from './model-swap/model-file.js';
import type { Recovered, RecoverRequest } from './model-swap/recovered-model.js';
import { Restores } from './model-swap/restores.js';
import { TimelineStarts } from './model-swap/timeline-starts.js';
import { type ShelfOptions, SnapshotShelf } from './snapshots/snapshot-shelf.js';
import { incomingName, openStaging } from './snapshots/staging.js';
import { type JobRunner, StorageWorker } from './snapshots/worker.js';
import type {
  ChunkSource,
  ControllerStorage,
  InitialState,
  InstallRequest,
  ModeChange,
  ModeChangeStep,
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

export class DirectoryStorage implements ControllerStorage {
  readonly raft: SqliteRaftStore;
  readonly model: SelfDurableModelStore;
  readonly #model: SqliteModelStore;
  readonly #directory: string;
  readonly #lock: DirectoryLock;
  readonly #worker: StorageWorker;
  readonly #hashes: HashQueue;
  readonly #shelf: SnapshotShelf;
  readonly #stagingFolder: string;
  readonly #file: ModelFile;
  readonly #starts: TimelineStarts;
  readonly #modes: ModeSwitch;
  readonly #restores: Restores;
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
    const { directory } = options;
    this.#stagingFolder = join(directory, stagingFolderName);
    const open = {
      directory,
      stagingFolder: this.#stagingFolder,
      raft,
      model,
      worker: this.#worker,
      hashes: this.#hashes,
      shelf: this.#shelf,
      isClosed: () => this.#closed,
    };
    this.#file = new ModelFile(open);
    const parts = { ...open, file: this.#file };
    this.#starts = new TimelineStarts(parts);
    this.#modes = new ModeSwitch(parts);
    this.#restores = new Restores(parts);
  }

  lostFile(): string | null {
    return this.#file.lostFile();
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
      throw new QuorateError('snapshot-unreadable', `The snapshot ${file.path} can no longer be read.`, {
        remedy: 'Try again, or use another snapshot.',
        cause: error,
      });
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
    await this.#file.exchange(incomingName, pointOf(request.staged.manifest.meta), request, request.identity);
  }

  /** Verifies a snapshot that `createSnapshot` has just written, without computing its checksums a second time. */
  verifyNewSnapshot(path: string): Promise<unknown> {
    return this.#worker.run({ job: 'verify-new-snapshot', path }, { isEssential: true });
  }

  checkModel(): Promise<readonly string[]> {
    this.#model.commit();
    return this.#worker.run({ job: 'check-model', modelPath: join(this.#directory, modelFileName) });
  }

  async adoptSnapshot(staged: StagedSnapshot): Promise<void> {
    const { index, term } = staged.snapshot;
    await this.#file.exchangeModel(incomingName, index, term);
    removeWorkFiles(this.#stagingFolder);
  }

  initialise(state: InitialState): Promise<void> {
    return this.#starts.initialise(state);
  }

  initialiseStandalone(state: StandaloneState): Promise<void> {
    return this.#starts.initialiseStandalone(state);
  }

  recover(request: RecoverRequest): Promise<Recovered> {
    return this.#starts.recover(request);
  }

  prepareModeChange(change: ModeChange, onStep?: (step: ModeChangeStep) => void): Promise<PreparedModeChange> {
    return this.#modes.prepareModeChange(change, onStep);
  }

  beginRestore(meta: StagingMeta, kept?: readonly string[]): Staging {
    return this.#restores.beginRestore(meta, kept);
  }

  stagedRestore(sha256: string): ChunkSource | null {
    return this.#restores.stagedRestore(sha256);
  }

  discardRestore(sha256?: string): void {
    this.#restores.discardRestore(sha256);
  }

  compareRestore(sha256: string): Promise<RestoreComparison> {
    return this.#restores.compareRestore(sha256);
  }

  restoreModel(request: RestoreRequest): Promise<void> {
    return this.#restores.restoreModel(request);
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
}
