/** Writes one value at a time. If several are waiting, only the newest is written. */
export class NewestWriter<Value extends NonNullable<unknown>> {
  readonly #write: (value: Value) => Promise<void>;
  readonly #onError: (error: unknown) => void;
  #next: Value | null = null;
  #running: Promise<void> | null = null;

  constructor(write: (value: Value) => Promise<void>, onError: (error: unknown) => void) {
    this.#write = write;
    this.#onError = onError;
  }

  write(value: Value): void {
    this.#next = value;
    this.#running ??= this.#run();
  }

  async idle(): Promise<void> {
    await this.#running;
  }

  async #run(): Promise<void> {
    while (this.#next !== null) {
      const value = this.#next;
      this.#next = null;
      await this.#write(value).catch(this.#onError);
    }
    this.#running = null;
  }
}
