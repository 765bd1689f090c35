/** Limits the time that all the work of one kind takes from a turn of the event loop, however many requests ask for it. */
export class TurnBudget {
  readonly #now: () => number;
  readonly #perTurnMs: number;
  #endsAtMs: number | undefined;

  constructor(now: () => number, perTurnMs: number) {
    this.#now = now;
    this.#perTurnMs = perTurnMs;
  }

  /** Whether a further step may run in this turn. */
  get hasRoom(): boolean {
    if (this.#endsAtMs !== undefined) return this.#now() < this.#endsAtMs;
    this.#endsAtMs = this.#now() + this.#perTurnMs;
    setImmediate(() => {
      this.#endsAtMs = undefined;
    });
    return true;
  }
}
