/**
 * Facts about a controller at the moment of a scrape or probe. Metrics and health are derived only from these facts.
 */
import type { Health } from '../../../messaging/rules/health/judge/judge.js';
import type { ApplyState } from '../../../messaging/rules/rollout/reports.js';
import type { NodeStatus } from '../../../messaging/wire/schemas/status.js';
import type { Histogram } from '../../member/histogram.js';
import type { ReplicaQueues } from '../../member/replica.js';
import type { RaftStatus } from '../../raft/index.js';
import type { RouterServiceCounters, RouterStates } from '../fleet/routers/index.js';

/** Length and limit of a queue. */
export interface Queue {
  readonly depth: number;
  readonly max: number;
}

/** Facts that a controller knows about itself and does not publish in its status. */
export interface ControllerFacts {
  readonly status: NodeStatus;
  /** Null if the controller does not run Raft, because it is blank, standalone or removed. */
  readonly raft: RaftStatus | null;
  readonly commit: Histogram | null;
  readonly sync: Histogram | null;
  readonly queues: ReplicaQueues | null;
  readonly api: {
    readonly queue: Queue;
    /** Number of refused requests by error code. */
    readonly refused: Readonly<Record<string, number>>;
  };
  readonly transport: {
    /** Messages of Raft that were dropped, by reason. */
    readonly dropped: Readonly<Record<string, number>>;
    /** Bytes on each lane that the server has not received yet. */
    readonly backlogBytes: Readonly<Record<string, number>>;
  };
  /** Health of the cluster, evaluated from all statuses that this controller has received. */
  readonly health: Health;
  readonly routesLost: number;
  readonly statusesUndecodable: number;
  readonly routers:
    | {
        readonly counters: RouterServiceCounters;
        readonly states: RouterStates;
        readonly syncs: Queue;
        /** Leader only. */
        readonly reports?: Readonly<Record<ApplyState, number>>;
        /** Leader only. */
        readonly health?: Readonly<Record<'healthy' | 'unhealthy', number>>;
        /** Leader only: seconds by router. */
        readonly longest?: (state: 'away' | 'unhealthy') => Readonly<Record<string, number>>;
        /** Leader only. */
        readonly unhealthyPrograms?: () => readonly Readonly<Record<'router' | 'types', string>>[];
        readonly rejections?: number;
      }
    | undefined;
  /**
   * Whether this controller serves routers. It does if it has applied all committed entries at least once, or if no
   * other member is known to have more entries.
   */
  readonly servesRouters: boolean;
  readonly snapshots: { readonly written: number; readonly sentBytes: number };
}

/** State of the connections to NATS; a controller has three. */
export interface Connectedness {
  readonly connections: Readonly<Record<string, boolean>>;
  readonly reconnects: number;
  readonly servers: readonly string[];
}

export interface RuntimeFacts {
  /** Delay of a timer that was due every 250 ms, in seconds. */
  readonly loopDelay: Histogram;
  readonly loopBusySeconds: number;
  readonly cpuSeconds: number;
  readonly residentBytes: number;
  readonly heapUsedBytes: number;
  /** Null if the system does not report it. */
  readonly openFiles: number | null;
  readonly startedAtSeconds: number;
}

export interface Facts {
  readonly version: string;
  readonly protocol: { readonly min: number; readonly max: number };
  readonly nats: Connectedness;
  readonly runtime: RuntimeFacts;
  /** Free space for the data directory; null if it cannot be read. */
  readonly freeBytes: number | null;
  /** Null until the controller has found a NATS server. */
  readonly controller: ControllerFacts | null;
}
