/** Waits for a condition until a deadline, which is measured with a monotonic clock. */
import { setTimeout as sleep } from 'node:timers/promises';

export interface PollClock {
  monotonicMs(): number;
  after(delayMs: number, call: () => void): unknown;
}

export interface PollOptions {
  readonly timeoutMs: number;
  /** The pause between two attempts. A function is asked before each pause. */
  readonly everyMs: number | (() => number);
  /** Aborting ends the wait with an `AbortError`. */
  readonly signal?: AbortSignal;
  /** Default: real time. */
  readonly clock?: PollClock;
}

/**
 * Calls `look` until it returns something other than undefined or false, and returns that. Returns undefined if the
 * deadline has passed after an attempt, so there is always at least one.
 */
export async function pollUntil<T>(
  look: () => Promise<T | false | undefined> | T | false | undefined,
  options: PollOptions,
): Promise<T | undefined> {
  const isFound = (value: T | false | undefined): value is T => value !== undefined && value !== false;
  const last = await pollLast(() => look(), isFound, options);
  return isFound(last) ? last : undefined;
}

/** Like `pollUntil`, for a caller that needs the last result even if it is not final. Attempts are numbered from 1. */
export async function pollLast<T>(
  look: (attempt: number) => Promise<T> | T,
  isFinal: (value: T, attempt: number) => boolean,
  { timeoutMs, everyMs, signal, clock }: PollOptions,
): Promise<T> {
  const now = (): number => clock?.monotonicMs() ?? performance.now();
  const deadline = now() + timeoutMs;
  for (let attempt = 1; ; attempt += 1) {
    const value = await look(attempt);
    if (isFinal(value, attempt) || now() >= deadline) return value;
    const pauseMs = typeof everyMs === 'number' ? everyMs : everyMs();
    if (clock === undefined) await sleep(pauseMs, undefined, { signal });
    else await new Promise<void>((resolve) => clock.after(pauseMs, resolve));
    signal?.throwIfAborted();
  }
}

/** Repeats `work` while it fails with a transient error. Throws any other error at once, and the last one at the deadline. */
export async function retryWhile<T>(
  work: () => Promise<T>,
  isTransient: (error: unknown) => boolean,
  options: PollOptions,
): Promise<T> {
  let lastError: unknown;
  const done = await pollUntil(async () => {
    try {
      return { value: await work() };
    } catch (error) {
      if (!isTransient(error)) throw error;
      lastError = error;
      return undefined;
    }
  }, options);
  if (done === undefined) throw lastError;
  return done.value;
}
