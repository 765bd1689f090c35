/**
 * Creates, replaces and stops the replica that maintains this controller's model. The replica is either the Raft member
 * of a cluster or a standalone controller.
 */

import { pollUntil } from '../../../../messaging/util/poll.js';
import { toQuorateError } from '../../../../messaging/wire/errors.js';
import { eventLoopScheduler } from '../../../member/clock.js';
import { Member, type MemberListener } from '../../../member/member.js';
import { CurrentReplica, type Replica } from '../../../member/replica.js';
import { SnapshotFetcher } from '../../../member/snapshot-transfer.js';
import { Standalone } from '../../../member/standalone.js';
import { syncAllowanceMsOf } from '../../../member/timing.js';
import type { NodeId, ProgressView } from '../../../raft/index.js';
import type { Context } from '../../context/index.js';
import type { Watches } from '../watch/index.js';
import { tellOfStall } from '../watch/stalls.js';

/** How long a leader that is shutting down waits for its successor to take over. */
const handoverMaxMs = 1_000;

export class LocalReplica {
  readonly #context: Context;
  readonly #watches: Watches;
  readonly #listener: MemberListener;
  /** The Raft member, once this controller is in a cluster or joining one. */
  #member: Member | undefined;
  #current: CurrentReplica | undefined;

  constructor(context: Context, watches: Watches) {
    this.#context = context;
    this.#watches = watches;
    const { log, signals } = context;
    this.#listener = {
      applied: (entries) => signals.emit('applied', entries),
      leadership: (leadership) => signals.emit('leadership', leadership),
      failed: (error) => signals.emit('failed', error),
      removed: (by) => signals.emit('removed', by),
      snapshotInstalled: (index) => signals.emit('snapshotInstalled', index),
      storageFull: (full) => watches.disk.changed(full),
      diskSlow: (isSlow, syncMs) => watches.disk.speedChanged(isSlow, syncMs),
      writesStalled: (stalled) => tellOfStall(stalled, context),
      compacted: (firstIndex) => log.debug('compacted the log', { firstIndex }),
    };
  }

  get member(): Member | undefined {
    return this.#member;
  }

  /** The replica in use, which is either the Raft member or the standalone controller. */
  get current(): CurrentReplica | undefined {
    return this.#current;
  }

  createMember(): Member {
    const { config, storage, clock, log, transport, state, protocol } = this.#context;
    this.#watches.disk.replicaReplaced();
    const generation = state.generation();
    const snapshots = new SnapshotFetcher({
      storage,
      transport,
      clock,
      onAbandoned: (error) => {
        const { code, message } = toQuorateError(error);
        if (code === 'storage-full') this.#watches.disk.noRoomForSnapshot(message);
        log.warn('snapshot-abandoned', 'receiving a snapshot failed; the leader will offer it again', {
          error: message,
        });
      },
    });
    this.#member = new Member({
      nodeId: config.nodeId,
      identity: () => ({
        clusterName: config.cluster,
        clusterId: state.clusterId() ?? '',
        nodeId: config.nodeId,
        ...(generation !== undefined && { generation }),
      }),
      storage,
      transport,
      snapshots,
      clock,
      scheduler: eventLoopScheduler,
      random: Math.random,
      listener: this.#listener,
      timing: config.timing,
      outage: () => this.#context.outage.facts,
      onLongerSilence: () => this.#context.signals.emit('statusChanged'),
      compaction: config.compaction,
      protocol,
    });
    this.#keepBy(this.#member);
    return this.#member;
  }

  createStandalone(): Standalone {
    const { config, storage, clock } = this.#context;
    this.#watches.disk.replicaReplaced();
    const standalone = new Standalone({
      nodeId: config.nodeId,
      storage,
      probeDisk: storage.raft.background?.probe,
      clock,
      scheduler: eventLoopScheduler,
      listener: this.#listener,
    });
    this.#member = undefined;
    this.#keepBy(standalone);
    return standalone;
  }

  /** Makes `replica` the current one. Users of `current` can keep their reference. */
  #keepBy(replica: Replica): void {
    if (this.#current === undefined) this.#current = new CurrentReplica(replica);
    else this.#current.replace(replica);
  }

  stop(): void {
    this.#current?.stop();
    this.#member = undefined;
    this.#current = undefined;
  }

  /** The progress of the other voters. Empty unless this member leads. */
  followingVoters(): readonly ProgressView[] {
    return (this.#member?.status().progress ?? []).filter(({ id, learner }) => id !== this.#context.nodeId && !learner);
  }

  /**
   * Transfers leadership before a planned stop. A transfer pauses writes for a few milliseconds, and avoids waiting for
   * an election timeout.
   */
  async handOver(target?: NodeId): Promise<void> {
    const { clock, tickMs } = this.#context;
    const member = this.#member;
    if (member === undefined || member.transferLeadership(target) !== null) return;
    const timeoutMs = handoverMaxMs + syncAllowanceMsOf(member.status(), tickMs);
    await pollUntil(() => member.core.role !== 'leader', { timeoutMs, everyMs: 5, clock });
  }
}
