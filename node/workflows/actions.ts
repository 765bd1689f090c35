/**
 * All effects of workflows on the outside world. The controller implements these actions on a running leader; tests
 * implement them in virtual time. Every action must be idempotent, because the engine repeats a step when a new leader
 * takes over.
 *
 * An action that fails rejects with a `QuorateError`. Proposals (`proposeConfChange`, `putOperation`) reject with
 * `timeout` or `leadership-lost` if the outcome is unknown; the engine then checks whether the change took effect.
 */

import type { ModelComparison } from '../../messaging/rules/model/comparison.js';
import type { IndexType, Position } from '../../messaging/wire/position.js';
import type { VersionRange } from '../../messaging/wire/protocol.js';
import type { KeyReport, Operation } from '../../messaging/wire/schemas/operations.js';
import type { Member, NodeStatus, ProgressView } from '../../messaging/wire/schemas/status.js';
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
  /** Number of routers that are on the current timeline. */
  readonly arrived: number;
  /** Number of routers whose hash matches the model at the position that they reported. */
  readonly verified: number;
  readonly waitingFor: readonly string[];
  /** Bytes that have reached each of those routers, for the ones that have reported a load. */
  readonly loadedBytes?: Readonly<Record<string, number>>;
  /** Routers whose contents differ from the model. They reload the whole model when they are asked to. */
  readonly different: readonly string[];
  /** Whether this process has been listening long enough to have received a heartbeat from every connected router. */
  readonly heardAll: boolean;
}

export type BackupAnswer =
  { readonly state: 'behind'; readonly index: number } | { readonly state: 'writing' | 'written' };

export interface Actions extends FactGatherer {
  /** Milliseconds since 1970. */
  now(): number;
  /** Resolves after `durationMs`, or as soon as `signal` aborts. Never rejects. */
  sleep(durationMs: number, signal: AbortSignal): Promise<void>;

  /** This member's own view of leadership. */
  leadership(): { readonly leading: boolean; readonly leader: string | null; readonly term: number };
  /** The latest configuration that is committed, and applied on this member. */
  configuration(): Configuration;
  /** The raised feature gates, according to the entries that this member has applied. */
  raisedGates(): readonly RaisedGate[];
  /** Last index, commit index and applied index of this member's log. */
  log(): { readonly lastIndex: number; readonly commit: number; readonly applied: number };
  /** The leader's view of a member's replication. Undefined if `node` is not a member, or its progress is unknown. */
  progress(node: string): ProgressView | undefined;
  /** Progress of a snapshot to this member; null if none is being transferred. */
  snapshotProgress(node: string): { readonly sentBytes: number; readonly totalBytes: number } | null;
  /** The last status received from `node`, and its age. */
  status(node: string): { readonly status: NodeStatus; readonly ageMs: number } | undefined;
  /** The last report that this controller has received from the command that revokes a key, and its age. */
  keyReport(operationId: string): { readonly report: KeyReport; readonly ageMs: number } | undefined;

  /**
   * Invites a blank controller to this cluster, so that it accepts the cluster's Raft messages. Resolves to the
   * controller's description of itself. Rejects if the controller refuses or does not answer.
   */
  prepareCandidate(node: string): Promise<Member>;
  /** Withdraws the invitation of {@link prepareCandidate}, if the controller is still reachable. Never rejects. */
  releaseCandidate(node: string): Promise<void>;
  /**
   * Proposes a membership change, and resolves when this member has applied it. `members` describes the added members.
   */
  proposeConfChange(change: ConfChange, members: readonly Member[]): Promise<void>;
  /** Starts a leadership transfer, and resolves when it has begun. {@link leadership} shows whether it succeeds. */
  transferLeadership(to: string): Promise<void>;
  /**
   * Asks a member, possibly this one, for its progress with the file for a restore. If `fetchFrom` is set, also
   * instructs the member to fetch the file from that controller. Resolves to null if the member does not answer.
   */
  askRestore(node: string, file: RestoreFile, fetchFrom: string | null): Promise<RestoreAnswer | null>;
  /** Notifies a member that the file for a restore is no longer needed. Never rejects. */
  discardRestore(node: string, file: RestoreFile): Promise<void>;
  /** The current position of this controller's model. */
  position(): Position;
  /**
   * Writes a snapshot of the model into this controller's backup directory, unless a file with this name exists, and
   * verifies the file. Resolves to its location for display: `PATH on NODE`.
   */
  backUp(name: string): Promise<string>;
  /**
   * Asks another member to do the same, once its model has reached `position`. Resolves to null if the member does not
   * answer in time. Rejects if it cannot write the file, and with `unknown-verb` if it is too old.
   */
  askBackup(node: string, name: string, position: Position): Promise<BackupAnswer | null>;
  /** Proposes the restore entry, and resolves when this member has applied it. Rejects if the entry was refused. */
  proposeRestore(given: {
    readonly operation: string;
    readonly file: RestoreFile;
    readonly timelineId: string;
  }): Promise<void>;
  /** Compacts this member's log up to the applied index. Resolves to the first index that is left. */
  compactLog(): Promise<number>;
  /** Compares the models of these members by their hashes at one index. */
  compareModels(nodes: readonly string[]): Promise<ModelComparison>;
  /** Whether the events for all changes of the model have been published and have left this process. */
  allPublished(): Promise<boolean>;
  /**
   * Changes the mode of this controller: its model continues on a new timeline, either as the first member of a cluster or
   * standalone. Resolves when the controller serves in the new mode; rejects without a change if that is impossible.
   */
  changeMode(to: IndexType): Promise<void>;
  /**
   * Allows the routers of the clusters in `clusterIds` to follow this cluster, and begins a timeline with an epoch
   * above `epoch`, unless that has already happened.
   */
  adoptRouters(given: {
    readonly clusterIds: readonly string[];
    readonly epoch: number;
    readonly timelineId: string;
  }): Promise<void>;
  /** Checks whether the connected routers hold the present model. */
  routersArrived(except: readonly string[]): Promise<RoutersArrived>;
  /**
   * Asks a removed controller whether it knows of its removal. The result is `away` if it does not answer, `damaged` if
   * it is out of service, and `blank` if it has lost its data directory.
   */
  knowsRemoved(node: string): Promise<'knows' | 'not-yet' | 'away' | 'damaged' | 'blank'>;

  /** The record of an operation, according to the entries that this member has applied. */
  operationRecord(id: string): OperationRecord | undefined;
  operationRecords(): readonly OperationRecord[];
  /**
   * Replicates and publishes the record if the stored revision still equals `record.revision` (0 if there is no record
   * yet). Resolves to the new revision. Rejects with `version-mismatch` or `operation-running` if the model refuses the
   * write.
   */
  putOperation(record: OperationRecord): Promise<number>;
  /** Protocol versions of this member. */
  protocol(): VersionRange;
  /**
   * Raises an alarm that an operation begun by a newer version is blocked, because no voter that knows its workflow can
   * become the leader. Passing null clears the alarm.
   */
  tellUnknown(operation: Operation | null): void;
  /** Reports an error that is not a failure of the operation itself. */
  reportError(error: unknown, operationId: string | null): void;
}
