/**
 * Everything that a controller watches besides its log: the statuses of the other controllers, its disk, its connections,
 * and other clusters of the same name. Findings become alarms in its status.
 */

import { ExpiryWatch, expiryLookEveryMs, expiryRemedy } from '../../../../messaging/rules/health/judge/expiry-watch.js';
import { isOfEarlierDirectory } from '../../../../messaging/rules/health/judge/members.js';
import type { NodeStatus } from '../../../../messaging/wire/schemas/status.js';
import { readLineage, supersedes } from '../../../storage/lineage.js';
import type { Context } from '../../context/index.js';
import { CredentialTrial } from './credentials.js';
import { DataDirectoryWatch } from './data-directory.js';
import { DataLossWatch, idTakenOver } from './data-loss.js';
import { DiskNews } from './disk.js';
import { LogExtents } from './log-extent.js';
import { LostWritesWatch } from './lost-writes.js';
import { keepDifferingModel } from './model-keeper.js';
import { PayloadWatch } from './payload.js';
import { idOfSuccessor, RivalClusters } from './rival-clusters.js';
import { SenderWatch } from './senders.js';
import { StatusBoard } from './status-board.js';
import { SubscriptionWatch } from './subscriptions.js';
import { TimelineWatch } from './timelines.js';
import { UninstalledMembers } from './uninstalled.js';
import { VersionWatch } from './versions.js';

export class Watches {
  readonly board: StatusBoard;
  readonly credentials: CredentialTrial;
  readonly dataLoss: DataLossWatch;
  readonly disk: DiskNews;
  readonly directory: DataDirectoryWatch;
  readonly logExtents: LogExtents;
  readonly lostWrites: LostWritesWatch;
  readonly payload: PayloadWatch;
  readonly rivals: RivalClusters;
  readonly senders: SenderWatch;
  readonly subscriptions: SubscriptionWatch;
  readonly uninstalled: UninstalledMembers;
  readonly #context: Context;
  #stopLookingAtExpiry: (() => void) | undefined;

  constructor(context: Context) {
    this.#context = context;
    this.credentials = new CredentialTrial(context);
    this.senders = new SenderWatch(context);
    this.payload = new PayloadWatch(context);
    this.subscriptions = new SubscriptionWatch(context);
    this.disk = new DiskNews(context);
    this.directory = new DataDirectoryWatch(context);
    this.rivals = new RivalClusters(context);
    this.board = new StatusBoard(context, { senders: this.senders });
    this.dataLoss = new DataLossWatch(context, { board: this.board });
    this.logExtents = new LogExtents(context, { board: this.board });
    this.lostWrites = new LostWritesWatch(context);
    this.uninstalled = new UninstalledMembers(context);
    const versions = new VersionWatch(context);
    for (const watch of [
      new TimelineWatch(context),
      versions,
      this.rivals,
      { heard: keepDifferingModel(context) },
      this.uninstalled,
    ])
      this.board.onStatus((status) => watch.heard(status));
    context.signals.on('twinHeard', (status) => this.#heardTwin(status));
  }

  start(): void {
    this.board.start();
    this.directory.start();
    this.#stopLookingAtExpiry = watchExpiry(this.#context);
    this.payload.look();
    this.lostWrites.start();
  }

  stop(): void {
    this.board.stop();
    this.disk.stop();
    this.directory.stop();
    this.subscriptions.stop();
    this.#stopLookingAtExpiry?.();
    this.senders.stop();
    this.payload.stop();
    this.lostWrites.stop();
  }

  /** Handles a status that another process has published under this controller's id. */
  #heardTwin(status: NodeStatus): void {
    const { state, config, onFatal, storage } = this.#context;
    const own = { clusterId: state.clusterId(), generation: state.generation(), state: state.now };
    if (isOfEarlierDirectory(status, own)) return;
    if (own.state === 'removed' && isOfEarlierDirectory(own, status)) return onFatal(idTakenOver(config));
    this.rivals.heard(status, false);
    if (state.hasModel && supersedes(status, readLineage(storage))) return onFatal(idOfSuccessor(config));
    const isRival = own.clusterId !== null && status.clusterId !== null && own.clusterId !== status.clusterId;
    this.senders.twin(status, isRival ? this.rivals.remedyFor(status.clusterId) : undefined);
  }
}

/** Raises an alarm while the NATS credentials are about to expire. Returns a function that stops watching. */
function watchExpiry({ config, clock, alarms }: Context): () => void {
  const code = 'credentials-expire';
  const summary = 'the NATS credentials are about to expire';
  const watch = new ExpiryWatch({
    files: config.nats,
    now: clock.now,
    changed: (message) => {
      if (message === null) return alarms.clear(code);
      const fields = { found: message };
      alarms.raise(code, { code, severity: 'warning', message, remedy: expiryRemedy, summary, fields });
    },
  });
  void watch.look();
  return clock.every(expiryLookEveryMs, () => void watch.look());
}
