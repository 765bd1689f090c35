/**
 * Helpers that wait for conditions instead of fixed durations, so that a slow machine makes tests slower but does not
 * fail them.
 */

import { inspect } from 'node:util';
import { pollUntil } from '../util/poll.js';

export interface EventuallyOptions<T> {
  /** The awaited condition, as the end of the sentence "timed out waiting for …". */
  readonly what: string;
  /** Default 30,000. */
  readonly timeoutMs?: number;
  /**
   * Pause between two checks. By default it grows over time. It grows faster if the condition returns a promise,
   * because such a condition queries another process.
   */
  readonly intervalMs?: number;
  /** Part of the last value to show after a timeout. Default: the whole value. */
  readonly show?: (last: T) => unknown;
}

export class WaitedInVain extends Error {
  override readonly name = 'WaitedInVain';
}

const defaultTimeoutMs = 30_000;
const intervalMinMs = 20;
const intervalMaxMs = 300;

type Truthy<T> = Exclude<T, false | null | undefined | 0 | ''>;

/**
 * Repeats `condition` until it returns something truthy, and returns that. An exception counts as not yet met. After the timeout,
 * the error names the condition and the last value.
 */
export async function eventually<T>(
  condition: () => T | Promise<T>,
  options: EventuallyOptions<T>,
): Promise<Truthy<Awaited<T>>> {
  const { what, timeoutMs = defaultTimeoutMs, intervalMs, show = (last: T): unknown => last } = options;
  let pauseMs = intervalMinMs;
  let seen = (): string => '';
  const look = async (): Promise<Truthy<Awaited<T>> | undefined> => {
    try {
      const asked = condition();
      pauseMs = Math.min(intervalMaxMs, pauseMs * (asked instanceof Promise ? 1.4 : 1.1));
      const value = await asked;
      if (value) return value as Truthy<Awaited<T>>;
      seen = () => inspect(show(value), { depth: 6, breakLength: 120 });
    } catch (error) {
      seen = () => (error instanceof Error ? `${error.name}: ${error.message}` : inspect(error));
    }
    return undefined;
  };
  const found = await pollUntil(look, { timeoutMs, everyMs: () => intervalMs ?? pauseMs });
  if (found === undefined)
    throw new WaitedInVain(`timed out waiting for ${what} (${timeoutMs} ms); last seen: ${seen()}`);
  return found;
}

/** Waits for `promise`; after the timeout, throws an error that names `what`. Keeps the process alive meanwhile. */
export async function within<T>(promise: Promise<T>, what: string, timeoutMs = defaultTimeoutMs): Promise<T> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<never>((_resolve, reject) => {
    timer = setTimeout(() => reject(new WaitedInVain(`timed out waiting for ${what} (${timeoutMs} ms)`)), timeoutMs);
  });
  try {
    return await Promise.race([promise, late]);
  } finally {
    clearTimeout(timer);
  }
}
