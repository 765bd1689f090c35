/** The state of this controller (blank, member, removed, …), and the cluster and the log that it belongs to. */
import { randomUUID } from 'node:crypto';
import type { Timeline } from '../../../messaging/wire/position.js';
import type { NodeState } from '../../../messaging/wire/schemas/status.js';

import type { Storage } from '../../storage/index.js';

/** States that are also the error codes with which requests are refused. */
const absences = ['stopping', 'removed', 'damaged'] as const;
/** States in which the controller has a model to report. */
const servingStates: ReadonlySet<NodeState> = new Set(['member', 'standalone', 'stopping']);

export class ControllerState {
  now: NodeState;
  /**
   * Id of the cluster that this blank controller was invited to join. It is not persisted, because the controller has
   * promised nothing yet.
   */
  preparedFor: string | null = null;
  /** The generation of this controller's id, as given in the invitation. */
  preparedGeneration: number | undefined;

  /** Whether this controller leads a cluster, or serves alone. */
  isLeading = false;

  /**
   * True in the state `damaged` if the files of the data directory are gone but the model in this process is intact.
   */
  hasLostFiles = false;

  readonly #storage: Storage;
  readonly #startId = randomUUID();

  constructor({ storage, removed }: { storage: Storage; removed: boolean }) {
    this.now = removed ? 'removed' : 'starting';

    this.#storage = storage;
  }

  /** Whether a recovery elsewhere left this controller's log behind. */
  get isLeftBehind(): boolean {
    return this.#storage.raft.removedMark()?.leftBehindBy !== undefined;
  }

  get hasModel(): boolean {
    return servingStates.has(this.now);
  }

  /** The error code with which this controller refuses requests that need a model while it has none. */
  get absence(): (typeof absences)[number] | 'data-dir-lost' | 'not-a-member' {
    if (this.hasLostFiles) return 'data-dir-lost';
    return absences.find((each) => each === this.now) ?? 'not-a-member';
  }

  clusterId(): string | null {
    return this.#storage.raft.identity()?.clusterId ?? this.preparedFor;
  }

  /** The generation of this controller's id. It is undefined unless the id was joined again after a removal. */
  generation(): number | undefined {
    return this.#storage.raft.identity()?.generation ?? this.preparedGeneration;
  }

  /** An id for leading in this term. No other process has it, not even one that starts from a copy of this directory. */
  leadershipId(term: number): string {
    return `${this.#startId}/${term}`;
  }

  /** The present timeline of the model. */
  timeline(): Timeline | null {
    return this.#storage.model.meta()?.position.timeline ?? null;
  }

  /** The newest log timeline that this controller knows of. See `logTimeline` in the status. */
  logTimeline(): Timeline | null {
    return this.#storage.raft.removedMark()?.leftBehindBy ?? this.#storage.model.meta()?.logTimeline ?? null;
  }
}
