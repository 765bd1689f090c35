/**
 * The interface of storage. Two implementations pass the same contract tests: one uses SQLite files (`openStorage`), and the
 * simulator's keeps its data in memory, where it can simulate lost, torn and corrupted writes.
 *
 * Everything on the hot path is synchronous: when `persist` returns, its batch is on disk. Long work (snapshots, verification,
 * copying files) is asynchronous and runs in a worker thread.
 */

import type { AffectedRouters } from '../../messaging/rules/rollout-policy/allowance.js';
import type { QuorateError } from '../../messaging/wire/errors.js';
import type { IndexType, Timeline } from '../../messaging/wire/position.js';
import type { Entity } from '../../messaging/wire/schemas/model.js';
import type { Operation } from '../../messaging/wire/schemas/operations.js';
import type { Member } from '../../messaging/wire/schemas/status.js';
import type { ModelMeta, ModelStore } from '../model/store.js';
import type {
  Configuration,
  Entry,
  HardState,
  Index,
  KnownPast,
  LogStore,
  NodeId,
  RequiredLogEnd,
  SnapshotMeta,
  Term,
} from '../raft/types.js';
import type { Notes } from './log/state-rows.js';

export type { Notes };

import type { OperationPlan } from '../../messaging/wire/schemas/operations.js';
import type { PreparedHash } from './model/hash-model.js';

/** The owner of a directory. Written when the controller first becomes part of a cluster, and never changed after that. */
export interface Identity {
  readonly clusterName: string;
  readonly clusterId: string;
  readonly nodeId: NodeId;
  /** How many times the id had been joined again after a removal when this directory joined. Absent for 0. */
  readonly generation?: number | undefined;
}

/** The last entry that was compacted out of the log. The model contains that entry, and the configuration at that point. */
export interface CompactionPoint {
  readonly index: Index;
  readonly term: Term;
  /** The model's timeline at that point. The log must not be applied to a model of an unrelated timeline. */
  readonly timeline: Timeline | null;
}

export interface RemovedMark {
  /** The member that reported the removal. It is this member's own id if it applied the removal entry itself. */
  readonly by: NodeId;
  /** Index of the removal in the log, as far as it is known. */
  readonly index: Index;
  /**
   * Set if the member was not removed by a log entry, but left behind by a recovery that began this timeline. The member then
   * serves in neither timeline.
   */
  readonly leftBehindBy?: Timeline;
}

/** Everything that one turn of the loop must make durable. An absent part leaves the stored value as it is. */
export interface PersistBatch {
  /** The required log end of the member from now on; null if it has none. */
  readonly requiredLogEnd?: RequiredLogEnd | null;
  /**
   * The last known votes and acknowledgements of the members. If nothing else has changed, they are stored with the
   * next write.
   */
  readonly pasts?: readonly KnownPast[];
  /** Entries to append, without a gap. Stored entries at or after the first of these are deleted. */
  readonly entries?: readonly Entry[];
  readonly hardState?: HardState;
}

export interface BackgroundSync {
  /**
   * Stores the batch like `RaftStore.persist`, and throws the same errors. The batch is durable only when the promise
   * resolves. Returns undefined if nothing had to be written. After a rejection, the contents of the disk are unknown.
   */
  persist(batch: PersistBatch): Promise<void> | undefined;
  /** Writes and syncs one page without changing any data, so that the caller can measure the disk. */
  probe(): Promise<void>;
}

/** The log, the hard state, and the member's record about itself. */
export interface RaftStore extends LogStore, NoteStore {
  /**
   * The log begins after this point. In a directory that has never had a snapshot, the index and term are 0, and the
   * timeline is null.
   */
  compactionPoint(): CompactionPoint;
  hardState(): HardState;
  identity(): Identity | null;
  /**
   * A number that increases each time a controller opens the directory. It is the current time, or the previous number
   * plus one if that is higher. A member that starts on an older copy or an empty directory therefore still gets a
   * higher number than its earlier incarnations, of which it has no record.
   */
  incarnation(): number;
  /** The incarnation before this one; 0 on the first start. */
  incarnationBefore(): number;
  /**
   * Ensures that the next incarnation is higher than `incarnation`, which other members have already seen. Durable when it
   * returns.
   */
  beginAfter(incarnation: number): void;
  /** Begins the next incarnation, as opening the directory again would. No member may run meanwhile. */
  renewIncarnation(): void;
  pasts(): readonly KnownPast[];
  removedMark(): RemovedMark | null;
  standalone(): boolean;
  /** The first entry after `index` that is missing or does not match its checksum. */
  firstDamagedAfter(index: Index): Index | undefined;
  /**
   * Stores the batch in one transaction with one sync. It is durable when the call returns. A batch that changes only
   * the commit index is kept in memory, and written with the next batch.
   *
   * If the disk is full, this throws `storage-full` and stores nothing. After any other disk error, the member must
   * stop, because the contents of the disk are unknown.
   */
  persist(batch: PersistBatch): void;
  /** Syncs outside the main thread, for slow disks; absent in a store that cannot do that. */
  readonly background?: BackgroundSync;
  /**
   * Stores the identity durably. Throws `wrong-cluster` or `wrong-node` if the directory already has another identity.
   */
  setIdentity(identity: Identity): void;
  /**
   * Durably records that this member was removed. `removedMark` returns the mark even if this throws `storage-full`.
   */
  markRemoved(mark: RemovedMark): void;
  /** The last stored required log end. The Raft core determines whether the log has reached it. */
  requiredLogEnd(): RequiredLogEnd | null;
  /**
   * Drops a damaged entry and all later ones, and stores the resulting required log end in the same write. None of
   * these entries may be known to be committed. The Raft core must then be created again from the remaining log.
   */
  dropDamagedFrom(index: Index): void;
  /**
   * Takes the directory out of service permanently, and stores the reason. Every later start is refused. Durable when it
   * returns.
   */
  markDamaged(sentence: string): void;
  /** Reads every entry of the log and verifies its checksum; returns at most the first 100 indexes that fail or are missing. */
  damagedEntries(): readonly Index[];
  /** Bytes of the files on disk. */
  sizeBytes(): number;
}

/** The state machine's data with its position. */
export interface DurableModelStore extends ModelStore {
  /**
   * Syncs everything committed before the call, and resolves to the position of that state. Only entries up to there may be
   * compacted.
   */
  makeDurable(): Promise<ModelMeta | undefined>;
  /**
   * Commits the transaction that collects recent changes, without a sync. This also happens automatically after a
   * number of rows, and before a snapshot. Call it regularly, so that a restart has little to replay.
   *
   * If it throws `storage-full`, the collected changes may be lost. `meta` then returns the position that the model was
   * rolled back to, and the log still has the entries after it.
   */
  commit(): void;
  sizeBytes(): number;
}

/** A snapshot on disk, as it is described to a follower. */
export interface SnapshotFile {
  readonly path: string;
  readonly sizeBytes: number;
  /** Checksum of the whole file in hexadecimal, to verify the transfer. The manifest has the checksum of the contents. */
  readonly sha256: string;
  readonly manifest: SnapshotManifest;
  /** Ids of the clusters that the file's cluster had replaced. Set if there are any, and the file was inspected. */
  readonly predecessors?: readonly string[];
  /**
   * The time of the newest change in the journal, if the file was inspected. The manifest's time does not date the
   * contents: the file may be from a disk or a member that had fallen behind long before.
   */
  readonly changedAt?: number;
}

/** Reason for a snapshot: a request, the schedule, an operation that replaces the model, or a follower. */
export const snapshotOrigins = ['manual', 'scheduled', 'automatic', 'transfer'] as const;
export type SnapshotOrigin = (typeof snapshotOrigins)[number];

/** A file that can be read in pieces. */
export type ChunkSource = Pick<SnapshotFile, 'path' | 'sizeBytes' | 'sha256'>;

/** The description of a snapshot, in its table `manifest`. */
export interface SnapshotManifest {
  /** Version of the file format. */
  readonly formatVersion: number;
  readonly schemaVersion: number;
  /** Version of Quorate that wrote the snapshot. */
  readonly softwareVersion: string;
  readonly clusterName: string;
  /** Milliseconds since 1970. */
  readonly createdAt: number;
  readonly createdBy: NodeId;
  readonly origin: SnapshotOrigin;
  /**
   * The number of a scheduled backup, which increases by one with each backup of the schedule. Absent before version
   * 0.3.0.
   */
  readonly sequence?: number;
  /** Position, term, cluster id and configuration, read from the model in the same transaction. */
  readonly meta: ModelMeta;
  readonly countByKind: Readonly<Record<string, number>>;
  /** SHA-256 over the contents in canonical form (`content-hash.ts`), in hexadecimal. */
  readonly contentSha256: string;
  /** SHA-256 over the table `messages`, if the file has its messages there (`backup-messages.ts`). */
  readonly messagesSha256?: string | undefined;
  /** SHA-256 over the journal's column `undoes`, if it has any value. */
  readonly undoesSha256?: string | undefined;
  /** SHA-256 over the names and holds of the stored blocks, if there are any (`content-tables.ts`). */
  readonly blocksSha256?: string | undefined;
}

/** The description of a snapshot that a follower needs before it requests the first chunk. */
export interface StagingMeta {
  readonly sizeBytes: number;
  readonly sha256: string;
}

/** A snapshot that is being received. There is at most one; beginning another one deletes its bytes. */
export interface Staging {
  readonly meta: StagingMeta;
  /** Bytes received so far: chunks arrive in order, and the next one begins here. Survives a restart. */
  readonly receivedBytes: number;
  /**
   * Returns whether the chunk was accepted. A chunk is refused if it is empty, does not begin at `receivedBytes`, or extends
   * beyond the size of the file.
   */
  writeChunk(offset: number, bytes: Uint8Array): boolean;
  /**
   * Syncs the file and verifies its size, checksum, structure, manifest and contents. Throws `snapshot-invalid` if the
   * file is incomplete or damaged. A file that is damaged or too new is deleted. If the verification cannot run, the file is
   * kept.
   */
  finish(): Promise<StagedSnapshot>;
  /** Deletes the received bytes. */
  discard(): void;
}

/** A complete and verified snapshot on disk, ready for `install`. */
export interface StagedSnapshot extends Pick<SnapshotFile, 'predecessors' | 'changedAt'> {
  readonly path: string;
  readonly sizeBytes: number;
  readonly manifest: SnapshotManifest;
  /** The argument for `Raft.installSnapshot`. */
  readonly snapshot: SnapshotMeta;
}

export interface InstallRequest extends PersistBatch {
  readonly staged: StagedSnapshot;
  /** The identity to store with the snapshot, on a directory that has none yet. */
  readonly identity?: Identity;
}

/** A request to replace the model with the contents of a file: see {@link Storage.restoreModel}. */
export interface RestoreRequest {
  /** Checksum of the file, which must be staged. */
  readonly sha256: string;
  /** Meta of the new model. Its position is directly after that of the current model. */
  readonly meta: ModelMeta;
}

export interface RestoreComparison {
  /** Sorted by kind. Kinds without a difference are omitted. */
  readonly differences: readonly KindDifference[];
  readonly routers: AffectedRouters;
  /** Those of the changed routers that have a window in the file. */
  readonly windowed?: readonly Pick<Entity, 'id' | 'spec'>[];
  /** The routers whose configs in the file have references. Absent if there are none. */
  readonly fetchers?: readonly string[];
  /** Absent if no text of several lines changes. */
  readonly diffs?: OperationPlan['diffs'];
}

/** The changes that a restore would make to one kind of entities. */
export interface KindDifference {
  readonly kind: string;
  /** Entities in the file and not in the model. */
  readonly added: number;
  /** Entities in both that differ. */
  readonly changed: number;
  /** Entities in the model and not in the file. */
  readonly removed: number;
  /** The first few names in each group. They are taken from the file or, for removed entities, from the model. */
  readonly names: {
    readonly added: readonly string[];
    readonly changed: readonly string[];
    readonly removed: readonly string[];
  };
}

/** The first contents of a model, for a new cluster or a restored file. */
export interface InitialState {
  readonly identity: Identity;
  readonly timeline: Timeline;
  /**
   * The log begins after this point. The index and term are at least 1, so that every joining member must install a
   * snapshot first.
   */
  readonly snapshot: SnapshotMeta;
  readonly hardState: HardState;
  /** The first members, as the model stores them. */
  readonly members?: readonly Member[];
  /** Take the entities from this snapshot; without it the model begins empty. */
  readonly restoreFrom?: SnapshotFile;
  /** Ids of earlier clusters whose routers are to follow this one. */
  readonly predecessors?: readonly string[];
  /** The operation that began this history. */
  readonly operation?: Operation;
}

/** The first contents of the model of a standalone controller. */
export interface StandaloneState {
  readonly identity: Identity;
  readonly timeline: Timeline;
  readonly members: readonly Member[];
}

/**
 * A change between a cluster and a standalone controller. The same model continues on a new timeline, with the other index
 * type. See `node/model/timeline.ts`.
 */
export interface ModeChange {
  readonly indexType: IndexType;
  readonly timeline: Timeline;
  /** The new timeline begins after this index. */
  readonly index: Index;
  /** A term higher than any before. */
  readonly term: Term;
  readonly configuration: Configuration;
}

/** The steps that every replacement of the model goes through. See `install.ts`. */
export type ExchangeStep = 'commit' | 'exchange' | 'done';

/** Steps of a change of mode, reported so that tests can kill the process after each. */
export type ModeChangeStep = 'copy' | ExchangeStep;

/** The data directory of a running controller. It is locked against every other process. */
export interface Storage {
  readonly raft: RaftStore;
  /** The model store. `install` replaces its contents, but the object stays the same. */
  readonly model: DurableModelStore;
  /**
   * Writes a snapshot of the model to a new file, in a worker thread, while writes go on. Without a path, the file goes into
   * the folder `snapshots` of the directory, under a descriptive name. Snapshots are written one at a time; further calls
   * wait.
   */
  createSnapshot(path?: string, origin?: SnapshotOrigin, sequence?: number): Promise<SnapshotFile>;
  /**
   * Returns a snapshot for followers at `indexMin` or later: either the last one that was made for them, or a new one.
   * Concurrent calls share one new snapshot. The last two snapshots are kept until the directory is opened again. `spoilt` is
   * the checksum of a snapshot that reached a follower damaged, and must not be used again.
   */
  snapshotForFollowers(indexMin: Index, spoilt?: string): Promise<SnapshotFile>;
  /**
   * Reads a piece of a snapshot for a follower, or of the file staged for a restore; empty at the end of the file. Throws
   * `snapshot-unreadable` if the file is gone.
   */
  readSnapshotChunk(file: ChunkSource, offset: number, bytesMax: number): Uint8Array;
  /** Reads a snapshot file whole and checks it, in a thread. Throws as `inspectSnapshot` does. */
  inspectSnapshot(path: string): Promise<SnapshotFile>;
  /** Starts receiving a snapshot, or resumes the transfer if part of the same file is already staged. */
  beginStaging(meta: StagingMeta): Staging;
  /**
   * Prepares a thread that hashes the model while writes continue. Resolves when the thread is ready for `begin`. The hash
   * is cancelled if the model is replaced.
   */
  prepareHash(): Promise<PreparedHash>;
  /**
   * Replaces the model and the log with the staged snapshot, and resolves when that is durable. It first waits for the
   * jobs that the worker thread has already been given, such as a snapshot that is being written. The commit point is one
   * transaction in `raft.db`. A crash before it changes nothing. After a later crash, the install is finished when the
   * directory is next opened.
   */
  install(request: InstallRequest): Promise<void>;
  /**
   * Begins a history in a blank directory by writing the identity, the timeline and the first configuration. Atomic,
   * like `install`.
   */
  initialise(state: InitialState): Promise<void>;
  /**
   * Starts or resumes receiving a snapshot for a restore. `Staging.finish` verifies it. The file has its own folder, so
   * it can coexist with the snapshot of `beginStaging`. Other files for a restore are deleted, unless they are `kept`.
   */
  beginRestore(meta: StagingMeta, kept?: readonly string[]): Staging;
  /** The file with this checksum, if it is staged and complete. Survives a restart. */
  stagedRestore(sha256: string): ChunkSource | null;
  /** Without a checksum, discards all files. */
  discardRestore(sha256?: string): void;
  /** Lists the changes that restoring the staged file would make. Reads both models whole, in a thread. */
  compareRestore(sha256: string): Promise<RestoreComparison>;
  /**
   * Verifies the staged file once more, and replaces the entities of the model with those of the file. The members, the
   * operations and the log are kept. The caller must not apply entries in the meantime. Resolves when the result is
   * durable.
   *
   * The commit point is one transaction in `raft.db`. A crash before it leaves the old model and the staged file. After
   * a later crash, the restore is finished when the directory is next opened. Throws `storage-full`, or
   * `snapshot-invalid` after deleting the file.
   */
  restoreModel(request: RestoreRequest): Promise<void>;
  /**
   * Replaces the model with a staged snapshot (`beginStaging`) and keeps the log, for a member that cannot apply an entry of
   * its log. The snapshot must have an index between that of the model and the end of the log. As atomic as `install`.
   */
  adoptSnapshot(staged: StagedSnapshot): Promise<void>;
  /**
   * Makes the model durable, and then drops log entries up to `throughIndex`, but never beyond the model's durable
   * position. Works in slices of at most a few milliseconds, and yields to the event loop between them. Resolves to the
   * first remaining index.
   */
  compactLog(throughIndex: Index): Promise<Index>;
  close(): void;
}

/** The model of a controller that can be standalone. Without a log, the model itself must make changes durable. */
export interface SelfDurableModelStore extends DurableModelStore {
  /**
   * Turns on or off a sync at each `commit`, which makes the changes durable when `commit` returns. If such a commit
   * fails, the model is rolled back to the last successful commit.
   */
  syncCommits(on: boolean): void;
}

/**
 * A change of mode that is prepared but not committed. Only a copy of the model has been written so far. Snapshots and
 * hashes wait until `commit` has been called.
 */
export interface PreparedModeChange {
  /**
   * Replaces the model with the copy. It is synchronous, so no write can intervene. Like `install`, it is atomic, with
   * one transaction in `raft.db` as its commit point. If an error is thrown and `raft.standalone()` has already
   * changed, the commit has happened, and the change is finished when the directory is next opened.
   * @throws QuorateError `behind` if the model has changed since the copy was made, or `storage-full`. In both cases
   * nothing has changed.
   */
  commit(onStep?: (step: ModeChangeStep) => void): void;
}

/** Stores small facts that must survive a restart. */
export interface NoteStore {
  notes(): Notes;
  /**
   * Merges `changes` into the notes, and stores them durably unless the disk is full. An undefined value deletes a
   * note.
   */
  note(changes: Notes): void;
}

/** The data directory of a controller, which is in a cluster or standalone, and can change from one to the other. */
export interface ControllerStorage extends Storage {
  readonly raft: RaftStore;
  readonly model: SelfDurableModelStore;
  /**
   * Calls the listener when damage is found in the model. Damage in the log is thrown to the caller that reads the log
   * instead.
   */
  watchDamage(listener: (error: QuorateError) => void): void;
  /** Whether a swap of the model has passed its commit point, but is unfinished. Opening the directory finishes it. */
  isInstallPending(): boolean;
  /** Begins the history of a standalone controller on a blank directory. As atomic as `install`. */
  initialiseStandalone(state: StandaloneState): Promise<void>;
  /**
   * Turns the model of a standalone controller into the first snapshot of a cluster, or the model of a cluster's only member
   * into that of a standalone controller. Entities, operations and the journal stay; the log and other members are
   * dropped. A thread makes the copy while the model can still be read, and `commit` puts it in place.
   */
  prepareModeChange(change: ModeChange, onStep?: (step: ModeChangeStep) => void): Promise<PreparedModeChange>;
  /** Reads the whole model, in a thread; resolves to one sentence for each fault. */
  checkModel(): Promise<readonly string[]>;
}
