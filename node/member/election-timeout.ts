import type { Instability } from '../../messaging/wire/schemas/status.js';
import type { NodeId, Raft } from '../raft/index.js';
import type { Clock } from './clock.js';
import { allowanceMsMaxOf, type OutageFacts, silenceAllowanceMs } from './silence-allowance.js';
import { StabilityWatch } from './stability-watch.js';
import { defaultTiming, type MemberTiming, syncTicksOf } from './timing.js';

export interface TimeoutOptions {
  readonly nodeId: NodeId;
  readonly clock: Clock;
  readonly timing?: MemberTiming;
  readonly outage?: () => OutageFacts;
  /** Called when this member has seen a silence that the others should allow for too. */
  readonly onLongerSilence?: () => void;
}

interface TimeoutParts extends TimeoutOptions {
  core(): Raft;
  slowSyncMs(): number;
}

export class ElectionTimeout {
  readonly #parts: TimeoutParts;
  readonly stability: StabilityWatch;
  readonly #electionTimeoutMs: number;
  /** Duration of a sync on the slowest of the other voters. */
  #othersSyncMs = 0;
  #othersSilenceMs = 0;
  #priorities: ReadonlyMap<NodeId, number> = new Map();

  constructor(parts: TimeoutParts) {
    this.#parts = parts;
    const { timing = defaultTiming } = parts;
    this.#electionTimeoutMs = timing.electionTimeoutTicks * timing.tickMs;
    this.stability = new StabilityWatch({
      nodeId: parts.nodeId,
      clock: parts.clock,
      electionTimeoutMs: this.#electionTimeoutMs,
      isVoter: (id) => this.#parts.core().status().configuration.voters.includes(id),
      grown: () => parts.onLongerSilence?.(),
    });
  }

  /** Gives the core the present allowances. Call it before each tick. */
  adjust(tickMs: number): void {
    this.stability.ticked();
    if (this.#parts.outage?.().isControlLost) this.stability.disconnected();
    const syncTicks = syncTicksOf(Math.max(this.#parts.slowSyncMs(), this.#othersSyncMs), tickMs);
    const { role, leader = '' } = this.#parts.core();
    // A follower listens only for its leader, whose slow disk is marked by a negative priority.
    const mayAwaitDisk = role === 'leader' || (this.#priorities.get(leader) ?? 0) < 0;
    this.#parts.core().setSyncTicks(syncTicks);
    this.#parts.core().setGraceTicks(Math.ceil(this.allowanceMs(mayAwaitDisk ? syncTicks * tickMs : 0) / tickMs));
  }

  allowanceMs(slowSyncMs: number): number {
    return silenceAllowanceMs({
      isLeader: this.#parts.core().role === 'leader',
      electionTimeoutMs: this.#electionTimeoutMs,
      slowSyncMs,
      survivedMs: this.#survivedMs,
      outage: this.#parts.outage?.(),
    });
  }

  get #survivedMs(): number {
    if ((this.#parts.timing ?? defaultTiming).adapts !== true) return 0;
    // A voter with a longer configured timeout reports silences that are beyond this member's bound.
    const isWithinBound = this.#othersSilenceMs <= allowanceMsMaxOf(this.#electionTimeoutMs);
    return Math.max(this.stability.longestSilenceMs, isWithinBound ? this.#othersSilenceMs : 0);
  }

  /** Sets how long a sync takes on the slowest of the other voters; 0 if all are fast. */
  setOthersSyncMs(syncMs: number): void {
    this.#othersSyncMs = syncMs;
  }

  /** Sets the longest silence that the other voters have recently seen. */
  setOthersSilenceMs(silenceMs: number): void {
    this.#othersSilenceMs = silenceMs;
  }

  /** Undefined if everything has been calm. */
  instability(): Instability | undefined {
    const seen = { addedMs: this.#survivedMs, ...this.stability.observations() };
    const isCalm = Object.values(seen).every((value) => value === 0);
    return isCalm ? undefined : { electionTimeoutMs: this.#electionTimeoutMs, ...seen };
  }

  setPriorities(priorities: ReadonlyMap<NodeId, number>): void {
    this.#priorities = priorities;
  }
}
