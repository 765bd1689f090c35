/**
 * ReadIndex: linearizable reads that need no disk write and do not rely on clocks (dissertation, section 6.4). The
 * leader records its commit index, sends a round of heartbeats, and answers once a quorum has confirmed that it is
 * still the leader. Reads that arrive during a round share the next round. Rounds are numbered, and confirming one
 * round also confirms all earlier ones.
 */
import type { Index, NodeId } from './types.js';

/** Maximum number of rounds in flight. More would save no time, because one confirmation covers all earlier rounds. */
const roundsMax = 4;

/** A pending read. `from` is the leader itself, or the follower that forwarded the read. */
export interface ReadRequest {
  readonly from: NodeId;
  readonly requestId: string;
}

interface Round {
  readonly round: number;
  readonly index: Index;
  readonly requests: readonly ReadRequest[];
}

export class ReadRounds {
  readonly #pendingMax: number;
  #waiting: ReadRequest[] = [];
  #rounds: Round[] = [];
  #pending = 0;
  #lastRound = 0;

  constructor(pendingMax: number) {
    this.#pendingMax = pendingMax;
  }

  /** Queues a read for the next round. Returns false if too many reads are pending. */
  add(request: ReadRequest): boolean {
    if (this.#pending >= this.#pendingMax) return false;
    this.#pending++;
    this.#waiting.push(request);
    return true;
  }

  /** Whether reads are waiting and a new round may start. */
  get due(): boolean {
    return this.#waiting.length > 0 && this.#rounds.length < roundsMax;
  }

  /** The number of the latest round in flight; 0 if there is none. */
  get current(): number {
    return this.#rounds.length > 0 ? this.#lastRound : 0;
  }

  /** Begins a round for all waiting reads, which get the index `commit` once the round is confirmed. */
  begin(commit: Index): number {
    this.#lastRound++;
    this.#rounds.push({ round: this.#lastRound, index: commit, requests: this.#waiting });
    this.#waiting = [];
    return this.#lastRound;
  }

  /**
   * Completes all rounds up to `round`, which a quorum has confirmed. Returns their reads, each with its read index.
   */
  confirm(round: number): readonly { readonly request: ReadRequest; readonly index: Index }[] {
    const answers: { request: ReadRequest; index: Index }[] = [];
    for (let first = this.#rounds[0]; first && first.round <= round; first = this.#rounds[0]) {
      this.#rounds.shift();
      for (const request of first.requests) answers.push({ request, index: first.index });
    }
    this.#pending -= answers.length;
    return answers;
  }

  /** Removes and returns all pending reads. Called when leadership is lost. */
  abandon(): readonly ReadRequest[] {
    const requests = [...this.#rounds.flatMap((round) => round.requests), ...this.#waiting];
    this.#rounds = [];
    this.#waiting = [];
    this.#pending = 0;
    return requests;
  }
}
