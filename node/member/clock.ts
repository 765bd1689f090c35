import { slottedDelay } from '../../messaging/time-slots.js';

/** The interface to time: a real clock in production, a virtual one in the simulator. */
export interface Clock {
  /** Milliseconds since 1970: for people, and for stamps in commands. Never used to decide an order. */
  now(): number;
  /** Milliseconds since some moment; never jumps. */
  monotonicMs(): number;
  /** Calls once after the delay. Returns a function that cancels the call. */
  after(delayMs: number, call: () => void): () => void;
  /**
   * Calls at each interval; the first call may come a little earlier or later, so that the calls of all timers share their
   * moments. Calls missed while the process was busy are not repeated.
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
 * Decides when a turn of a member's loop runs. `turn` first gathers all input that has already arrived, so that one turn is
 * one write to disk. `afterSend` lets messages leave the process before the disk is written.
 */
export interface Scheduler {
  turn(call: () => void): void;
  afterSend(call: () => void): void;
}

export const eventLoopScheduler: Scheduler = {
  // After the poll phase, in which the sockets were read.
  turn: (call) => void setImmediate(call),
  // The NATS client writes to its socket in a microtask of its own, which was queued before this one.
  afterSend: (call) => queueMicrotask(call),
};
