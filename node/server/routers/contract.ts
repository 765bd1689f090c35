/** The interface between a controller and its service for routers. */
import type { NatsConnection } from '../../../messaging/nats/connection.js';
import type { VersionRange } from '../../../messaging/protocol.js';
import type { AlertEvent, RouterEvent } from '../../../messaging/schemas/events.js';
import type { Entity } from '../../../messaging/schemas/model.js';
import type { EndpointList, RouterView } from '../../../messaging/schemas/router.js';
import type { Subjects } from '../../../messaging/subjects.js';
import type { ContentsReport } from './expected-contents.js';
import type { KnownRouters } from './known.js';
import type { RouterModelReader } from './model-reader.js';
import type { Objection } from './objections.js';
import type { Claim, RouterStates, Standing } from './presence.js';
import type { RouterReports } from './reports.js';
import type { SharedModelOptions } from './shared-model.js';

type Unstamped<Event> = Omit<Event, 'v' | 'event_src_id' | 'timestamp' | 'event_id'> & { readonly event_id?: string };
/** An event without the fields that the publisher adds; with an `event_id` if repetitions must be recognised. */
export type RouterServiceEvent = Unstamped<RouterEvent> | Unstamped<AlertEvent>;

export interface RouterServiceOptions {
  readonly connection: NatsConnection;
  readonly subjects: Subjects;
  readonly nodeId: string;
  readonly model: RouterModelReader;
  /**
   * Whether routers may take the model from this controller: it is a member of a committed configuration (or standalone),
   * and has once applied everything that the leader had committed. A learner that is still catching up would give a starting
   * router an incomplete model.
   */
  readonly serves: () => boolean;
  readonly isLeader: () => boolean;
  /**
   * Whether this leader has applied all entries committed before its term. Until then, its list of controllers may be
   * outdated.
   */
  readonly isCurrent: () => boolean;
  /** The list from the committed configuration; null if this controller is not in it. See `makeEndpointList`. */
  readonly endpoints: () => EndpointList | null;
  /** Whether a controller has not been heard lately. Default: all are heard. */
  readonly isSilent?: (id: string) => boolean;
  /** Judges a router's contents. Default: every position is believed. */
  readonly contentsOf?: Standing['contentsOf'];
  readonly publishEvent: (event: RouterServiceEvent) => void;
  readonly heartbeatMs?: number;
  readonly heartbeatsMissedMax?: number;
  /** Versions spoken with routers. Default: all of this build. */
  readonly protocol?: VersionRange;
  readonly sharedModelLimits?: SharedModelOptions['limits'];
  /** Record of routers across restarts; absent: none is kept. */
  readonly known?: KnownRouters;
  /** Logs an error that occurred while serving a router. */
  readonly log: (
    code: 'router-unanswered' | 'router-message-failed',
    message: string,
    fields?: Readonly<Record<string, unknown>>,
  ) => void;
  /** Called when a message names another router than its subject. */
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
  /** Messages whose content names another router than their subject. */
  readonly mismatched: number;
  /** Heartbeats, syncs and alerts of routers that the model refuses. */
  readonly refused: number;
}

export interface RouterService {
  /** What the routers' programs have applied. Complete only on the leader. */
  readonly reports: RouterReports;
  /** Known routers with ids after `after`, ordered by id, at most `limit`. */
  routers(after?: string, limit?: number): readonly RouterView[];
  /** Positions of the online routers. */
  positions(): Iterable<Claim>;
  /** Routers that keep a model which this cluster does not have. True only on a member that has applied all committed entries. */
  objections(): readonly Objection[];
  /** Tells a router to fetch the whole model again. Routers before 0.3.0 ignore this. */
  reload(router: string): void;
  /** For the status of this controller. */
  presence(): { readonly online: number; readonly known: number; readonly rejecting?: number };
  counters(): RouterServiceCounters;
  states(): RouterStates;
  /** Requests for the model that wait for it. */
  syncs(): { readonly depth: number; readonly max: number };
  /** Asks these routers to report their contents; {@link reportOf} then returns the reports. */
  askReports(routers: readonly string[]): void;
  /** The router's last report of its contents; null if it was never asked, or does not know the question. */
  reportOf(router: string): ContentsReport | null;
  /** Whether the router's last message was a goodbye. */
  hasLeft(router: string): boolean;
  /** Call this with applied changes, so that a disabled or enabled router is told at once. */
  changed(changes: readonly { readonly entity: Entity }[]): void;
  /** Call this when leadership, membership or the list of controllers has changed. The service also checks regularly. */
  refresh(): void;
  stop(): void;
}

/** The counters that the parts of the service keep together. */
export type OwnCounters = {
  -readonly [Name in Exclude<keyof RouterServiceCounters, 'modelsBuilt' | 'partsBuilt'>]: number;
};
