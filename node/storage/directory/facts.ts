import type { ModelMeta } from '../../model/store.js';
import type { HardState, Index, Term } from '../../raft/types.js';
import type { StateValue } from '../log/state-rows.js';
import type { CompactionPoint, Identity, RemovedMark } from '../types.js';

export type SchemaAge = 'none' | 'current' | 'older' | 'newer';

export interface RaftFacts {
  readonly schema: SchemaAge;
  readonly schemaVersion: number;
  readonly identity: Identity | null;
  readonly hardState: HardState;
  readonly compactionPoint: CompactionPoint;
  readonly lastIndex: Index;
  /** Term of the entry at `lastIndex`. */
  readonly lastTerm: Term;
  readonly incarnation: number;
  readonly removed: RemovedMark | null;
  /** Whether the controller is standalone. */
  readonly standalone: boolean;
  /** A snapshot whose install was committed and not finished. */
  readonly pendingInstall: StateValue<'install'> | null;
  /** Set if the member has lost entries and has not received them again. It does not vote until it has. */
  readonly requiredLogEnd: StateValue<'debt'> | null;
  /** The directory is a copy that no controller has opened yet, so it may lack entries without having a required log end. */
  readonly isCopy?: boolean;
  /** The stored count of the write mark. See `write-mark.ts`. */
  readonly writeCount?: number | undefined;
  readonly notes?: StateValue<'notes'> | undefined;
  /**
   * Damaged entries that are not known to be committed. A start drops them, and the leader sends them again. Found only in a
   * thorough inspection.
   */
  readonly droppable: readonly Index[];
  /** One sentence for each fault. */
  readonly damage: readonly string[];
}

export interface ModelFacts {
  readonly schema: SchemaAge;
  readonly schemaVersion: number;
  /** Null if no model has been initialised in this directory. */
  readonly meta: ModelMeta | null;
  readonly damage: readonly string[];
}

export interface DirectoryFacts {
  readonly directory: string;
  readonly exists: boolean;
  /** Whether another process uses the directory; then nothing else was read. */
  readonly locked: boolean;
  readonly raft: RaftFacts;
  readonly model: ModelFacts;
}
