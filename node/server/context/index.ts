/** Things that most parts of a controller use: its configuration, storage and connections, and where it reports. */
import { type ApiClient, createApiClient } from '../../../messaging/api-client.js';
import type { NatsConnection } from '../../../messaging/nats/connection.js';
import type { VersionRange } from '../../../messaging/protocol.js';
import type { Subjects } from '../../../messaging/subjects.js';
import type { Clock } from '../../cluster/clock.js';
import type { NatsTransport } from '../../cluster/transport/nats-transport.js';
import type { DirectoryStorage } from '../../storage/index.js';
import type { ControllerConfig } from '../config.js';
import type { Log } from '../log/index.js';
import type { LogLevels } from '../log/levels.js';
import type { EventPublisher } from '../publish/events.js';
import type { StatusPublisher } from '../publish/status.js';
import type { ControllerState } from './state.js';

export interface Connections {
  /** Carries votes, heartbeats and reads. */
  readonly control: NatsConnection;
  /** Carries log entries and snapshots. */
  readonly bulk: NatsConnection;
  /** Carries API requests, events, status and messages of routers, so that a flood of requests does not delay the other two. */
  readonly service: NatsConnection;
}

export interface ControllerOptions {
  readonly config: ControllerConfig;
  readonly version: string;
  readonly storage: DirectoryStorage;
  readonly connections: Connections;
  readonly clock: Clock;
  readonly log: Log;
  readonly logLevels: LogLevels;
  readonly ignoredSettings: readonly string[];
  readonly removed: boolean;
  /** Address of the HTTP server for health and metrics. */
  readonly httpAddress: string | null;
  /** Called after a fatal error; the process ends. */
  readonly onFatal: (error: unknown) => void;
}

export interface Context extends ControllerOptions {
  readonly subjects: Subjects;
  /** Protocol versions of this controller; tests set fewer than this build understands. */
  readonly protocol: VersionRange;
  readonly backupDirectory: string;
  readonly state: ControllerState;
  readonly transport: NatsTransport;
  readonly events: EventPublisher;
  readonly status: StatusPublisher;
}

export function clientOf({ config, connections }: Pick<ControllerOptions, 'config' | 'connections'>): ApiClient {
  return createApiClient({ connection: connections.service, cluster: config.cluster, from: config.nodeId });
}
