/**
 * Lets periodic work of different timers and machines fall on the same moments. An idle process spends most of its CPU time on
 * waking up, and one that finds several messages or timers due wakes up once for all of them.
 */

/** The longest slot. Longer intervals are multiples of it, and are therefore not moved by more than half of it. */
const slotMsMax = 250;

/**
 * Rounds a delay so that it ends on a slot of the clock. The result is at least half of the delay.
 * @param nowMs the time of a clock that the timers share
 */
export function slottedDelay(delayMs: number, nowMs: number, slotMs = Math.min(delayMs, slotMsMax)): number {
  return Math.round((nowMs + delayMs) / slotMs) * slotMs - nowMs;
}
