/** Fetches the answers to sync requests in sizes that suit the link. A partly received answer survives a reconnect. */
import { decodePiece, decompress, type Piece } from '../../../wire/answer-piece.js';
import type { SyncRequest } from '../../../wire/schemas/router.js';
import type { RouterClock } from '../clock.js';
import { routerLimits as limits } from '../limits.js';
import { answerBytes, measuredForMs, nextAnswerBytes, showsBandwidth } from './answer-size.js';

/** Resolves to null if no answer arrives. */
export type Send = (request: SyncRequest, controller: string | undefined) => Promise<Uint8Array | null>;

export class Download {
  readonly #send: Send;
  readonly #clock: Pick<RouterClock, 'now'>;
  #bytesMax: number = answerBytes.first;
  #measuredAtMs = 0;
  /** Whether the last large answer took so long that compression is worth its CPU time. */
  #isSlow = false;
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

  /** The server may have closed the connection because the link was full, so the next answer is a small one. */
  disconnected(): void {
    this.#fetches += 1;
    this.#bytesMax = answerBytes.min;
  }

  /** Resolves to null if the answer is incomplete, or if a later call has taken over. */
  async fetch({ encoding: wanted, ...request }: SyncRequest, controller?: string): Promise<Uint8Array | null> {
    const key = JSON.stringify(request);
    const fetch = ++this.#fetches;
    if (key !== this.#key) {
      this.#key = key;
      this.#received = undefined;
    }
    const { want } = request;
    if (want.what === 'changes' || (want.cursor === null && want.resume === undefined)) this.#pageBytes = 0;
    if (this.#clock.now() - this.#measuredAtMs > measuredForMs)
      this.#bytesMax = Math.min(this.#bytesMax, answerBytes.first);
    for (;;) {
      const held = this.#received;
      const bytesMax = this.#bytesMax;
      const sentAtMs = this.#clock.now();
      const piece = { of: held?.pieceOf, offset: held?.bytes.length };
      // The controller that has the rest may be gone.
      const holder = this.#failures < limits.pageAttemptsMax ? held?.controller : undefined;
      const encoding = this.#isSlow ? 'br' : wanted;
      const data = await this.#send({ ...request, bytesMax, piece, encoding }, holder ?? controller);
      if (fetch !== this.#fetches) return null;
      this.#bytesMax = nextAnswerBytes(bytesMax, data && { bytes: data.length, tookMs: this.#clock.now() - sentAtMs });
      if (data !== null && showsBandwidth(data.length)) {
        this.#measuredAtMs = this.#clock.now();
        this.#isSlow = this.#bytesMax < answerBytes.max;
      }
      this.#failures = data === null ? this.#failures + 1 : 0;
      const answer = data && this.#take(data);
      if (answer === undefined) continue;
      this.#pageBytes += answer?.length ?? 0;
      return answer;
    }
  }

  /** The whole answer; undefined if more is to come, and null if the piece does not fit. */
  #take(data: Uint8Array): Uint8Array | null | undefined {
    const held = this.#received;
    const piece = decodePiece(data);
    this.#received = undefined;
    if (piece === undefined) return data;
    const before = held?.pieceOf === piece.pieceOf ? held.bytes : new Uint8Array();
    if (piece.offset !== before.length) return null;
    const bytes = Buffer.concat([before, piece.bytes]);
    if (bytes.length >= piece.total) return piece.encoding === undefined ? bytes : decompress(bytes);
    this.#received = { ...piece, bytes };
    return undefined;
  }
}
