/** The configuration of one controller. */

import type { ConnectionOptions } from '../../messaging/nats/connection.js';
import type { VersionRange } from '../../messaging/protocol.js';
import type { LogFormat } from '../../messaging/text/log-line.js';
import type { LogOutput } from '../../messaging/text/log-output.js';
import type { CompactionPolicy } from '../member/disk/compaction.js';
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
  /** Name for people; default: the id. */
  readonly name: string;
  readonly dataDirectory: string;
  readonly nats: Omit<ConnectionOptions, 'name' | 'waitForServer'>;
  /** NATS servers through which routers reach this controller, without credentials. */
  readonly advertise: readonly string[];
  /** In NATS's operator mode: the file with the seed that signs the keys of routers. Without it, nobody can enrol here. */
  readonly routerSigningKeyFile?: string;
  /** Use NATS beyond this machine without authentication or TLS; the status then reports it. */
  readonly insecure?: boolean;
  /** Begin a new cluster if the data directory is empty and no cluster of this name is heard. */
  readonly bootstrap: boolean;
  /** Number of voters: begin a cluster together with other blank controllers, or join an existing one. */
  readonly bootstrapExpect?: number;
  /** Begin a new cluster from this snapshot, if the data directory is empty and no cluster of this name is heard. */
  readonly restoreFrom: string | null;
  /** Serve routers alone, without a cluster. An empty data directory becomes that of a standalone controller. */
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
  /** Called after each step of a change between standalone and cluster, so that tests can kill the process there. */
  readonly onModeStep?: (step: ModeChangeStep) => void;
  /** Interval of routers' heartbeats, for tests that cannot wait. */
  readonly routerHeartbeatMs?: number;
  /** Requests that one sender may send to this controller in a second. */
  readonly requestsPerSecondMax?: number;
  readonly timing?: MemberTiming;
  /** The healthy member with the highest priority leads. Default: 0. */
  readonly priority?: number;
  readonly compaction?: CompactionPolicy;
  /** How often the leader compares the models of the members. */
  readonly compareEveryMs?: number;
  /** Bounds of the history of events. */
  readonly history?: HistoryLimits;
  /** Scheduled backups; absent: none. */
  readonly backup?: BackupSchedule;
}
