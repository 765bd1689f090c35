/**
 * Aligns periodic work of different timers and machines to common time slots. An idle process spends most of its CPU
 * time on waking up, so it is cheaper to wake up once for several messages or timers.
 */

/** Maximum length of a slot. Rounding therefore moves a longer delay by at most half of this. */
const slotMsMax = 250;

/**
 * Rounds a delay so that it ends on a slot boundary. The result is at least half of the delay.
 * @param nowMs the current time on a clock that all the timers share
 */
export function slottedDelay(delayMs: number, nowMs: number, slotMs = Math.min(delayMs, slotMsMax)): number {
  return Math.round((nowMs + delayMs) / slotMs) * slotMs - nowMs;
}
