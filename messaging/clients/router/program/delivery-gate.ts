/**
 * Delays notifications to the program while the files of its configs are being fetched, so that `config()` has the new data when
 * the program is notified of the change. The order of the notifications is kept.
 */
export class DeliveryGate {
  readonly #isOpen: () => boolean;
  #waiting: (() => void)[] = [];

  constructor(isOpen: () => boolean) {
    this.#isOpen = isOpen;
  }

  pass(tell: () => void): void {
    if (this.#waiting.length === 0 && this.#isOpen()) tell();
    else this.#waiting.push(tell);
  }

  /** Call this when the gate may have opened. */
  release(): void {
    if (!this.#isOpen()) return;
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const tell of waiting) tell();
  }
}
