/**
 * Detects stalled writes on a leader whose heartbeats still get through. Heartbeats prove that the leader is alive, but
 * not that its entries reach the followers.
 *
 * The leader escalates in three steps. It reopens the connection for entries, then reports the stall, and finally
 * yields leadership to another voter, if the other voters form a quorum without it. Repeated attempts to yield back
 * off.
 */

import { backoffMs } from '../../messaging/util/backoff.js';
import type { NodeId, RaftStatus } from '../raft/index.js';
import type { Clock } from './clock.js';
import { syncAllowanceMsOf } from './timing.js';

export interface StalledWritesHooks {
  readonly clock: Clock;
  readonly tickMs: number;
  readonly electionTimeoutTicks: number;
  readonly status: () => RaftStatus;
  /** A stall up to this length is explained by a loss of NATS or by a pause, against which no escalation helps. */
  readonly graceMs?: () => number;
  /** Opens a new connection for entries. */
  readonly renew: () => void;
  readonly yieldTo: (id: NodeId) => void;
  /** Called when writes stall, and when they resume. */
  readonly changed: (stalled: boolean) => void;
  /** Called when the waiting writes cannot be committed because disks are full. */
  readonly refuseWaiting: () => void;
}

const lookEveryMs = 100;
/**
 * While disks are full, waiting writes fail after this time, because a majority's disks rarely get free space on their
 * own.
 */
const refuseAfterMs = 300;
const renewAfterMs = 700;
const sayAfterMs = 1_000;
const yieldAfterMs = 1_500;
/** Minimum number of election timeouts before a stall is reported. On a slow network, a commit can take several. */
const periodsMin = 4;
const againFirstMs = 1_000;
const againLastMs = 60_000;

export class StalledWrites {
  readonly #hooks: StalledWritesHooks;
  #stopLooking: (() => void) | undefined;
  #isTold = false;
  #isRenewed = false;
  #yields = 0;
  #yieldNotBeforeMs = 0;

  constructor(hooks: StalledWritesHooks) {
    this.#hooks = hooks;
  }

  setLeading(isLeading: boolean): void {
    if (isLeading) this.#stopLooking ??= this.#hooks.clock.every(lookEveryMs, () => this.#look());
    else this.stop();
  }

  /** Also reports the end of a stall, because a controller can keep running after its member has stopped. */
  stop(): void {
    this.#stopLooking?.();
    this.#stopLooking = undefined;
    this.#isRenewed = false;
    this.#tell(false);
  }

  #look(): void {
    const { clock, tickMs, electionTimeoutTicks, status, renew, yieldTo, refuseWaiting } = this.#hooks;
    const raft = status();
    const stalledMs = raft.stalledTicks * tickMs;
    const slackMs =
      Math.max(0, periodsMin * electionTimeoutTicks * tickMs - sayAfterMs) + syncAllowanceMsOf(raft, tickMs);
    const nowMs = clock.monotonicMs();
    this.#tell(stalledMs >= sayAfterMs + slackMs);
    if (stalledMs === 0) {
      this.#isRenewed = false;
      if (nowMs >= this.#yieldNotBeforeMs + againLastMs) this.#yields = 0;
      return;
    }
    if (!raft.quorumHasRoom) {
      // A new connection or another leader does not help against full disks.
      if (stalledMs >= refuseAfterMs) refuseWaiting();
      return;
    }
    if (stalledMs < (this.#hooks.graceMs?.() ?? 0)) return;
    if (!this.#isRenewed && stalledMs >= renewAfterMs + slackMs) {
      this.#isRenewed = true;
      renew();
    }
    if (stalledMs < yieldAfterMs + slackMs || nowMs < this.#yieldNotBeforeMs) return;
    const target = successorOf(raft, this.#yields, electionTimeoutTicks);
    if (target === undefined) return;
    this.#yieldNotBeforeMs = nowMs + backoffMs(this.#yields, againFirstMs, againLastMs);
    this.#yields += 1;
    yieldTo(target);
  }

  #tell(stalled: boolean): void {
    if (stalled === this.#isTold) return;
    this.#isTold = stalled;
    this.#hooks.changed(stalled);
  }
}

/**
 * Picks another voter to yield leadership to. Undefined unless the other voters that are responsive and have free disk
 * space form a quorum.
 */
export function successorOf(raft: RaftStatus, attempt: number, electionTimeoutTicks: number): NodeId | undefined {
  const { voters, votersOutgoing } = raft.configuration;
  const able = raft.progress
    .filter(({ id, full, silentTicks }) => id !== raft.id && !full && silentTicks < electionTimeoutTicks)
    .sort((a, b) => b.match - a.match);
  const isQuorum = (ids: readonly NodeId[]): boolean =>
    ids.length === 0 || 2 * able.filter(({ id }) => ids.includes(id)).length > ids.length;
  if (!isQuorum(voters) || !isQuorum(votersOutgoing)) return undefined;
  const candidates = able.filter(({ id }) => voters.includes(id));
  return candidates[attempt % Math.max(1, candidates.length)]?.id;
}
