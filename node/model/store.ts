/**
 * The storage interface that the state machine needs. `node/storage` implements it on SQLite, and the tests implement
 * it in memory. Both implementations pass the same contract tests.
 *
 * Everything is synchronous. All entries of one batch are applied in one `transaction`, so after a crash the store has
 * either all of their changes and the new position, or none of them. Neither the caller nor the store mutates a value
 * after passing it, so an in-memory implementation does not need to copy values.
 *
 * Ids, kinds and keys are ASCII, so that ordering by code unit (JavaScript) and by byte (SQLite `BINARY`) is the same
 * order.
 */

import type { ModelLookup } from '../../messaging/rules/model/rules.js';
import type { HistoryMark } from '../../messaging/wire/history-mark.js';
import type { EntityReference } from '../../messaging/wire/kinds/kind.js';
import type { IndexType, Position, Timeline } from '../../messaging/wire/position.js';
import type { HostRegister } from '../../messaging/wire/schemas/hosts.js';
import type { KeyEntry } from '../../messaging/wire/schemas/keys.js';
import type { Entity, EntityPatch } from '../../messaging/wire/schemas/model.js';
import type { Operation } from '../../messaging/wire/schemas/operations.js';
import type { PolicyChange, RolloutPolicy } from '../../messaging/wire/schemas/rollout-policy.js';
import type { EntityDifference } from '../../messaging/wire/schemas/router.js';
import type { FailedChange, RolloutPlan, StagedRollout, StoredPlan } from '../../messaging/wire/schemas/stages.js';
import type { Member } from '../../messaging/wire/schemas/status.js';
import type { Configuration } from '../raft/index.js';
import type { ContentStore } from './content-store.js';

/** The position of the model, and data that belongs to no entity. Written once for each batch. */
export interface ModelMeta {
  /** Generated when the cluster is first initialised. It never changes. */
  readonly clusterId: string;
  /**
   * The timeline in which this model's log began: at bootstrap, at a recovery, or when a cluster was started from a
   * file. A restore into a running cluster begins a new timeline in the same log, and does not change this field.
   * Members with different log timelines cannot share entries.
   */
  readonly logTimeline: Timeline;
  /** The position of the last applied entry. */
  readonly position: Position;
  /** Term of the last applied entry. With the index type `legacy`, it is the last term of an earlier cluster, or 0. */
  readonly term: number;
  readonly configuration: Configuration;
  /**
   * Index of the last entry that changed the members or their records. It serves as the version of the list of
   * controllers that routers receive.
   */
  readonly membersIndex: number;
  /** Index of the last change of an entity in this timeline; 0 where there is none yet. */
  readonly lastChangeIndex: number;
  /** The journal holds every change and every outcome of this timeline with an index greater than this one. */
  readonly journalStart: number;
  /** The part of the journal that this timeline inherited: see `journal.ts`. */
  readonly earlier?: EarlierJournal;
  /** The newest range of changes: see `history.ts`. Absent until a change is made with the gate `history-ids`. */
  readonly history?: HistoryRange;
  /** Present if release 0.3.0 began this timeline because the cluster had lost part of its history. */
  readonly lostHistory?: LostHistoryRecord;
  /**
   * The highest legacy index used before this timeline, so that later legacy indexes can continue above it. Absent if
   * none was used.
   */
  readonly legacyIndexMax?: number;
  /** Id of the operation (a restore, a migration) during which changes of entities are refused with `paused`. */
  readonly writesPausedBy?: string;
}

/** The rows of one timeline in the journal. */
export interface JournalSpan {
  readonly timeline: Timeline;
  readonly indexType: IndexType;
  /** The rows have row indexes greater than `after`, up to and including `through`. */
  readonly after: number;
  readonly through: number;
  /** Added to a row index, this gives the index in the timeline. */
  readonly offset: number;
}

export interface EarlierJournal {
  /**
   * The value of `ModelMeta.journalStart` when the rows were inherited. Once that changes, the rows have been pruned.
   */
  readonly journalStart: number;
  /** The inherited timelines, newest first. */
  readonly spans: readonly JournalSpan[];
}

/** The changes that one leadership made in one timeline. */
export interface HistoryRange {
  /** The history id, as routers know it. */
  readonly id: string;
  readonly leadership: string;
  /** Id of the timeline. */
  readonly timeline: string;
  /** The indexes of the first and the last change. */
  readonly first: number;
  readonly through: number;
  /** The change before the first one. */
  readonly previous?: HistoryMark;
}

/** Routers held data that the cluster lacks: see `divergences.ts`. */
export interface Divergence {
  /**
   * - `lost`: a mark proved that changes are lost.
   * - `reloaded`: a router had another hash, kept its model and reloaded.
   * - `ahead`: a router without a mark had a higher index than the cluster.
   * - `differs`: a router had another hash, and was not reloaded.
   */
  readonly kind: 'lost' | 'reloaded' | 'ahead' | 'differs';
  /** A history id for the first two kinds, and the id of a timeline for the others. */
  readonly id: string;
  readonly index: number;
  /** Some of the routers. The first one has the change at `index`, and keeps it in `file`. */
  readonly routers: readonly string[];
  readonly file?: string;
  /** Set for the part of one router that was reported only after the record of its history id was settled. */
  readonly isLate?: true;
  /** An operator has dealt with the changes up to this index. */
  readonly settledThrough?: number;
}

export interface LostHistoryRecord {
  /** Milliseconds since 1970, by the leader's clock. */
  readonly at: number;
  /** The evidence, as a sentence for the operator. */
  readonly message: string;
}

export type { EntityReference };

/** A change of an entity, with the request that asked for it. */
export interface ChangeRow {
  readonly index: number;
  readonly requestId: string;
  /** See `Stamp.partOf`. */
  readonly partOf?: string;
  readonly type: 'created' | 'updated' | 'deleted';
  /** Index of the change before it in the same timeline; 0 where there is none. */
  readonly previousIndex: number;
  /** The entity after the change; for a deletion, the deleted entity. */
  readonly entity: Entity;
  /**
   * The operator who made the request, and its time in milliseconds since 1970 by the clock of the leader that received
   * it.
   */
  readonly by: string;
  readonly at: number;
  /** See `Stamp.message`. */
  readonly message?: string;
  /** See `Stamp.undoes`. */
  readonly undoes?: string;
  /**
   * For an update, the inverse patch, which holds the previous values of the fields that the update set. Absent for
   * updates made before the gate `model-undo` was raised.
   */
  readonly replaced?: EntityPatch;
  /**
   * Present if the journal has dropped `replaced` and the large values of `entity`: see `journal-trim.ts`. The digest
   * identifies the values that the request set.
   */
  readonly trimmed?: { readonly digest: string | null };
}

/** A command that has large changes which are not trimmed. */
export interface LargeCommand {
  readonly id: string;
  /** Index of the command's last change of any size. */
  readonly lastIndex: number;
  /** The large changes, oldest first. */
  readonly changes: readonly { readonly index: number; readonly bytes: number }[];
}

/** See `large-changes.ts`. */
export interface LargeChangesView {
  /** Total size of the large changes that are not trimmed. */
  readonly bytes: number;
  /** Index of the newest trimmed change. It is below all rows if there is none. */
  readonly trimmedThrough: number;
  /** Index of the newest change of any size. It is meaningful only while there are large changes. */
  readonly lastIndex: number;
  /** The commands in the order of their last changes. */
  commands(): Iterable<LargeCommand>;
}

/** A request that the state machine refused. It changed nothing, but its outcome is as final as a change. */
export interface RefusalRow {
  readonly index: number;
  readonly requestId: string;
  readonly type: 'refused';
  readonly code: string;
  readonly message: string;
}

export type JournalRow = ChangeRow | RefusalRow;

/** A stored operation. `revision` counts the writes of the record, starting at 1, and is used for compare-and-set. */
export interface OperationRecord {
  readonly revision: number;
  readonly operation: Operation;
}

/** A feature gate that is raised: see `gates.ts`. */
export interface GateRecord {
  /** The protocol version that introduced the feature. */
  readonly version: number;
  /** The index of the entry that raised the gate, and the time by the clock of the leader that proposed it. */
  readonly index: number;
  readonly at: number;
}

/** Lets routers move from one timeline to the next without fetching the whole model. See `transition.ts`. */
export interface TransitionRecord {
  /** The last change of the earlier timeline. */
  readonly from: Position;
  /** The beginning of the later timeline. */
  readonly to: Position;
  readonly changes: readonly EntityDifference[];
}

/** Types of the records that are kept beside the entities, by bucket. */
export interface RecordTypes {
  /** Keyed by the controller's id. */
  readonly member: Member;
  /** Keyed by the operation's id. */
  readonly operation: OperationRecord;
  /** The register of keys, keyed by `entryIdOf`. */
  readonly key: KeyEntry;
  /** Keyed by the NATS account, which changes when all keys are replaced. */
  readonly hosts: HostRegister;
  /** Keyed by the gate's name. */
  readonly gate: GateRecord;
  /** Keyed by the id of an earlier cluster whose routers an operator has adopted into this cluster. */
  readonly predecessor: Record<string, never>;
  readonly transition: TransitionRecord;
  /** Keyed by `divergenceKey`. */
  readonly divergence: Divergence;
  /** Finished ranges, keyed by their history id. */
  readonly historyRange: HistoryRange;
  /** The number of the last range that was pruned. */
  readonly historyPruned: { readonly through: number };
  /** The unfinished rollouts, and the last that has ended: see `rollout.ts`. */
  readonly rollout: StagedRollout;
  /** The plan of an unfinished rollout. It is stored apart from the record, which is read far more often. */
  readonly rolloutPlan: RolloutPlan | StoredPlan;
  /** Keyed by `KIND/ID` of each entity in such a plan. */
  readonly rolloutLock: RolloutLock;
  /** The last rollouts that have ended, newest first. Their commands may still ask for the outcome. */
  readonly endedRollouts: readonly StagedRollout[];
  /** The `failures` of the rollout that has started or ended last. */
  readonly failedChanges: readonly FailedChange[];
  /** See `rollout-policy.ts`. */
  readonly rolloutPolicy: RolloutPolicy;
  /** The most recent changes of the rollout policy, newest first. */
  readonly policyChanges: readonly PolicyChange[];
  /** The routers that were recently changed or stopped outside a rollout, or in its first stage. */
  readonly changedRouters: readonly (readonly [router: string, at: number])[];
  /** Keyed by the id of a command that overrode the rollout policy. */
  readonly policyOverride: { readonly at: number };
  /** The routers with windows that have yet to apply a write outside a rollout, each with the index of that write. */
  readonly waitingRouters: readonly (readonly [router: string, index: number])[];
  /** Keyed by the id of a command that did not wait for windows. */
  readonly nowCommand: { readonly at: number };
  /** Keyed by the id of a router that was disabled when it was deleted. */
  readonly deletedRouter: Record<string, never>;
}

export interface RolloutLock {
  /** Whether the plan writes the entity as a shared config. */
  readonly shared: boolean;
  /**
   * Maps the id of each rollout that holds the lock to the config references that it changes on the router, or to null if it
   * locks the whole entity. Absent before the gate `parallel-rollouts`.
   */
  readonly holders?: Readonly<Record<string, readonly string[] | null>>;
}

export type RecordBucket = keyof RecordTypes;

export interface ListOptions {
  /** Returns only ids greater than this one. By default, the list starts at the first id. */
  readonly after?: string;
  /** Returns only ids up to and including this one. By default, there is no upper bound. */
  readonly through?: string;
  readonly limit: number;
  /** Stops reading once the entities read have this many bytes. */
  readonly bytesMax?: number;
  /** Returns only entities whose id or name contains this text, ignoring ASCII case. */
  readonly filter?: string;
}

export interface ChangeSearch {
  /** Only changes with an index below this one, and greater than `after`. */
  readonly before: number;
  readonly after: number;
  readonly limit: number;
  /** Stops reading once the changes read have this many bytes. */
  readonly bytesMax?: number;
  /** Only changes whose entity contains this text in its JSON. */
  readonly entityText?: string;
  /** Only changes whose request id begins with this text. */
  readonly requestText?: string;
}

/** The part of the store that entity commands need. `referrers` are ordered by kind and id. */
export interface EntityStore extends ModelLookup {
  /** Returns false, and changes nothing, if the id or the name is taken. */
  insert(entity: Entity, references: readonly EntityReference[]): boolean;
  /** Replaces the entity with this kind and id, and its references. */
  replace(entity: Entity, references: readonly EntityReference[]): void;
  /** Deletes the entity and its references. */
  delete(kind: string, id: string): void;
}

export interface ModelStore extends EntityStore {
  readonly contents: ContentStore;

  /** Returns the model's meta, or undefined on a blank controller. */
  meta(): ModelMeta | undefined;
  putMeta(meta: ModelMeta): void;

  /** Lists entities of one kind, sorted by id. */
  list(kind: string, options: ListOptions): readonly Entity[];
  /**
   * Returns the id that is `count` places after `after`, or undefined if fewer ids follow. Callers use it as an upper
   * bound, to limit the number of rows that one search scans.
   */
  idFurther(kind: string, after: string, count: number): string | undefined;
  /** Returns the number of entities of each kind. Kinds without entities are omitted. */
  countsByKind(): Readonly<Record<string, number>>;

  appendJournal(row: JournalRow): void;
  outcomeOf(requestId: string): JournalRow | undefined;
  /**
   * Changes (not refusals) with an index greater than this one, oldest first; `bytesMax` as in {@link ListOptions}.
   * Changes up to the newest trimmed one are left out as if they were pruned, because they cannot be replayed.
   */
  changesAfter(index: number, limit: number, bytesMax?: number): readonly ChangeRow[];
  /** Returns the changes that match the search, newest first. They may be trimmed. */
  changesBefore(search: ChangeSearch): readonly ChangeRow[];
  /** All rows with an index greater than this one, oldest first. They end with the row that reaches `bytesMax`. */
  journalAfter(index: number, limit: number, bytesMax?: number): readonly JournalRow[];
  /** Deletes the rows with an index up to and including this one. */
  pruneJournal(throughIndex: number): void;
  largeChanges(): LargeChangesView;
  /** Replaces the oldest large change of a command with its trimmed form. */
  putTrimmed(row: ChangeRow): void;

  record<Bucket extends RecordBucket>(bucket: Bucket, key: string): RecordTypes[Bucket] | undefined;
  putRecord<Bucket extends RecordBucket>(bucket: Bucket, key: string, value: RecordTypes[Bucket]): void;
  deleteRecord(bucket: RecordBucket, key: string): void;
  /**
   * Returns all records of a bucket, sorted by key. The writers of each bucket are responsible for bounding its size.
   */
  records<Bucket extends RecordBucket>(
    bucket: Bucket,
  ): readonly { readonly key: string; readonly value: RecordTypes[Bucket] }[];
  /** Returns the first records whose keys lie strictly between `after` and `before`, sorted by key. */
  recordsBetween<Bucket extends RecordBucket>(
    bucket: Bucket,
    after: string,
    before: string,
    limit: number,
  ): readonly RecordTypes[Bucket][];

  /**
   * Runs `work` atomically: if it throws, none of its writes are kept. A store that combines several transactions into
   * one commit may then also lose the earlier uncommitted ones, and its position is rolled back accordingly.
   * Transactions must not be nested.
   */
  transaction<Result>(work: () => Result): Result;
}

/** Converts only A-Z to lower case, like SQLite's `lower`, which implements `ListOptions.filter`. */
export function asciiLowerCase(text: string): string {
  return text.replace(/[A-Z]+/g, (letters) => letters.toLowerCase());
}

export { byCodeUnit } from '../../messaging/wire/model/entity-hash.js';
