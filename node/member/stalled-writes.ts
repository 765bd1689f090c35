/**
 * Finds writes that stall on a leader whose heartbeats still arrive: heartbeats prove that the leader lives, not that its
 * entries reach the followers. First the leader renews the connection for entries, then it reports stalled writes, and at
 * last it lets another voter lead, if the others are a quorum without it. Each attempt comes later than the one before.
 */
import type { NodeId, RaftStatus } from '../raft/index.js';
import type { Clock } from './clock.js';
import { syncAllowanceMsOf } from './timing.js';

export interface StalledWritesHooks {
  readonly clock: Clock;
  readonly tickMs: number;
  readonly electionTimeoutTicks: number;
  readonly status: () => RaftStatus;
  /** Opens a new connection for entries. */
  readonly renew: () => void;
  readonly yieldTo: (id: NodeId) => void;
  /** Called when writes begin to stall, or go on again. */
  readonly changed: (stalled: boolean) => void;
  /** Called when disks are full and waiting writes cannot be committed without room. */
  readonly refuseWaiting: () => void;
}

const lookEveryMs = 100;
/** While disks are full, waiting writes are refused after this time: the disks of a majority rarely free themselves. */
const refuseAfterMs = 300;
const renewAfterMs = 700;
const sayAfterMs = 1_000;
const yieldAfterMs = 1_500;
/** On a slow network a commit may take some election timeouts. */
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
    else {
      this.stop();
      this.#isRenewed = false;
      this.#tell(false);
    }
  }

  stop(): void {
    this.#stopLooking?.();
    this.#stopLooking = undefined;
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
    if (!this.#isRenewed && stalledMs >= renewAfterMs + slackMs) {
      this.#isRenewed = true;
      renew();
    }
    if (stalledMs < yieldAfterMs + slackMs || nowMs < this.#yieldNotBeforeMs) return;
    const target = successorOf(raft, this.#yields, electionTimeoutTicks);
    if (target === undefined) return;
    this.#yieldNotBeforeMs = nowMs + Math.min(againLastMs, againFirstMs * 2 ** this.#yields);
    this.#yields += 1;
    yieldTo(target);
  }

  #tell(stalled: boolean): void {
    if (stalled === this.#isTold) return;
    this.#isTold = stalled;
    this.#hooks.changed(stalled);
  }
}

/** Another voter that can lead, if the voters that are heard and have room are a quorum without this one. */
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
