/**
 * Decides when the leader tests who receives its broadcasts. Each test goes to the whole fleet, so one for every
 * arrival would make connecting a fleet quadratic. Pure.
 */
import { serviceLimits as limits } from '../limits.js';

/** On average, tests reach at most this many routers in one tick. */
const recipientsPerTick = 100;

export class TestPacer {
  #untested = 0;
  #hasNewArrival = false;
  #ticks = 0;

  arrived(): void {
    this.#untested += 1;
    this.#hasNewArrival = true;
  }

  /** Call this once in each tick. If it returns true, send a test. */
  isDue(online: () => number): boolean {
    // No change can be broadcast while many routers are untested, so they wait only until the arrivals have ended.
    const isUrgent = this.#untested > limits.broadcastExceptionsMax && !this.#hasNewArrival;
    this.#hasNewArrival = false;
    this.#ticks += 1;
    const routers = this.#untested === 0 ? 0 : online();
    if (routers < limits.broadcastRoutersMin || (!isUrgent && this.#ticks * recipientsPerTick < routers)) return false;
    this.#untested = this.#ticks = 0;
    return true;
  }
}
