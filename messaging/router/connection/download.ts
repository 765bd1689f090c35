/** Fetches the answers to sync requests in sizes that suit the link. A partly received answer survives a reconnect. */
import { decodePiece, type Piece } from '../../answer-piece.js';
import type { SyncRequest } from '../../schemas/router.js';
import type { RouterClock } from '../clock.js';
import { routerLimits as limits } from '../limits.js';
import { answerBytes, nextAnswerBytes } from './answer-size.js';

/** Resolves to null if no answer arrives. */
export type Send = (request: SyncRequest, controller: string | undefined) => Promise<Uint8Array | null>;

export class Download {
  readonly #send: Send;
  readonly #clock: Pick<RouterClock, 'now'>;
  #bytesMax: number = answerBytes.first;
  #fetches = 0;
  /** The request that is being answered, and the beginning of its answer. */
  #key = '';
  #received: Piece | undefined;
  #failures = 0;
  /** The size of the earlier pages of the model that is being fetched. */
  #pageBytes = 0;

  constructor(send: Send, clock: Pick<RouterClock, 'now'>) {
    this.#send = send;
    this.#clock = clock;
  }

  get loadedBytes(): number {
    return this.#pageBytes + (this.#received?.bytes.length ?? 0);
  }

  /** Fetches no further piece, because the router has caught up in another way. */
  cancel(): void {
    this.#fetches += 1;
    this.#received = undefined;
  }

  /** Resolves to null if the answer is incomplete, or if a later call has taken over. */
  async fetch(request: SyncRequest, controller?: string): Promise<Uint8Array | null> {
    const [key, fetch] = [JSON.stringify(request), ++this.#fetches];
    if (key !== this.#key) [this.#key, this.#received] = [key, undefined];
    if (request.want.what === 'changes' || request.want.cursor === null) this.#pageBytes = 0;
    for (;;) {
      const [held, bytesMax, sentAtMs] = [this.#received, this.#bytesMax, this.#clock.now()];
      const piece = { of: held?.pieceOf, offset: held?.bytes.length };
      // The controller that has the rest may be gone.
      const holder = this.#failures < limits.pageAttemptsMax ? held?.controller : undefined;
      const data = await this.#send({ ...request, bytesMax, piece }, holder ?? controller);
      if (fetch !== this.#fetches) return null;
      this.#bytesMax = nextAnswerBytes(bytesMax, data && { bytes: data.length, tookMs: this.#clock.now() - sentAtMs });
      this.#failures = data === null ? this.#failures + 1 : 0;
      const answer = data && this.#take(data);
      if (answer === undefined) continue;
      this.#pageBytes += answer?.length ?? 0;
      return answer;
    }
  }

  /** The whole answer; undefined if more is to come, and null if the piece does not fit. */
  #take(data: Uint8Array): Uint8Array | null | undefined {
    const [held, piece] = [this.#received, decodePiece(data)];
    this.#received = undefined;
    if (piece === undefined) return data;
    const before = held?.pieceOf === piece.pieceOf ? held.bytes : new Uint8Array();
    if (piece.offset !== before.length) return null;
    const bytes = Buffer.concat([before, piece.bytes]);
    if (bytes.length >= piece.total) return bytes;
    this.#received = { ...piece, bytes };
    return undefined;
  }
}
