/** Exponential back-off: `firstMs` for attempt 0, twice as long for each further attempt, and never more than `maxMs`. */
export function backoffMs(attempt: number, firstMs: number, maxMs = Infinity): number {
  return Math.min(maxMs, firstMs * 2 ** attempt);
}
