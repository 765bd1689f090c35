/**
 * Records what unsettles the leadership: silences of voters that were alive all along, stalls of this process, and
 * elections that nobody asked for. It holds only this member's own observations, so that members which exchange them
 * cannot keep each other's timeouts up.
 */
import { instabilityWindowMs } from '../../messaging/rules/health/judge/limits.js';
import type { Instability } from '../../messaging/wire/schemas/status.js';
import type { Leadership, Message, NodeId } from '../raft/index.js';
import type { Clock } from './clock.js';
import { allowanceMsMaxOf } from './silence-allowance.js';

/** A silence is forgotten after this time. */
const calmAfterMs = 300_000;
/** A process that has just started loads code and catches up. Its pauses in so many election timeouts teach nothing. */
const startPeriods = 15;
const electionsMax = 1_000;

const electionMessages: ReadonlySet<Message['type']> = new Set(['preVote', 'preVoteReply', 'vote', 'voteReply']);

interface Peer {
  readonly incarnation: number | undefined;
  readonly firstHeardAtMs: number;
  /** The time of its last message, if heartbeats or their replies have been due ever since. */
  awaitedSinceMs: number | undefined;
}

export interface StabilityHooks {
  readonly nodeId: NodeId;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly electionTimeoutMs: number;
  readonly isVoter: (id: NodeId) => boolean;
  /** Called when the longest silence has grown. */
  readonly grown: () => void;
}

export class StabilityWatch {
  readonly #hooks: StabilityHooks;
  readonly #peers = new Map<NodeId, Peer>();
  readonly #silences = new RecentMaximum(calmAfterMs);
  readonly #processorStalls = new RecentMaximum(calmAfterMs);
  readonly #diskStalls = new RecentMaximum(calmAfterMs);
  readonly #longStalls = new RecentMaximum(instabilityWindowMs);
  readonly #settledAtMs: number;
  #tickedAtMs = 0;
  /** Time spent in blocking syncs since the last tick. */
  #syncedMs = 0;
  #electedAtMs: readonly number[] = [];
  /** The last term that had a leader, and the last that a transfer has begun. */
  #ledTerm: number | undefined;
  #transferTerm: number | undefined;

  constructor(hooks: StabilityHooks) {
    this.#hooks = hooks;
    this.#settledAtMs = hooks.clock.monotonicMs() + startPeriods * hooks.electionTimeoutMs;
  }

  /** @param leader the leader after the core has handled the message */
  heard(message: Message, leader: NodeId | undefined): void {
    const { from, incarnation, type } = message;
    if (type === 'timeoutNow') this.#transferTerm = message.term + 1;
    if (type === 'vote' && message.transfer) this.#transferTerm = message.term;
    const nowMs = this.#hooks.clock.monotonicMs();
    let peer = this.#peers.get(from);
    if (peer === undefined || peer.incarnation !== incarnation) {
      peer = { incarnation, firstHeardAtMs: nowMs, awaitedSinceMs: undefined };
      this.#peers.set(from, peer);
    }
    // Members without a leader send nothing between their campaigns.
    const isCampaigning = electionMessages.has(type);
    if (!isCampaigning) this.#endSilence(from, peer, nowMs);
    const isAwaited = !isCampaigning && (leader === from || leader === this.#hooks.nodeId);
    peer.awaitedSinceMs = isAwaited ? nowMs : undefined;
  }

  #endSilence(id: NodeId, { awaitedSinceMs, firstHeardAtMs }: Peer, nowMs: number): void {
    const { nodeId, electionTimeoutMs, isVoter, grown } = this.#hooks;
    if (awaitedSinceMs === undefined || awaitedSinceMs - firstHeardAtMs < startPeriods * electionTimeoutMs) return;
    const silentMs = nowMs - awaitedSinceMs;
    if (silentMs < electionTimeoutMs || silentMs > allowanceMsMaxOf(electionTimeoutMs)) return;
    if (!isVoter(id) || !isVoter(nodeId)) return;
    const isLongest = silentMs > this.longestSilenceMs;
    this.#silences.add(silentMs, nowMs);
    if (isLongest) grown();
  }

  /** An outage of NATS has an allowance of its own, so the silences during it are not recorded. */
  disconnected(): void {
    for (const peer of this.#peers.values()) peer.awaitedSinceMs = undefined;
  }

  leadershipChanged({ term, leader }: Leadership): void {
    const { nodeId, clock, isVoter } = this.#hooks;
    if (leader === undefined) return;
    // Followers send each other nothing.
    for (const [id, peer] of this.#peers) if (leader !== nodeId && id !== leader) peer.awaitedSinceMs = undefined;
    // A learner gets no requests for votes, and so cannot tell a transfer from an election.
    if (term > (this.#ledTerm ?? term) && term !== this.#transferTerm && isVoter(nodeId))
      this.#electedAtMs = [...this.#electedAtMs, clock.monotonicMs()].slice(-electionsMax);
    this.#ledTerm = term;
  }

  blockedBySync(durationMs: number): void {
    this.#syncedMs += durationMs;
  }

  /** The ticker sleeps for at most half an election timeout, so a much longer gap means that the process stood still. */
  ticked(): void {
    const nowMs = this.#hooks.clock.monotonicMs();
    const gapMs = nowMs - this.#tickedAtMs;
    if (gapMs >= 0.75 * this.#hooks.electionTimeoutMs && this.#tickedAtMs >= this.#settledAtMs)
      this.#stallsLike(gapMs).add(gapMs, nowMs);
    this.#tickedAtMs = nowMs;
    this.#syncedMs = 0;
  }

  #stallsLike(gapMs: number): RecentMaximum {
    if (gapMs > allowanceMsMaxOf(this.#hooks.electionTimeoutMs)) return this.#longStalls;
    return this.#syncedMs >= gapMs / 2 ? this.#diskStalls : this.#processorStalls;
  }

  get longestSilenceMs(): number {
    return this.#silences.at(this.#hooks.clock.monotonicMs());
  }

  observations(): Omit<Instability, 'electionTimeoutMs' | 'addedMs'> {
    const nowMs = this.#hooks.clock.monotonicMs();
    return {
      silenceMs: this.longestSilenceMs,
      processorStallMs: this.#processorStalls.at(nowMs),
      diskStallMs: this.#diskStalls.at(nowMs),
      longStallMs: this.#longStalls.at(nowMs),
      elections: this.#electedAtMs.filter((atMs) => nowMs - atMs < instabilityWindowMs).length,
    };
  }
}

/** The longest duration within a sliding window, in whole milliseconds. */
class RecentMaximum {
  readonly #windowMs: number;
  /** Oldest first. Each is longer than all later ones, because no other can become the maximum. */
  #samples: { readonly durationMs: number; readonly atMs: number }[] = [];

  constructor(windowMs: number) {
    this.#windowMs = windowMs;
  }

  add(exactMs: number, atMs: number): void {
    const durationMs = Math.ceil(exactMs);
    const longer = this.#samples.filter((each) => each.durationMs > durationMs && atMs - each.atMs < this.#windowMs);
    this.#samples = [...longer, { durationMs, atMs }];
  }

  at(nowMs: number): number {
    return this.#samples.find(({ atMs }) => nowMs - atMs < this.#windowMs)?.durationMs ?? 0;
  }
}
