/** Runs continuous writers, and measures the longest time around an event in which no write was acknowledged. */
import { eventually } from '../support/wait.js';

export interface Writers {
  /** Waits until the given number of further writes has been acknowledged. */
  progress(writes: number): Promise<void>;
  stop(): Promise<void>;
  /** The longest gap between acknowledgements, among the gaps that ended between `from` and `to`. */
  longestGapMs(from: number, to: number): number;
}

const progressTimeoutMs = 60_000;

/** Starts the given number of writers, each with one write in flight. */
export function startWriters(writers: number, write: (writer: number, number: number) => Promise<void>): Writers {
  const acknowledgedAt: number[] = [];
  let stopped = false;
  async function run(writer: number): Promise<void> {
    for (let number = 0; !stopped; number += 1) {
      await write(writer, number);
      acknowledgedAt.push(performance.now());
    }
  }
  const running = Array.from({ length: writers }, (_, writer) => run(writer));
  return {
    async progress(writes) {
      const goal = acknowledgedAt.length + writes;
      await eventually(() => acknowledgedAt.length >= goal, {
        what: `${writes} more acknowledged writes`,
        timeoutMs: progressTimeoutMs,
        intervalMs: 5,
      });
    },
    async stop() {
      stopped = true;
      await Promise.all(running);
    },
    longestGapMs: (from, to) => longestGapMs(acknowledgedAt, from, to),
  };
}

export function longestGapMs(acknowledgedAt: readonly number[], from: number, to: number): number {
  return acknowledgedAt.reduce((longest, at, place) => {
    const before = acknowledgedAt[place - 1];
    return before === undefined || at < from || at > to ? longest : Math.max(longest, at - before);
  }, 0);
}
