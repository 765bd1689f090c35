/**
 * Everything that a controller watches besides its log: the statuses of the other controllers, its disk, its connections,
 * and other clusters of the same name. Findings become alarms in its status.
 */

import { ExpiryWatch, expiryLookEveryMs, expiryRemedy } from '../../../messaging/health/expiry-watch.js';
import { isOfEarlierDirectory } from '../../../messaging/health/members.js';
import { type NatsConnection, openConnection } from '../../../messaging/nats/connection.js';
import type { Timeline } from '../../../messaging/position.js';
import { generationOf } from '../../raft/index.js';
import type { Context } from '../context/index.js';
import { Alarms } from '../publish/alarms.js';
import { Holdings } from '../publish/holdings.js';
import { CredentialTrial } from './credentials.js';
import { DataDirectoryWatch } from './data-directory.js';
import { DiskNews } from './disk.js';
import { idTakenOver, LostPast } from './lost-past.js';
import { PayloadWatch } from './payload.js';
import { RivalClusters } from './rival-clusters.js';
import { SenderWatch } from './senders.js';
import { StatusBoard } from './status-board.js';
import { SubscriptionWatch } from './subscriptions.js';
import { TimelineWatch } from './timelines.js';
import { VersionWatch } from './versions.js';

export interface WatchEvents {
  readonly isLeader: () => boolean;
  readonly onLeftBehind: (by: string, timeline: Timeline) => void;
  readonly onRivals: () => void;
  readonly failed: (error: unknown) => void;
}

export class Watches {
  readonly alarms: Alarms;
  readonly board: StatusBoard;
  readonly credentials: CredentialTrial;
  readonly lostPast: LostPast;
  readonly disk: DiskNews;
  readonly directory: DataDirectoryWatch;
  readonly holdings: Holdings;
  readonly payload: PayloadWatch;
  readonly rivals: RivalClusters;
  readonly senders: SenderWatch;
  readonly subscriptions: SubscriptionWatch;
  readonly timelines: TimelineWatch;
  readonly versions: VersionWatch;
  readonly #context: Context;
  #stopLookingAtExpiry: (() => void) | undefined;

  constructor(context: Context, { isLeader, onLeftBehind, onRivals, failed }: WatchEvents) {
    const { config, connections, clock, storage, log, subjects, state, events } = context;
    const { nodeId, dataDirectory } = config;
    const clusterId = (): string | null => state.clusterId();
    this.#context = context;
    this.credentials = new CredentialTrial(connections, subjects, nodeId);
    this.alarms = new Alarms(
      clock,
      () => context.status.changed(),
      (alarm, state) => events.alarm(alarm, state),
    );
    const { alarms } = this;
    this.senders = new SenderWatch({ clock, alarms, log });
    this.payload = new PayloadWatch({
      ...{ connection: connections.service, alarms, log, clock },
      ask: () => askMaxPayload(context),
      reconnect: () => {
        for (const each of Object.values(connections) as NatsConnection[]) each.reconnect().catch(() => undefined);
      },
    });
    this.subscriptions = subscriptionWatchOf(context, alarms);
    const disk = { nodeId, dataDirectory, clock, log, alarms, events };
    this.disk = new DiskNews(disk);
    this.directory = new DataDirectoryWatch({ ...disk, storage, failed });
    this.lostPast = new LostPast({ ...disk, storage });
    this.board = new StatusBoard({
      ...{ connection: connections.service, subjects, clock, nodeId },
      onMismatch: (claimed, bound) => this.senders.mismatch('a status', claimed, bound),
      isReplaced: ({ node, clusterId, generation = 0 }) => {
        const meta = state.hasModel ? storage.model.meta() : undefined;
        return meta?.clusterId === clusterId && generation < generationOf(meta.configuration, node);
      },
      onTwin: (status) => {
        const own = { clusterId: clusterId(), generation: state.generation(), state: state.now };
        if (isOfEarlierDirectory(status, own)) return;
        if (own.state === 'removed' && isOfEarlierDirectory(own, status)) return context.onFatal(idTakenOver(config));
        this.senders.twin(status);
        this.rivals.heard(status, false);
      },
    });
    this.holdings = new Holdings({ storage, clock, board: this.board });
    this.timelines = new TimelineWatch({
      ...{ clock, nodeId, alarms, events, clusterId, isLeader, onLeftBehind },
      logTimeline: () => state.logTimeline(),
      timeline: () => state.timeline(),
      isLeftBehind: () => state.isLeftBehind,
      configuration: () => storage.model.meta()?.configuration,
      tell: (to, toGeneration) =>
        context.transport.send({
          type: 'removed',
          from: nodeId,
          to,
          term: 0,
          index: 0,
          generation: state.generation() ?? 0,
          toGeneration,
        }),
    });
    this.versions = new VersionWatch({ clock, nodeId, alarms, protocol: context.protocol, clusterId });
    this.rivals = new RivalClusters({ clock, nodeId, alarms, dataDirectory, onChange: onRivals });
    for (const watch of [this.timelines, this.versions, this.rivals])
      this.board.onStatus((status) => watch.heard(status));
  }

  start(): void {
    this.board.start();
    this.directory.start();
    this.#stopLookingAtExpiry = watchExpiry(this.#context, this.alarms);
    this.payload.look();
  }

  stop(): void {
    this.board.stop();
    this.directory.stop();
    this.subscriptions.stop();
    this.#stopLookingAtExpiry?.();
    this.senders.stop();
    this.payload.stop();
  }
}

function subscriptionWatchOf(context: Context, alarms: Alarms): SubscriptionWatch {
  const { config, log, clock, subjects, connections } = context;
  return new SubscriptionWatch({
    nodeId: config.nodeId,
    alarms,
    log,
    clock,
    connect: () => openTrialConnection(context),
    inbox: subjects.inbox('controller', config.nodeId),
    reconnect: (name) => void connections[name].reconnect().catch(() => undefined),
  });
}

/** Returns a function that ends the watch. */
function watchExpiry({ config, clock, log }: Context, alarms: Alarms): () => void {
  const code = 'credentials-expire';
  const watch = new ExpiryWatch({
    files: config.nats,
    now: clock.now,
    changed: (message) => {
      if (message === null) return alarms.clear(code);
      log.warn(code, 'credentials for NATS expire', { found: message });
      alarms.raise(code, { code, severity: 'warning', message, remedy: expiryRemedy });
    },
  });
  void watch.look();
  return clock.every(expiryLookEveryMs, () => void watch.look());
}

function openTrialConnection({ config: { nats, cluster, nodeId } }: Context): Promise<NatsConnection> {
  return openConnection({ ...nats, name: `quorate ${cluster} ${nodeId} limits`, inOrder: true });
}

/** Asks the NATS server that a new connection reaches. */
async function askMaxPayload(context: Context): Promise<number> {
  const connection = await openTrialConnection(context);
  // The limit of an account arrives after the login.
  await connection.flush();
  const bytes = connection.info?.max_payload ?? 0;
  await connection.close();
  return bytes;
}
