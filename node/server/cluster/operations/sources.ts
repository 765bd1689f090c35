import type { ModelComparison } from '../../../../messaging/rules/model/comparison.js';
import type { Replica } from '../../../member/replica.js';
import type { SnapshotServer } from '../../../member/snapshot-transfer.js';
import type { ModeChange } from '../../../storage/index.js';
import type { Facts } from '../../../workflows/facts.js';
import type { Context } from '../../context/index.js';
import type { RouterService } from '../../fleet/routers/index.js';
import type { StatusBoard } from '../watch/status-board.js';
import type { RestoreFiles } from './restore-files.js';

/** The parts of a controller that operations use. */
export interface OperationDeps {
  readonly replica: Replica;
  readonly board: StatusBoard;
  readonly baselineRefusal: () => Facts['baselineRefusal'];
  readonly snapshotServer: SnapshotServer;
  readonly restoreFiles: RestoreFiles;
  readonly mode: ModeActions;
  /** Compacts this member's log up to the position of its model. */
  readonly compactLog: () => Promise<number>;
  readonly compare: (nodes: readonly string[]) => Promise<ModelComparison>;
  routers(): RouterService | undefined;
}

/** Everything that the actions of a workflow can use. */
export type WorkflowSources = Context & OperationDeps;

/** Functions that the server provides for a migration, because only the controller itself can change its mode. */
export interface ModeActions {
  /** Resolves when the controller serves in the new mode; see `Actions.changeMode`. */
  readonly change: (change: ModeChange) => Promise<void>;
  /** Tries the subjects that a member needs, and returns those that NATS denies to this controller. */
  readonly deniedSubjects: () => Promise<readonly string[]>;
  /** How long the router service has been listening, in milliseconds. */
  readonly routersHeardForMs: () => number;
}
