import { slottedDelay } from '../../messaging/util/time-slots.js';

/** The source of time: a real clock in production, and a virtual one in the simulator. */
export interface Clock {
  /** Milliseconds since 1970, for display and for timestamps in commands. Never used to order events. */
  now(): number;
  /** Milliseconds since an arbitrary point in time. Never jumps. */
  monotonicMs(): number;
  /** Calls once after the delay. Returns a function that cancels the call. */
  after(delayMs: number, call: () => void): () => void;
  /**
   * Calls repeatedly, at the given interval. The first call may come slightly early or late, so that timers are aligned
   * and share their wake-ups. Calls that were missed while the process was busy are skipped.
   */
  every(intervalMs: number, call: () => void): () => void;
}

export const systemClock: Clock = {
  now: () => Date.now(),
  monotonicMs: () => performance.now(),
  after(delayMs, call) {
    const timer = setTimeout(call, delayMs);
    return () => clearTimeout(timer);
  },
  every(intervalMs, call) {
    const next = (): NodeJS.Timeout =>
      setTimeout(
        () => {
          timer = next();
          call();
        },
        slottedDelay(intervalMs, Date.now()),
      );
    let timer = next();
    return () => clearTimeout(timer);
  },
};

/**
 * Decides when the steps of a member's loop run. `turn` waits until all input that has already arrived is read, so that
 * one turn needs only one write to disk. `afterSend` lets messages leave the process before the disk is written.
 */
export interface Scheduler {
  turn(call: () => void): void;
  afterSend(call: () => void): void;
}

export const eventLoopScheduler: Scheduler = {
  // `setImmediate` runs after the poll phase, in which the sockets are read.
  turn: (call) => void setImmediate(call),
  // The NATS client writes to its socket in a microtask of its own, which was queued before this one.
  afterSend: (call) => queueMicrotask(call),
};

/** Resolves after the duration, or as soon as the signal is aborted. */
export function sleep(clock: Clock, durationMs: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal?.aborted) return resolve();
    const finish = (): void => {
      cancel();
      signal?.removeEventListener('abort', finish);
      resolve();
    };
    const cancel = clock.after(durationMs, finish);
    signal?.addEventListener('abort', finish);
  });
}
