/** Decides when a router whose hellos go unanswered looks for a controller through its other NATS servers. */

const firstWaitMs = 15_000;
/** The wait doubles up to this multiple, because each search costs a connection to every server. */
const waitFactorMax = 32;

export class SearchSchedule {
  readonly #firstWaitMs: number;
  #dueAtMs: number | null = null;
  #factor = 1;

  /** @param keepaliveMs the interval of keepalives that the router asks for, which is long on a metered link */
  constructor(keepaliveMs = 0) {
    this.#firstWaitMs = Math.max(firstWaitMs, 2 * keepaliveMs);
  }

  answered(): void {
    this.#dueAtMs = null;
    this.#factor = 1;
  }

  /** Records an unanswered hello, and returns whether to search now. */
  unanswered(nowMs: number): boolean {
    this.#dueAtMs ??= nowMs + this.#firstWaitMs;
    if (nowMs < this.#dueAtMs) return false;
    this.#factor = Math.min(waitFactorMax, 2 * this.#factor);
    this.#dueAtMs = nowMs + this.#factor * this.#firstWaitMs;
    return true;
  }
}
