/**
 * Time for processes that watch a cluster. Ages and intervals are measured in steady time, which does not follow when
 * the system clock is set. Times of day, and comparisons with timestamps from other machines, use the wall clock.
 */

export interface Moment {
  /** Steady time in milliseconds. */
  readonly now: number;
  /** How far the wall clock is ahead of steady time. Default: 0. */
  readonly wallOffsetMs?: number | undefined;
}

/** The wall clock at the start of this process, plus the monotonic time since then. */
export function steadyNow(): number {
  return Math.floor(performance.timeOrigin + performance.now());
}

export function currentMoment(): Moment {
  const now = steadyNow();
  return { now, wallOffsetMs: Date.now() - now };
}

/** Converts a steady time, by default that of the moment itself, to milliseconds since 1970 by the wall clock. */
export function wallTime({ now, wallOffsetMs = 0 }: Moment, at = now): number {
  return at + wallOffsetMs;
}
