/** Time and random numbers for the router client, replaced by tests. */
export interface RouterClock {
  /** Monotonic time in milliseconds. */
  now(): number;
  /** A random number from 0 to below 1. */
  random(): number;
  /** Runs `work` once after `delayMs`. Returns a function that cancels it. */
  after(delayMs: number, work: () => void): () => void;
  /** Milliseconds since 1970. */
  wallMs(): number;
}

export const realClock: RouterClock = {
  now: () => performance.now(),
  random: () => Math.random(),
  after: (delayMs, work) => {
    const timer = setTimeout(work, Math.max(0, delayMs));
    return () => clearTimeout(timer);
  },
  wallMs: () => Date.now(),
};
