/** Splits an answer that exceeds what a router's link carries in a few seconds, and keeps it for the further pieces. */

import { createHash } from 'node:crypto';
import { encodePiece } from '../../../messaging/answer-piece.js';
import type { SyncRequest } from '../../../messaging/schemas/router.js';
import { SizedCache } from '../../../messaging/util/sized-cache.js';

type Request = Pick<SyncRequest, 'router' | 'bytesMax' | 'piece'>;

interface Answer {
  readonly id: string;
  readonly bytes: Uint8Array;
}

/** An answer may exceed the wanted size by this much, because a further round trip would take longer. */
const slackBytes = 16 * 1024;
const keptBytesMax = 32 * 1024 * 1024;

export class SplitAnswers {
  readonly #controller: string;
  /** The last split answer of each router. */
  readonly #kept = new SizedCache<string, Answer>(keptBytesMax);

  constructor(controller: string) {
    this.#controller = controller;
  }

  /** The requested piece. Undefined if its answer is not kept, and has to be computed. */
  further(request: Request): Uint8Array | undefined {
    const kept = this.#kept.get(request.router);
    return kept !== undefined && kept.id === request.piece?.of ? this.#pieceOf(kept, request) : undefined;
  }

  /** The answer itself, or a piece of it. The id is a hash, so a router continues if the same answer is computed again. */
  fit(bytes: Uint8Array, request: Request): Uint8Array {
    const { piece, bytesMax = Infinity } = request;
    if (piece === undefined) return bytes;
    if (bytes.length <= bytesMax + slackBytes) return bytes;
    const id = createHash('sha256').update(bytes).digest('base64url');
    return this.#pieceOf(this.#kept.set(request.router, { id, bytes }, bytes.length), request);
  }

  #pieceOf({ id, bytes: all }: Answer, { piece, bytesMax = Infinity }: Request): Uint8Array {
    const offset = piece?.of === id ? (piece.offset ?? 0) : 0;
    const bytes = all.subarray(offset, offset + bytesMax);
    return encodePiece({ pieceOf: id, controller: this.#controller, offset, total: all.length, bytes });
  }
}
