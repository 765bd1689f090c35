/** The context of one controller: its settings, clock, connections, storage, state, log, events and alarms. */

import { join } from 'node:path';
import { type ApiClient, createApiClient } from '../../../messaging/clients/api/client.js';
import type { NatsConnection } from '../../../messaging/nats/connection.js';
import { peerVersions, supportedVersions, type VersionRange } from '../../../messaging/wire/protocol.js';
import type { Member, NodeStatus } from '../../../messaging/wire/schemas/status.js';
import { type Subjects, subjectsOf } from '../../../messaging/wire/subjects.js';
import type { Clock } from '../../member/clock.js';
import { defaultTiming } from '../../member/timing.js';
import { NatsTransport } from '../../member/transport/nats-transport.js';
import { type BackupFolder, backupsFolderName, type DirectoryStorage, makeBackupFolder } from '../../storage/index.js';
import type { ControllerConfig } from '../config.js';
import { serviceLimits } from '../fleet/routers/index.js';
import type { Log } from '../log/index.js';
import type { LogLevels } from '../log/levels.js';
import { Alarms } from '../publish/alarms.js';
import { EventPublisher } from '../publish/events.js';
import { NatsOutage } from './nats-outage.js';
import type { ServerView } from './other-servers.js';
import { Signals } from './signals.js';
import { ControllerState } from './state.js';

export interface Connections {
  /** Carries votes, heartbeats and reads. */
  readonly control: NatsConnection;
  /** Carries log entries and snapshots. */
  readonly bulk: NatsConnection;
  /** Carries API requests, events, status and messages of routers, so that a flood of requests does not delay the other two. */
  readonly service: NatsConnection;
}

/** The dependencies of a controller. `run.ts` provides them in production, and the simulator in tests. */
export interface ControllerOptions {
  readonly config: ControllerConfig;
  readonly version: string;
  readonly storage: DirectoryStorage;
  readonly openBackupFolder: (directory: string) => Pick<BackupFolder, 'directory' | 'run' | 'close'>;
  readonly connections: Connections;
  readonly clock: Clock;
  readonly log: Log;
  readonly logLevels: LogLevels;
  readonly ignoredSettings: readonly string[];
  readonly removed: boolean;
  /** Address of the HTTP server for health and metrics. */
  readonly httpAddress: string | null;
  /** Reports on the machine and the NATS servers. */
  readonly hostWatch?: {
    status(): Pick<NodeStatus, 'host' | 'natsServers'>;
    look(members: Member[]): Promise<void>;
    usableServers(): readonly UsableServer[];
  };
  /** Resolves to null if the controller's NATS server is in no cluster. */
  readonly viewOtherServers?: () => Promise<readonly ServerView[] | null>;
  /** Called after a fatal error, to end the process. */
  readonly onFatal: (error: unknown) => void;
}

/**
 * What the components of a controller share. A component takes either the whole context or only the fields that it
 * uses.
 */
export interface Context extends ControllerOptions {
  readonly cluster: string;
  readonly nodeId: string;
  readonly dataDirectory: string;
  readonly backupDirectory: string;
  readonly tickMs: number;
  readonly routerHeartbeatMs: number;
  /** Protocol versions of this controller; tests set fewer than this build understands. */
  readonly protocol: VersionRange;
  readonly subjects: Subjects;
  /** The connection for everything but Raft: `connections.service`. */
  readonly connection: NatsConnection;
  /** Client for the API of other controllers. */
  readonly client: ApiClient;
  readonly transport: NatsTransport;
  readonly signals: Signals;
  readonly state: ControllerState;
  readonly outage: NatsOutage;
  readonly events: EventPublisher;
  readonly alarms: Alarms;
}

export function createContext(options: ControllerOptions): Context {
  const { config, connections, clock, storage, log } = options;
  const { cluster, nodeId, dataDirectory } = config;
  const backupDirectory = join(dataDirectory, backupsFolderName);
  makeBackupFolder(backupDirectory);
  const protocol = config.protocol ?? supportedVersions;
  const subjects = subjectsOf(cluster);
  const connection = connections.service;
  const signals = new Signals();
  const state = new ControllerState(options);
  const transport = new NatsTransport({
    control: connections.control,
    bulk: connections.bulk,
    cluster,
    nodeId,
    protocol: peerVersions(protocol),
    incarnation: () => storage.raft.incarnation(),
    clusterId: () => state.clusterId(),
    logTimeline: () => state.logTimeline(),
    onOtherLog: (from, timeline, relation) => signals.emit('otherLog', from, timeline, relation),
    onOtherVersion: (from, theirs) => signals.emit('otherVersion', from, theirs),
  });
  const events = new EventPublisher({
    connection,
    subjects,
    clock,
    nodeId,
    log,
    incarnation: storage.raft.incarnation(),
    timeline: () => state.timeline(),
    keep: (text) => signals.emit('eventPublished', text),
  });
  return {
    ...options,
    cluster,
    nodeId,
    dataDirectory,
    backupDirectory,
    tickMs: (config.timing ?? defaultTiming).tickMs,
    routerHeartbeatMs: config.routerHeartbeatMs ?? serviceLimits.heartbeatMs,
    protocol,
    subjects,
    connection,
    client: createApiClient({ connection, cluster, from: nodeId }),
    transport,
    signals,
    state,
    outage: new NatsOutage(clock),
    events,
    alarms: new Alarms(clock, () => signals.emit('statusChanged'), { log, events }),
  };
}

/** A NATS server that answers. Its `id` changes when it restarts. */
export interface UsableServer {
  readonly url: string;
  readonly id: string | undefined;
  readonly certificateExpiresAt: number | undefined;
}
