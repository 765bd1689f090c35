/**
 * Tracks the proposals and reads that this member has forwarded to the leader and that have no reply yet. Each gets
 * exactly one result: the reply, or `unknown` if the leader changes or does not reply in time.
 */
import type { NodeId, ProposalResult, RaftLimits, ReadResult } from './types.js';

interface Pending<T> {
  readonly what: T;
  readonly expires: number;
}

const unknown = {
  ok: false,
  code: 'unknown',
  message: 'the leader was lost before it answered; it is safe to retry with the same request id',
} as const;

export class Forwarded {
  readonly #prefix: string;
  readonly #limits: RaftLimits;
  readonly #proposals = new Map<string, Pending<string>>();
  readonly #reads = new Map<string, Pending<readonly string[]>>();
  #waitingReads: string[] = [];
  #readCount = 0;
  #sequence = 0;
  #now = 0;

  /**
   * Ids on the wire get a random prefix at each start, so that a late reply to an earlier incarnation matches no
   * request.
   */
  constructor(id: NodeId, random: () => number, limits: RaftLimits) {
    const incarnation = () => Math.floor(random() * 2 ** 32).toString(36);
    this.#prefix = `${id}.${incarnation()}${incarnation()}`;
    this.#limits = limits;
  }

  /** Registers a proposal, and returns its id on the wire. Undefined if too many proposals are pending. */
  addProposal(proposalId: string): string | undefined {
    if (this.#proposals.size >= this.#limits.forwardedProposalsMax) return undefined;
    const name = this.#name();
    this.#proposals.set(name, { what: proposalId, expires: this.#expiry() });
    return name;
  }

  /**
   * Removes the proposal with this id on the wire, and returns the caller's id for it. Undefined if it is not pending.
   */
  takeProposal(name: string): string | undefined {
    const pending = this.#proposals.get(name);
    this.#proposals.delete(name);
    return pending?.what;
  }

  /** Queues a read for the next batch. Returns false if too many reads are pending. */
  addRead(requestId: string): boolean {
    if (this.#readCount >= this.#limits.pendingReadsMax) return false;
    this.#readCount++;
    this.#waitingReads.push(requestId);
    return true;
  }

  get hasWaitingReads(): boolean {
    return this.#waitingReads.length > 0;
  }

  /** Groups the pending reads into one ReadIndex request, and returns its id. */
  takeReadBatch(): string {
    const name = this.#name();
    this.#reads.set(name, { what: this.#waitingReads, expires: this.#expiry() });
    this.#waitingReads = [];
    return name;
  }

  takeReads(name: string): readonly string[] {
    const pending = this.#reads.get(name);
    if (!pending) return [];
    this.#reads.delete(name);
    this.#readCount -= pending.what.length;
    return pending.what;
  }

  /** Advances by one tick, and gives up on requests that have waited for two election timeouts. */
  tick(): { readonly proposals: ProposalResult[]; readonly reads: ReadResult[] } {
    this.#now++;
    const lost = { proposals: [] as ProposalResult[], reads: [] as ReadResult[] };
    // A Map iterates in insertion order, so the search can stop at the first request that has not expired.
    for (const [name, { what, expires }] of this.#proposals) {
      if (expires > this.#now) break;
      this.#proposals.delete(name);
      lost.proposals.push({ proposalId: what, result: unknown });
    }
    for (const [name, { expires }] of this.#reads) {
      if (expires > this.#now) break;
      for (const requestId of this.takeReads(name)) lost.reads.push({ requestId, result: unknown });
    }
    return lost;
  }

  abandon(): { readonly proposals: ProposalResult[]; readonly reads: ReadResult[] } {
    const proposals = [...this.#proposals.values()].map(({ what }) => ({ proposalId: what, result: unknown }));
    const ids = [...[...this.#reads.values()].flatMap(({ what }) => what), ...this.#waitingReads];
    const reads = ids.map((requestId) => ({ requestId, result: unknown }));
    this.#proposals.clear();
    this.#reads.clear();
    this.#waitingReads = [];
    this.#readCount = 0;
    return { proposals, reads };
  }

  #name(): string {
    this.#sequence++;
    return `${this.#prefix}.${this.#sequence}`;
  }

  #expiry(): number {
    return this.#now + 2 * this.#limits.electionTimeoutTicks;
  }
}
