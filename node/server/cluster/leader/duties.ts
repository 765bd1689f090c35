/**
 * Duties of the leader besides replication. The leader publishes committed changes, including those that the previous
 * leader may not have published. It also keeps the members' records in the model up to date, and publishes events when
 * members connect or disconnect.
 */

import { encode } from '@msgpack/msgpack';
import { toQuorateError } from '../../../../messaging/wire/errors.js';
import { comparable, type Position } from '../../../../messaging/wire/position.js';
import type { NodeStatus } from '../../../../messaging/wire/schemas/status.js';
import { unlessPaused } from '../../../member/callers/pause.js';
import type { Replica } from '../../../member/replica.js';
import { invitationOf } from '../../../member/transport/peer-messages.js';
import { type ChangeRow, encodeCommand, HistoryLookup, type ModelMeta } from '../../../model/index.js';
import type { Configuration } from '../../../raft/index.js';
import type { Storage } from '../../../storage/index.js';
import { readLineage } from '../../../storage/lineage.js';
import type { Context } from '../../context/index.js';
import { isActive, memberRecordOf } from '../../publish/status.js';
import type { StatusBoard } from '../watch/status-board.js';
import { hasDiverged } from './diverged-log.js';
import { foreignAlarm } from './foreign-alarm.js';
import { GateKeeper, type GateKeeperDeps } from './gate-keeper.js';
import { Housekeeper } from './housekeeper.js';
import { ModelWatch, type ModelWatchDeps } from './model-comparison.js';

export interface LeaderDutiesDeps {
  readonly replica: Replica;
  readonly board: StatusBoard;
  readonly compare: ModelWatchDeps['compare'];
  readonly isCurrent: GateKeeperDeps['isCurrent'];
}

/** Number of changes to publish at a time, so that a long backlog blocks other work for only about a millisecond. */
const publishSliceMax = 100;
const watchEveryMs = 250;
/** A controller of another cluster is considered gone if it has been silent for this long. */
const foreignForgottenMs = 10_000;
/** Interval at which a member that came back blank is asked again to return to the cluster. */
const callBackEveryMs = 3_000;
const callBackTimeoutMs = 2_000;

export class LeaderDuties {
  readonly #context: Context;
  readonly #deps: LeaderDutiesDeps;
  readonly #connected = new Map<string, boolean>();
  readonly #stopListening: () => void;
  readonly #modelWatch: ModelWatch;
  readonly #gateKeeper: GateKeeper;
  readonly #housekeeper: Housekeeper;
  #stopWatching: (() => void) | undefined;
  /** When each blank member was last called back. */
  readonly #calledBackAt = new Map<string, number>();
  /** Number of members that have answered since this controller became the leader. */
  #answered = 0;
  #publishing = false;
  #describing = false;

  constructor(context: Context, deps: LeaderDutiesDeps) {
    this.#context = context;
    this.#deps = deps;
    this.#gateKeeper = new GateKeeper(context, deps);
    this.#housekeeper = new Housekeeper(context, deps);
    this.#modelWatch = new ModelWatch(context, deps);
    // As a follower, learn from the leader's status how far it has published.
    const { events, storage, nodeId } = context;
    const { board } = deps;
    const stopHearing = events.listen((position) => sameHistory(position, storage));
    const stopStatuses = board.onStatus((status) => {
      if (status.raft?.role === 'leader' && status.node !== nodeId && sameHistory(status.position, storage))
        events.heardPublished(status.publishedIndex);
      if (status.state === 'member' && status.clusterId === storage.model.meta()?.clusterId)
        this.#modelWatch.heard(status);
      this.raiseGates();
    });
    this.#stopListening = () => {
      stopHearing();
      stopStatuses();
    };
  }

  start(): void {
    this.#connected.clear();
    this.#stopWatching = this.#context.clock.every(watchEveryMs, () => this.#watch());
    // Writes are waiting for the new leader, so defer publishing the previous leader's remaining changes.
    this.#publishSoon();
    this.#modelWatch.start();
    this.raiseGates();
  }

  /** Call this after each event that may make a gate due. Requests that arrive later then wait for that gate. */
  raiseGates(): void {
    if (this.#stopWatching !== undefined) this.#gateKeeper.look();
  }

  /** See {@link GateKeeper.whenRaised}. */
  get whenGatesRaised(): Promise<void> | undefined {
    return this.#gateKeeper.whenRaised;
  }

  /** Compares the models of the members now. A difference raises an alarm. */
  compareModelsNow(): void {
    this.#modelWatch.requested();
  }

  /** Stops the duties when leadership is lost or the member stops. */
  stop(): void {
    this.#modelWatch.stop();
    this.#housekeeper.stop();
    this.#gateKeeper.stop();
    this.#stopWatching?.();
    this.#stopWatching = undefined;
    // Clear the alarms about other controllers, which nothing else would clear. The next leader raises its own.
    for (const { status } of this.#deps.board.all()) this.#context.alarms.clear(`foreign-cluster.${status.node}`);
  }

  close(): void {
    this.stop();
    this.#modelWatch.close();
    this.#stopListening();
  }

  /**
   * Publishes the changes that were just applied. This happens in the next turn of the event loop, so that the answers
   * to clients are sent first. If earlier changes are still unpublished, they are published first.
   */
  publishApplied(rows: readonly ChangeRow[]): void {
    const { storage, events } = this.#context;
    const position = storage.model.meta()?.position;
    const history = new HistoryLookup(storage.model);
    setImmediate(() => {
      const [first] = rows;
      if (first === undefined || position === undefined || this.#stopWatching === undefined) return;
      if (this.#publishing || first.previousIndex > events.publishedIndex) this.publishChanges();
      else events.changes(rows, position, history);
    });
  }

  /** Publishes all applied changes that are still unpublished, a slice at a time. */
  publishChanges(): void {
    if (this.#publishing) return;
    const { storage, events } = this.#context;
    const meta = storage.model.meta();
    if (meta === undefined || meta.lastChangeIndex <= events.publishedIndex) return;
    const rows = storage.model.changesAfter(events.publishedIndex, publishSliceMax);
    events.changes(rows, meta.position, new HistoryLookup(storage.model));
    if (rows.length === publishSliceMax) this.#publishSoon();
  }

  #publishSoon(): void {
    if (this.#publishing) return;
    this.#publishing = true;
    setImmediate(() => {
      this.#publishing = false;
      if (this.#stopWatching !== undefined) this.publishChanges();
    });
  }

  /** Publishes the events for a membership change that was applied at `index`. */
  configured(index: number, before: Configuration, after: Configuration): void {
    const { events, storage } = this.#context;
    this.#modelWatch.membersChanged();
    const role = (configuration: Configuration, id: string): 'voter' | 'learner' | undefined =>
      configuration.voters.includes(id) ? 'voter' : configuration.learners.includes(id) ? 'learner' : undefined;
    const ids = new Set([...before.voters, ...before.learners, ...after.voters, ...after.learners]);
    for (const id of ids) {
      const was = role(before, id);
      const is = role(after, id);
      if (was === undefined) events.cluster('member.added', { index, message: `${id} was added as ${is}` });
      else if (is === undefined)
        events.cluster('member.removed', { index, peers: [{ id }], message: `${id} was removed` });
      else if (was === 'learner' && is === 'voter')
        events.cluster('member.promoted', { index, message: `${id} was promoted to voter` });
    }
    const records = new Map(storage.model.records('member').map(({ key, value }) => [key, value]));
    const peers = [...after.voters, ...after.learners].map((id) => ({
      id,
      addr: records.get(id)?.addresses[0],
      version: records.get(id)?.version,
      role: role(after, id),
    }));
    events.cluster('members.changed', {
      index,
      peers,
      message: `members: ${peers.map((peer) => `${peer.id} (${peer.role})`).join(', ')}`,
    });
  }

  #watch(): void {
    this.#watchPeers();
    this.#watchStatuses();
    this.#gateKeeper.look();
    this.#housekeeper.look();
    this.#housekeeper.updateCapacityAlarm();
  }

  #watchPeers(): void {
    const { events, nodeId, tickMs, signals, outage } = this.#context;
    const { replica } = this.#deps;
    const raft = replica.status();
    if (raft === null) return;
    const members = raft.progress;
    const answered = members.filter(({ everHeard }) => everHeard).length;
    if (answered !== this.#answered) signals.emit('statusChanged');
    this.#answered = answered;
    // A leader that hears nobody after it has lost NATS must not blame the others.
    const isCutOff = members.every((each) => each.id === nodeId || !isActive(each, raft, tickMs));
    if (isCutOff && outage.graceMs > 0) return;
    for (const progress of members) {
      const { id } = progress;
      if (id === nodeId) continue;
      const isConnected = isActive(progress, raft, tickMs);
      if (!isConnected && progress.silentTicks * tickMs < outage.graceMs) continue;
      const was = this.#connected.get(id);
      // A new leader also reports the first answer of each member, because an earlier leader may have reported it as away.
      if (was === isConnected || (isConnected && !progress.everHeard)) continue;
      this.#connected.set(id, isConnected);
      if (was === false) this.#modelWatch.returned(id);
      const peers = [{ id }];
      const message = was === undefined ? `${id} follows ${nodeId}` : `${id} answers again`;
      if (isConnected) events.cluster('peer.connected', { peers, message });
      else events.cluster('peer.disconnected', { peers, message: `${id} does not answer` });
    }
  }

  #watchStatuses(): void {
    const { storage, alarms, clock } = this.#context;
    const { board } = this.#deps;
    const meta = storage.model.meta();
    if (meta === undefined) return;
    const { voters, learners } = meta.configuration;
    const own = this.#deps.replica.status();
    for (const { status, heardAtMs } of board.all()) {
      const isOfThisLog = status.clusterId === meta.clusterId && status.logTimeline?.id === meta.logTimeline.id;
      if (own?.role === 'leader' && isOfThisLog && hasDiverged(status.raft, own, storage.raft))
        this.#modelWatch.diverged(status.node, meta.position);
      const isForeign =
        status.clusterId !== null &&
        status.clusterId !== meta.clusterId &&
        clock.monotonicMs() - heardAtMs < foreignForgottenMs;
      if (isForeign) {
        const heard = board.all().map((each) => each.status);
        alarms.raise(`foreign-cluster.${status.node}`, foreignAlarm(status, readLineage(storage), heard));
        continue;
      }
      alarms.clear(`foreign-cluster.${status.node}`);
      const isMember = voters.includes(status.node) || learners.includes(status.node);
      // A joining controller is blank too, but it reports a cluster id.
      if (isMember && status.state === 'blank' && status.clusterId === null) this.#callBack(status.node, meta);
      if (isMember) this.#describe(status);
    }
  }

  /**
   * Asks a member that has lost its data to return to the cluster. The member has forgotten its earlier votes and
   * acknowledgements, so it must receive the log before it votes.
   */
  #callBack(node: string, meta: ModelMeta): void {
    const { clock, log, transport } = this.#context;
    const now = clock.monotonicMs();
    if (now - (this.#calledBackAt.get(node) ?? Number.NEGATIVE_INFINITY) < callBackEveryMs) return;
    this.#calledBackAt.set(node, now);
    transport.request(node, 'member.return', encode(invitationOf(meta, node)), callBackTimeoutMs).then(
      () => log.warn('past-lost', 'a member returned without its data, and is receiving it again', { node }),
      (error: unknown) =>
        log.warn('member-not-recalled', 'a member that lost its data could not be prepared to receive it again', {
          node,
          error: toQuorateError(error).message,
        }),
    );
  }

  /**
   * Updates the record of a member whose version, name or addresses have changed. Only one update is proposed at a
   * time.
   */
  #describe(status: NodeStatus): void {
    const { storage, clock } = this.#context;
    const { replica } = this.#deps;
    if (this.#describing || (status.state !== 'member' && status.state !== 'standalone')) return;
    const held = storage.model.record('member', status.node);
    const record = memberRecordOf(status, held?.addedAt ?? clock.now());
    if (held !== undefined && JSON.stringify(held) === JSON.stringify({ ...held, ...record })) return;
    this.#describing = true;
    unlessPaused(replica, storage.model).propose(encodeCommand({ type: 'member.describe', member: record }), () => {
      this.#describing = false;
    });
  }
}

function sameHistory(heard: Position | null, storage: Storage): boolean {
  const held = storage.model.meta()?.position;
  return held !== undefined && heard !== null && comparable(held, heard);
}
