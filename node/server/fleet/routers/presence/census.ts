/**
 * Paces the requests for a heartbeat to routers that this controller may have missed. A router with a long keepalive
 * interval would otherwise stay unknown for minutes. Times are on the listening clock. Pure.
 */
const askedPerSecondMax = 1_600;
const askedAtOnceMax = 2_000;
/** Requests get lost, and the router may have to reconnect too. */
const attemptsMax = 3;

export class Census {
  readonly #answerMs: number;
  readonly #open = new Map<string, { dueMs: number; attempts: number; readonly isUnknown: boolean }>();
  #budget = { left: askedAtOnceMax, atMs: 0 };

  constructor(answerMs: number) {
    this.#answerMs = answerMs;
  }

  /** @param isUnknown whether the router may be online until it has left a request unanswered */
  add(router: string, dueMs: number, isUnknown = false): void {
    const open = this.#open.get(router);
    if (open === undefined || isUnknown) this.#open.set(router, { dueMs, attempts: 0, isUnknown });
    else if (open.attempts === 0) open.dueMs = Math.min(open.dueMs, dueMs);
  }

  heard(router: string): void {
    this.#open.delete(router);
  }

  isUnknown(router: string): boolean {
    const open = this.#open.get(router);
    return open?.isUnknown === true && open.attempts < 2;
  }

  get isComplete(): boolean {
    return !this.#open.keys().some((router) => this.isUnknown(router));
  }

  /** The routers to ask now. */
  takeDue(nowMs: number): readonly string[] {
    const left = Math.min(
      askedAtOnceMax,
      this.#budget.left + ((nowMs - this.#budget.atMs) * askedPerSecondMax) / 1_000,
    );
    const due = [
      ...this.#open
        .entries()
        .filter(([, { dueMs }]) => dueMs <= nowMs)
        .take(left),
    ];
    this.#budget = { left: left - due.length, atMs: nowMs };
    for (const [router, open] of due) {
      // Further attempts go to the end of the line.
      this.#open.delete(router);
      const attempts = open.attempts + 1;
      if (attempts < attemptsMax)
        this.#open.set(router, { ...open, attempts, dueMs: nowMs + this.#answerMs * attempts ** 2 });
    }
    return due.map(([router]) => router);
  }
}
