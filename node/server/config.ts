/** The configuration of one controller. */

import type { ConnectionOptions } from '../../messaging/nats/connection.js';
import type { LogFormat } from '../../messaging/util/log-line.js';
import type { LogOutput } from '../../messaging/util/log-output.js';
import type { VersionRange } from '../../messaging/wire/protocol.js';
import type { Place } from '../../messaging/wire/schemas/hosts.js';
import type { CompactionLimits } from '../member/disk/compaction.js';
import type { MemberTiming } from '../member/timing.js';
import type { ModeChangeStep } from '../storage/index.js';
import type { LogLevel } from './log/index.js';

/** Where health and metrics are served over HTTP. `default`: on loopback, on the first free port of a small range. */
export type HttpWanted =
  | { readonly type: 'off' }
  | { readonly type: 'default' }
  | { readonly type: 'address'; readonly host: string; readonly port: number };

export interface HistoryLimits {
  /** Events are kept for this long. */
  readonly keepMs: number;
  readonly eventsMax: number;
}

export interface BackupSchedule {
  readonly directory: string;
  readonly everyMs: number;
  /** Number of backups to keep; at least 1. */
  readonly keep: number;
}

export interface ControllerConfig {
  readonly cluster: string;
  readonly nodeId: string;
  /** Display name. Default: the id. */
  readonly name: string;
  /** Where `quorate deploy` has set this controller up, if it has. */
  readonly place?: Place;
  readonly dataDirectory: string;
  readonly nats: Omit<ConnectionOptions, 'name' | 'waitForServer'>;
  /** NATS servers through which routers reach this controller, without credentials. */
  readonly advertise: readonly string[];
  /** The addresses that were given for `advertise`, but are unusable. Set when the controller has connected. */
  readonly notAdvertised?: readonly string[];
  /** Set at the start if anyone in the network can use the NATS server without a login. */
  readonly hasOpenServer?: boolean;
  /**
   * Path of the seed that signs the keys of routers in NATS's operator mode. Without it, this controller cannot enrol
   * routers.
   */
  readonly routerSigningKeyFile?: string;
  /** Allow a remote NATS server without authentication or TLS. The status reports that the connection is insecure. */
  readonly insecure?: boolean;
  /** Start a new cluster if the data directory is empty and no cluster with this name is detected. */
  readonly bootstrap: boolean;
  /**
   * Expected number of voters. The controller founds a cluster with other blank controllers, or joins an existing one.
   */
  readonly bootstrapExpect?: number;
  /**
   * Start a new cluster from this snapshot if the data directory is empty and no cluster with this name is detected.
   */
  readonly restoreFrom: string | null;
  /** Serve routers alone, without a cluster. An empty data directory is initialised for a standalone controller. */
  readonly standalone?: boolean;
  /** Default: off. */
  readonly http?: HttpWanted;
  readonly logLevel: LogLevel;
  /** Default: JSON. */
  readonly logFormat?: LogFormat;
  /** Default: standard error. */
  readonly logOutput?: LogOutput;
  /** Protocol versions of this controller; default: those of this build. Tests set fewer to imitate an older build. */
  readonly protocol?: VersionRange;
  /** Whether the upgrade of this host can still be rolled back. The answer changes without a restart. */
  readonly isUpgradePending?: () => boolean;
  /** Called after each step of a change between standalone and cluster, so that tests can kill the process there. */
  readonly onModeStep?: (step: ModeChangeStep) => void;
  /** Heartbeat interval of routers. Tests shorten it. */
  readonly routerHeartbeatMs?: number;
  /** If true, idle routers keep sending whole heartbeats instead of keepalives. */
  readonly fullHeartbeats?: boolean;
  /** Requests that one sender may send to this controller in a second. */
  readonly requestsPerSecondMax?: number;
  readonly timing?: MemberTiming;
  /** Leader priority: the healthy member with the highest value leads. Default: 0. */
  readonly priority?: number;
  readonly compaction?: CompactionLimits;
  /** How often the leader compares the models of the members. */
  readonly compareEveryMs?: number;
  /** Retention limits for past events. */
  readonly history?: HistoryLimits;
  /** Schedule of backups. If absent, no backups are scheduled. */
  readonly backup?: BackupSchedule;
}
