/**
 * The storage that the state machine needs. The consumer defines it here; `node/storage` implements it on SQLite and
 * the tests keep one in memory, and both pass the same contract tests.
 *
 * Everything is synchronous. All entries of one batch are applied in one `transaction`: after a crash either all their
 * changes are there, with the position after them, or none. Neither side changes a value after it was passed, so an
 * implementation in memory need not copy.
 *
 * Ids, kinds and keys are ASCII, so that ordering by code unit (JavaScript) and by byte (SQLite `BINARY`) is the same order.
 */
import type { Entity, EntityPatch, IndexType, Member, Operation, Position, Timeline } from '../../messaging/index.js';
import type { EntityReference } from '../../messaging/kinds/kind.js';
import type { EntityDifference } from '../../messaging/schemas/router.js';
import type { Configuration } from '../raft/index.js';

/** The position of the model, and data that belongs to no entity. Written once for each batch. */
export interface ModelMeta {
  /** Made when the cluster was first initialised; never changes. */
  readonly clusterId: string;
  /**
   * The timeline that began the log from which this model is applied: at bootstrap, at recovery, or when a cluster was begun
   * from a file. A restore into a running cluster begins a new timeline in the same log, and leaves this one as it is.
   * Members with different log timelines cannot share entries.
   */
  readonly logTimeline: Timeline;
  /** The last entry that is applied. */
  readonly position: Position;
  /** Term of that entry. With the index type `legacy`: the last term of an earlier cluster, or 0. */
  readonly term: number;
  readonly configuration: Configuration;
  /** Index of the last entry that changed the members or their records: the version of the routers' list of controllers. */
  readonly membersIndex: number;
  /** Index of the last change of an entity in this timeline; 0 where there is none yet. */
  readonly lastChangeIndex: number;
  /** The journal holds every change and every outcome of this timeline with an index greater than this one. */
  readonly journalStart: number;
  /** The part of the journal that this timeline inherited: see `journal.ts`. */
  readonly earlier?: EarlierJournal;
  /** Present if this timeline began because the cluster had lost part of its history. */
  readonly lostHistory?: LostHistoryRecord;
  /** The highest legacy index before this timeline, so that later ones continue above it; absent if there was none. */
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
  /** The earlier rows exist as long as the meta has this `journalStart`. */
  readonly journalStart: number;
  /** The newest first. */
  readonly spans: readonly JournalSpan[];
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
  /** Operator and time of the request, in milliseconds since 1970 by the clock of the leader that took it. */
  readonly by: string;
  readonly at: number;
  /**
   * For an update: the inverse patch, which holds the earlier values of the fields that the update named. Absent from
   * updates made before the feature `model-undo`.
   */
  readonly replaced?: EntityPatch;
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

/** `revision` counts the writes of the record, from 1: the runner of an operation writes by compare-and-set. */
export interface OperationRecord {
  readonly revision: number;
  readonly operation: Operation;
}

/** A feature gate that is raised: see `gates.ts`. */
export interface GateRecord {
  /** The protocol version that brought the feature. */
  readonly version: number;
  /** The entry that raised it, and when, by the clock of the leader of that time. */
  readonly index: number;
  readonly at: number;
}

/** See `transition.ts`. */
export interface TransitionRecord {
  /** The last change of the earlier timeline. */
  readonly from: Position;
  /** The beginning of the later one. */
  readonly to: Position;
  readonly changes: readonly EntityDifference[];
}

/** Types of the records that are kept beside the entities, by bucket. */
export interface RecordTypes {
  /** Keyed by the controller's id. */
  readonly member: Member;
  /** Keyed by the operation's id. */
  readonly operation: OperationRecord;
  /** Keyed by the gate's name. */
  readonly gate: GateRecord;
  /** Keyed by the id of an earlier cluster whose routers an operator has told to follow this one. */
  readonly predecessor: Record<string, never>;
  readonly transition: TransitionRecord;
}
export type RecordBucket = keyof RecordTypes;
/** The buckets that the hash of a model covers. Members of different versions must hash alike, so the list never grows. */
export const recordBuckets = ['member', 'operation', 'gate'] as const satisfies readonly RecordBucket[];

export interface ListOptions {
  /** Ids greater than this one; absent: from the first. */
  readonly after?: string;
  /** Ids up to and including this one; absent: to the last. */
  readonly through?: string;
  readonly limit: number;
  /** Stops reading once the entities read have this many bytes. */
  readonly bytesMax?: number;
  /** Only entities whose id or name holds this text; letters A-Z and a-z count as equal. */
  readonly filter?: string;
}

export interface ChangeSearch {
  /** Only changes with an index below this one, and greater than `after`. */
  readonly before: number;
  readonly after: number;
  readonly limit: number;
  /** Only changes whose entity holds this text in its JSON. */
  readonly entityText?: string;
  /** Only changes whose request id begins with this text. */
  readonly requestText?: string;
}

/** The part that commands about entities need. */
export interface EntityStore {
  get(kind: string, id: string): Entity | undefined;
  /** Id of the entity with this name; names are unique in their kind. */
  idOfName(kind: string, name: string): string | undefined;
  /** Entities that refer to this one, ordered by kind and id; at most `limit`. */
  referrers(kind: string, id: string, limit: number): readonly EntityReference[];
  /** Returns false, and changes nothing, if the id or the name is taken. */
  insert(entity: Entity, references: readonly EntityReference[]): boolean;
  /** Replaces the entity with this kind and id, and its references. */
  replace(entity: Entity, references: readonly EntityReference[]): void;
  /** Deletes the entity and its references. */
  delete(kind: string, id: string): void;
}

export interface ModelStore extends EntityStore {
  /** Undefined on a blank controller. */
  meta(): ModelMeta | undefined;
  putMeta(meta: ModelMeta): void;

  /** In the order of their ids. */
  list(kind: string, options: ListOptions): readonly Entity[];
  /**
   * The id of the entity that is `count` places after `after`, which bounds the work of searching the ids between. Undefined
   * if there are fewer.
   */
  idFurther(kind: string, after: string, count: number): string | undefined;
  /** Only kinds of which there is at least one. */
  countsByKind(): Readonly<Record<string, number>>;

  appendJournal(row: JournalRow): void;
  outcomeOf(requestId: string): JournalRow | undefined;
  /** Changes (not refusals) with an index greater than this one, oldest first; `bytesMax` as in {@link ListOptions}. */
  changesAfter(index: number, limit: number, bytesMax?: number): readonly ChangeRow[];
  /** Newest first. */
  changesBefore(search: ChangeSearch): readonly ChangeRow[];
  /** All rows with an index greater than this one, oldest first. */
  journalAfter(index: number, limit: number): readonly JournalRow[];
  /** Deletes the rows with an index up to and including this one. */
  pruneJournal(throughIndex: number): void;

  record<Bucket extends RecordBucket>(bucket: Bucket, key: string): RecordTypes[Bucket] | undefined;
  putRecord<Bucket extends RecordBucket>(bucket: Bucket, key: string, value: RecordTypes[Bucket]): void;
  deleteRecord(bucket: RecordBucket, key: string): void;
  /** In the order of their keys. The number of records in a bucket is bounded by those who write them. */
  records<Bucket extends RecordBucket>(
    bucket: Bucket,
  ): readonly { readonly key: string; readonly value: RecordTypes[Bucket] }[];

  /**
   * Keeps everything that `work` writes, or nothing if it throws. A store that gathers transactions may then lose the earlier
   * ones since its last commit too, and its position falls back with them. Not nested.
   */
  transaction<Result>(work: () => Result): Result;
}

/** Lower case for A-Z only, like SQLite's `lower`, which `filter` uses. */
export function asciiLowerCase(text: string): string {
  return text.replace(/[A-Z]+/g, (letters) => letters.toLowerCase());
}

/** The order of ids, kinds and keys. */
export function byCodeUnit(a: string, b: string): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}
