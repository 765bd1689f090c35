/** Virtual time, which passes only when a test advances it. Timers fire in order, without real delays. */
export class VirtualClock {
  private timeMs = 1_000_000;
  /** Sorted so that the next timer is the last element. */
  private readonly timers: { readonly at: number; readonly fire: () => void }[] = [];

  now(): number {
    return this.timeMs;
  }

  /** Resolves after `durationMs` of virtual time, or as soon as the signal aborts. */
  sleep(durationMs: number, signal?: AbortSignal): Promise<void> {
    if (signal?.aborted === true) return Promise.resolve();
    return new Promise((resolve) => {
      const wake = (): void => {
        signal?.removeEventListener('abort', wake);
        resolve();
      };
      this.at(this.timeMs + durationMs, wake);
      signal?.addEventListener('abort', wake);
    });
  }

  at(timeMs: number, fire: () => void): void {
    let low = 0;
    let high = this.timers.length;
    // Insert the timer before all timers that fire first: those that are due earlier, and older ones that are due at the same
    // time.
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.timers[middle]?.at ?? 0) > timeMs) low = middle + 1;
      else high = middle;
    }
    this.timers.splice(low, 0, { at: timeMs, fire });
  }

  /** Advances time until the condition is true. @throws if it does not become true within the time limit */
  async until(isSo: () => boolean, what: string, withinMs = 7_200_000): Promise<void> {
    const deadline = this.timeMs + withinMs;
    for (;;) {
      // Every promise that can settle without time passing does so first.
      await new Promise((resolve) => setImmediate(resolve));
      if (isSo()) return;
      const timer = this.timers.pop();
      if (timer === undefined || timer.at > deadline)
        throw new Error(`not so within ${withinMs} ms of virtual time: ${what}`);
      this.timeMs = Math.max(this.timeMs, timer.at);
      timer.fire();
    }
  }

  async pass(durationMs: number): Promise<void> {
    let over = false;
    this.at(this.timeMs + durationMs, () => {
      over = true;
    });
    await this.until(() => over, 'time passes');
  }
}
