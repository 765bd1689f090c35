/**
 * The definition of progress for every wait of a workflow. There is progress when a counter is higher than it has ever
 * been during the wait, so a transfer that keeps starting again makes none. Work that has no counter, such as verifying
 * a file, counts as progress for a limited time. Pure.
 */

export interface Progress {
  /** Bytes that have arrived, entries that are applied, members that are done, and so on. */
  readonly counters?: Readonly<Record<string, number>>;
  /** Whether the awaited party answers, and is doing work that no counter shows. */
  readonly isWorking?: boolean;
}

/** Work counts as progress for this long after a counter last rose, because a disk may hang while its process answers. */
export const workMaxMs = 900_000;

export class ProgressWatch {
  readonly #highest = new Map<string, number>();
  #roseAt: number;
  #movedAt: number;

  constructor(now: number) {
    this.#roseAt = now;
    this.#movedAt = now;
  }

  /** Records an observation, and returns the time since the last progress. */
  stalledMs({ counters = {}, isWorking = false }: Progress, now: number): number {
    for (const [name, value] of Object.entries(counters)) {
      if (value <= (this.#highest.get(name) ?? 0)) continue;
      this.#highest.set(name, value);
      this.#roseAt = now;
    }
    if (now - this.#roseAt <= (isWorking ? workMaxMs : 0)) this.#movedAt = now;
    return now - this.#movedAt;
  }
}
