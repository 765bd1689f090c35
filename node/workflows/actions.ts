/**
 * All effects of workflows on the outside world. The controller implements these actions on a running leader; tests implement
 * them in virtual time. Every action must be repeatable, because the engine repeats a step when a new leader takes over.
 *
 * An action that fails rejects with a `QuorateError`. Proposals (`proposeConfChange`, `putOperation`) reject with `timeout` or
 * `leadership-lost` if the outcome is unknown; the engine then looks whether the change happened.
 */
import type {
  IndexType,
  KeyReport,
  Member,
  ModelComparison,
  NodeStatus,
  Operation,
  Position,
  ProgressView,
  VersionRange,
} from '../../messaging/index.js';
import type { OperationRecord, RaisedGate } from '../model/index.js';
import type { ConfChange, Configuration } from '../raft/index.js';
import type { FactGatherer, RestoreAnswer } from './facts.js';

/** A file identified by its contents, wherever it is stored. */
export interface RestoreFile {
  readonly sha256: string;
  readonly sizeBytes: number;
}

export interface RoutersArrived {
  readonly connected: number;
  /** Routers on the present timeline. */
  readonly arrived: number;
  /** Routers whose hash matches the model at the position that they reported. */
  readonly verified: number;
  readonly waitingFor: readonly string[];
  readonly different: readonly string[];
  /** Whether this process has listened long enough to have heard every connected router. */
  readonly heardAll: boolean;
}

export interface Actions extends FactGatherer {
  /** Milliseconds since 1970. */
  now(): number;
  /** Resolves after the time, or as soon as `signal` aborts; never rejects. */
  sleep(durationMs: number, signal: AbortSignal): Promise<void>;

  /** This member's own view of leadership. */
  leadership(): { readonly leading: boolean; readonly leader: string | null; readonly term: number };
  /** The configuration committed and applied here. */
  configuration(): Configuration;
  /** Feature gates that are raised, as applied here. */
  raisedGates(): readonly RaisedGate[];
  /** Last index, commit index and applied index of this member's log. */
  log(): { readonly lastIndex: number; readonly commit: number; readonly applied: number };
  /** The leader's view of a member's replication; undefined if it is not a member, or nothing is known. */
  progress(node: string): ProgressView | undefined;
  /** Progress of a snapshot to this member; null if none is being transferred. */
  snapshotProgress(node: string): { readonly sentBytes: number; readonly totalBytes: number } | null;
  /** The last status heard, and its age. */
  status(node: string): { readonly status: NodeStatus; readonly ageMs: number } | undefined;
  /** The last report that this controller has received from the command that revokes a key, and its age. */
  keyReport(operationId: string): { readonly report: KeyReport; readonly ageMs: number } | undefined;

  /**
   * Tells a blank controller which cluster it is to join, so that it accepts that cluster's Raft messages. Resolves to its
   * description of itself. Rejects if it refuses or does not answer.
   */
  prepareCandidate(node: string): Promise<Member>;
  /** Takes the invitation back, if the controller can still be reached. Never rejects. */
  releaseCandidate(node: string): Promise<void>;
  /** Resolves when the change has been applied here; `members` describes the added members. */
  proposeConfChange(change: ConfChange, members: readonly Member[]): Promise<void>;
  /** Resolves when the transfer has begun; {@link leadership} shows whether it succeeds. */
  transferLeadership(to: string): Promise<void>;
  /**
   * Asks a member, possibly this one, for its progress with the file for a restore, and optionally tells it to fetch the file.
   * Null if it does not answer.
   */
  askRestore(node: string, file: RestoreFile, fetchFrom: string | null): Promise<RestoreAnswer | null>;
  /** Tells a member that the file is no longer needed. Never rejects. */
  discardRestore(node: string, file: RestoreFile): Promise<void>;
  /** The model's own position. */
  position(): Position;
  /** Writes a snapshot of the model here, unless one with this name and history exists. Resolves to its path. */
  backUp(name: string): Promise<string>;
  /** Resolves when the entry has been applied here; rejects if it was refused. */
  proposeRestore(given: {
    readonly operation: string;
    readonly file: RestoreFile;
    readonly timelineId: string;
  }): Promise<void>;
  /** Compacts this member's log up to the applied index. Resolves to the first index that is left. */
  compactLog(): Promise<number>;
  /** Compares the models of these members by their hashes at one index. */
  compareModels(nodes: readonly string[]): Promise<ModelComparison>;
  /** Whether all changes of the model are published and have left this process. */
  allPublished(): Promise<boolean>;
  /**
   * Changes the mode of this controller: its model continues on a new timeline, either as the first member of a cluster or
   * standalone. Resolves when the controller serves in the new mode; rejects without a change if that is impossible.
   */
  changeMode(to: IndexType): Promise<void>;
  /**
   * Allows the routers of these clusters to follow this one, and begins a timeline with an epoch above `epoch`, unless that has
   * already happened.
   */
  adoptRouters(given: {
    readonly clusterIds: readonly string[];
    readonly epoch: number;
    readonly timelineId: string;
  }): Promise<void>;
  /** Checks whether the connected routers hold the present model. */
  routersArrived(except: readonly string[]): Promise<RoutersArrived>;
  /**
   * Whether a removed controller reports that it knows of its removal. `away`: it does not answer; `damaged`: it is out of
   * service; `blank`: it has lost its directory.
   */
  knowsRemoved(node: string): Promise<'knows' | 'not-yet' | 'away' | 'damaged' | 'blank'>;

  /** The record as it is applied here. */
  operationRecord(id: string): OperationRecord | undefined;
  operationRecords(): readonly OperationRecord[];
  /**
   * Replicates and publishes the record if its revision is still `revision` (0: there is no record yet). Resolves to the new
   * revision. Rejects with `version-mismatch` or `operation-running` if the model refuses it.
   */
  putOperation(record: OperationRecord): Promise<number>;
  /** Protocol versions of this member. */
  protocol(): VersionRange;
  /**
   * Raises an alarm for an operation of a newer version that has to wait, because no voter that knows its workflow can become
   * the leader. Null clears the alarm.
   */
  tellUnknown(operation: Operation | null): void;
  /** Reports an error that is not a failure of the operation itself. */
  reportError(error: unknown, operationId: string | null): void;
}
