/** The interface between a controller and its service for routers. */

import type { HistoryMark } from '../../../messaging/history/mark.js';
import type { NatsConnection } from '../../../messaging/nats/connection.js';
import type { Position } from '../../../messaging/position.js';
import type { VersionRange } from '../../../messaging/protocol.js';
import type { AlertEvent, RouterEvent } from '../../../messaging/schemas/events.js';
import type { Entity } from '../../../messaging/schemas/model.js';
import type { EndpointList, RouterView } from '../../../messaging/schemas/router.js';
import type { NodeStatus } from '../../../messaging/schemas/status.js';
import type { Subjects } from '../../../messaging/subjects.js';
import type { RouterModelReader } from './model-reader.js';
import type { KnownRouter, KnownRouters } from './presence/known.js';
import type { ReportedModel, RouterStates, Standing } from './presence/router-record.js';
import type { RouterSummary } from './presence/router-views.js';
import type { RouterReports } from './reports.js';
import type { ReadGraph } from './sync/model-copy.js';
import type { SharedModelOptions } from './sync/shared-model.js';
import type { ContentsReport } from './verification/expected-contents.js';
import type { Objection } from './verification/objections.js';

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
  /** Returns the verdict on a router's contents. By default, the position that a router reports is trusted. */
  readonly contentsOf?: Standing['contentsOf'];
  readonly publishEvent: (event: RouterServiceEvent) => void;
  readonly heartbeatMs?: number;
  /** If true, routers are not offered keepalives. */
  readonly fullHeartbeats?: boolean;
  readonly heartbeatsMissedMax?: number;
  /** Protocol versions offered to routers. Default: all versions of this build. */
  readonly protocol?: VersionRange;
  readonly sharedModelLimits?: SharedModelOptions['limits'];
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

export interface RouterService {
  readonly readGraph: ReadGraph;
  /** Reports on which changes the routers' programs have applied. They are complete only on the leader. */
  readonly reports: RouterReports;
  /** Known routers with ids after `after`, ordered by id, at most `limit`. */
  routers(after?: string, limit?: number): readonly RouterView[];
  readonly roster: {
    lastHeard(routers: readonly string[]): readonly KnownRouter[];
    recall(known: readonly KnownRouter[]): void;
  };
  /** A cheap subset of `routers`, in no particular order. */
  summaries(): Iterable<RouterSummary>;
  /** Positions of the online routers. */
  positions(): Iterable<ReportedModel>;
  /**
   * Routers that keep a model which this cluster does not have. The result is accurate only on a member that has
   * applied all committed entries.
   */
  objections(): readonly Objection[];
  /** Tells a router to keep its model in a file and to reload. `lost` is its mark, if the cluster lacks that change. */
  reload(router: string, lost?: HistoryMark): void;
  /** Tells a router that an operator has dealt with a kept model. */
  settle(router: string, file: string): void;
  /** See {@link ReportedModel.generation}. */
  generationOf(router: string): number | undefined;
  /** Router counts for the status of this controller. */
  presence(): NodeStatus['routers'];
  counters(): RouterServiceCounters;
  states(): RouterStates;
  /** Number of requests that are waiting for the model, and its limit. */
  syncs(): { readonly depth: number; readonly max: number };
  /** Asks these routers to report their contents; {@link reportOf} then returns the reports. */
  askReports(routers: readonly string[]): void;
  /** The router's latest report of its contents. Null if it was never asked, or does not support the request. */
  reportOf(router: string): ContentsReport | null;
  /** The furthest position at which the part of a directed router is known to be the same as at `held`. */
  reach(router: string, held: Position): Position;
  /** Whether the router announced its shutdown in its last message. */
  hasLeft(router: string): boolean;
  /** Call this with applied changes, so that a router is notified immediately when it is disabled or enabled. */
  changed(changes: readonly { readonly entity: Entity }[]): void;
  /** Call this when leadership, membership or the list of controllers has changed. The service also checks regularly. */
  refresh(): void;
  stop(): void;
}

/** The counters that the components of the service share and increment. */
export type OwnCounters = {
  -readonly [Name in Exclude<keyof RouterServiceCounters, 'modelsBuilt' | 'partsBuilt'>]: number;
};
