import type { ModelComparison } from '../../../messaging/model-comparison.js';
import type { NatsConnection } from '../../../messaging/nats/connection.js';
import type { VersionRange } from '../../../messaging/protocol.js';
import type { Subjects } from '../../../messaging/subjects.js';
import type { Clock } from '../../member/clock.js';
import type { Replica } from '../../member/replica.js';
import type { SnapshotServer } from '../../member/snapshot-transfer.js';
import type { Transport } from '../../member/transport/index.js';
import type { ControllerStorage, ModeChange } from '../../storage/index.js';
import type { Log } from '../log/index.js';
import type { Alarms } from '../publish/alarms.js';
import type { EventPublisher } from '../publish/events.js';
import type { RouterService } from '../routers/index.js';
import type { StatusBoard } from '../watch/status-board.js';
import type { RestoreFiles } from './restore-files.js';

export interface WorkflowSources {
  readonly nodeId: string;
  readonly cluster: string;
  readonly replica: Replica;
  readonly storage: ControllerStorage;
  readonly board: StatusBoard;
  readonly transport: Transport;
  readonly snapshotServer: SnapshotServer;
  readonly connection: NatsConnection;
  readonly subjects: Subjects;
  readonly clock: Clock;
  readonly log: Log;
  readonly tickMs: number;
  readonly protocol: VersionRange;
  readonly events: EventPublisher;
  readonly alarms: Alarms;
  readonly restoreFiles: RestoreFiles;
  readonly mode: ModeSources;
  readonly backupDirectory: string;
  /** Compacts this member's log up to the position of its model. */
  readonly compactLog: () => Promise<number>;
  readonly compare: (nodes: readonly string[]) => Promise<ModelComparison>;
  /** Called when an operation begins, progresses or ends, so that the status shows it. */
  readonly onChange: () => void;
  routers(): RouterService | undefined;
}

/** Functions of the server, because only the controller itself can change its mode. */
export interface ModeSources {
  /** Resolves when the controller serves in the new mode; see `Actions.changeMode`. */
  readonly change: (change: ModeChange) => Promise<void>;
  /** Subjects that a member uses and that NATS denies here, found by trying them. */
  readonly deniedSubjects: () => Promise<readonly string[]>;
  /** How long the service for routers has listened, in milliseconds. */
  readonly routersHeardForMs: () => number;
  readonly routerHeartbeatMs: number;
}
