/** The options that a controller gives to its service for routers, and the events and counters of that service. */

import type { NatsConnection } from '../../../../messaging/nats/connection.js';
import type { VersionRange } from '../../../../messaging/wire/protocol.js';
import type { AlertEvent, RouterEvent } from '../../../../messaging/wire/schemas/events.js';
import type { EndpointList } from '../../../../messaging/wire/schemas/router.js';
import type { Subjects } from '../../../../messaging/wire/subjects.js';
import type { RouterModelReader } from './model-reader.js';
import type { KnownRouters } from './presence/known.js';
import type { Standing } from './presence/router-record.js';

type Unstamped<Event> = Omit<Event, 'v' | 'event_src_id' | 'timestamp' | 'event_id'> & { readonly event_id?: string };
/** An event without the fields that the publisher adds. It has an `event_id` if readers must detect duplicates. */
export type RouterServiceEvent = Unstamped<RouterEvent> | Unstamped<AlertEvent>;

export interface RouterServiceOptions {
  readonly connection: NatsConnection;
  readonly subjects: Subjects;
  readonly nodeId: string;
  readonly model: RouterModelReader;
  /**
   * Whether this controller may serve the model to routers. It may if it is standalone or a member of a committed
   * configuration, and has caught up with the leader's commit index at least once. A learner that is still catching up
   * would give a starting router an incomplete model.
   */
  readonly serves: () => boolean;
  /** Resolves when the model contains everything that was committed before the call. By default, it always does. */
  readonly readBarrier?: () => Promise<void>;
  readonly isLeader: () => boolean;
  /** The leader that this controller knows, or null if it knows none. By default, routers are not told. */
  readonly leader?: () => string | null;
  /**
   * Whether this leader has applied all entries committed before its term. Until then, its list of controllers may be
   * outdated.
   */
  readonly isCurrent: () => boolean;
  /**
   * The list of controllers in the committed configuration, or null if this controller is not in it. See
   * `makeEndpointList`.
   */
  readonly endpoints: () => EndpointList | null;
  /** Whether nothing has been received from a controller recently. By default, no controller is silent. */
  readonly isSilent?: (id: string) => boolean;
  /** Whether a route between NATS servers is known to be lost. By default, none is. */
  readonly isRouteLost?: () => boolean;
  /** The other NATS servers that do not answer, and the silent members on such servers. By default, there are none. */
  readonly lostElsewhere?: (isAnyRouterOverdue: boolean) => readonly string[];
  /** Returns the verdict on a router's contents. By default, the position that a router reports is trusted. */
  readonly contentsOf?: Standing['contentsOf'];
  readonly publishEvent: (event: RouterServiceEvent) => void;
  readonly heartbeatMs?: number;
  /** If true, routers are not offered keepalives. */
  readonly fullHeartbeats?: boolean;
  readonly heartbeatsMissedMax?: number;
  /** Protocol versions offered to routers. Default: all versions of this build. */
  readonly protocol?: VersionRange;
  /** Persists the known routers across restarts. If absent, they are not persisted. */
  readonly known?: KnownRouters;
  /** Logs an error that occurred while serving a router. */
  readonly log: (
    code: 'router-unanswered' | 'router-message-failed',
    message: string,
    fields?: Readonly<Record<string, unknown>>,
  ) => void;
  /** Called when the router id in a message differs from the id in its subject. */
  readonly onMismatch?: (claimed: string, bound: string) => void;
  /** A monotonic clock, in milliseconds. */
  readonly now?: () => number;
  /** Runs `work` every `intervalMs`; returns a function that stops it. */
  readonly every?: (intervalMs: number, work: () => void) => () => void;
}

export interface RouterServiceCounters {
  readonly hellos: number;
  readonly hellosRefused: number;
  readonly heartbeats: number;
  readonly changesAnswers: number;
  readonly pages: number;
  readonly modelsBuilt: number;
  readonly partsBuilt: number;
  readonly overloaded: number;
  readonly nudges: number;
  readonly alerts: number;
  readonly undecodable: number;
  /** Messages in which the router id differs from the id in the subject. */
  readonly mismatched: number;
  /** Heartbeats, syncs and alerts from routers that are disabled in the model. */
  readonly refused: number;
}

/** The counters that the components of the service share and increment. */
export type OwnCounters = {
  -readonly [Name in Exclude<keyof RouterServiceCounters, 'modelsBuilt' | 'partsBuilt'>]: number;
};
