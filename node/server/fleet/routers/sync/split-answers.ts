/**
 * Fits answers to a router's link. An answer is compressed if the router asks for that. If it exceeds what the link
 * carries in a few seconds, it is split, and kept for the further pieces.
 */

import { hash } from 'node:crypto';
import { sizedCache } from '../../../../../messaging/util/caches.js';
import { compress, encodePiece } from '../../../../../messaging/wire/answer-piece.js';
import type { SyncRequest } from '../../../../../messaging/wire/schemas/router.js';
import { serviceLimits as limits } from '../limits.js';

type Request = Pick<SyncRequest, 'router' | 'bytesMax' | 'piece'>;

interface Answer {
  readonly id: string;
  readonly bytes: Uint8Array;
  readonly encoding: 'br' | undefined;
}

/** An answer may exceed the wanted size by this factor, because a further round trip would take longer. */
const slack = 1.25;
/** An answer up to this size is sent as it is. */
const smallBytes = 1024;
/** The factor by which a page usually shrinks. */
const pageRatio = 3;
const keptBytesMax = 32 * 1024 * 1024;

export class SplitAnswers {
  readonly #controller: string;
  /** The last split answer of each router. */
  readonly #kept = sizedCache<string, Answer>(keptBytesMax, ({ bytes }) => bytes.length);
  readonly #now: () => number;
  #budget = { untilMs: Number.NEGATIVE_INFINITY, bytes: 0 };

  constructor(controller: string, now: () => number) {
    this.#now = now;
    this.#controller = controller;
  }

  /** The requested piece. Undefined if its answer is not kept, and has to be computed. */
  further(request: Request): Uint8Array | undefined {
    const kept = this.#kept.get(request.router);
    return kept !== undefined && kept.id === request.piece?.of ? this.#pieceOf(kept, request) : undefined;
  }

  /** Computes the answer, and returns it or a piece of it. */
  async first(
    request: SyncRequest,
    compute: (bytesMax: number | undefined) => Promise<Uint8Array>,
  ): Promise<Uint8Array> {
    const { piece, encoding, want, bytesMax = Infinity } = request;
    if (this.#now() >= this.#budget.untilMs)
      this.#budget = { untilMs: this.#now() + 1_000, bytes: limits.compressedBytesPerSecondMax };
    const budget = this.#budget;
    if (piece === undefined || encoding !== 'br' || budget.bytes <= 0)
      return this.#fit(await compute(request.bytesMax), request);
    // Several versions of an entity in one answer cost little more than one.
    const plainBytes = Math.min(limits.replyBytesMax, want.what === 'changes' ? Infinity : bytesMax * pageRatio);
    budget.bytes -= plainBytes;
    const plain = await compute(plainBytes);
    budget.bytes += plainBytes - plain.length;
    return plain.length <= smallBytes ? plain : this.#fit(compress(plain), request, encoding);
  }

  /** The id is a hash, so a router continues if the same answer is computed again. */
  #fit(bytes: Uint8Array, request: Request, encoding?: 'br'): Uint8Array {
    const { piece, bytesMax = Infinity } = request;
    const fits = piece === undefined || bytes.length <= Math.max(smallBytes, bytesMax * slack);
    if (fits && encoding === undefined) return bytes;
    const answer = { id: hash('sha256', bytes, 'base64url'), bytes, encoding };
    // A trial connection asks for one byte, and must not displace the answer that its router is fetching.
    if (!fits && bytesMax > 1) this.#kept.set(request.router, answer);
    return this.#pieceOf(answer, request);
  }

  #pieceOf({ id, bytes: all, encoding }: Answer, { piece, bytesMax = Infinity }: Request): Uint8Array {
    const offset = piece?.of === id ? (piece.offset ?? 0) : 0;
    const bytes = all.subarray(offset, all.length - offset <= bytesMax * slack ? undefined : offset + bytesMax);
    return encodePiece({ pieceOf: id, controller: this.#controller, offset, total: all.length, encoding, bytes });
  }
}
