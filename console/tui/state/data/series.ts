/**
 * Series of measurements and rates. A second without a measurement has no value and is drawn as a gap; nothing is interpolated.
 */
import { seriesMax } from '../limits.js';

export interface Point {
  /** Steady time in seconds. */
  readonly second: number;
  readonly value: number;
}
export type Series = readonly Point[];

/** Adds a measurement. It replaces an earlier measurement of the same second. */
export function record(series: Series, second: number, value: number): Series {
  const last = series.at(-1);
  if (last !== undefined && second < last.second) return series;
  const kept = last?.second === second ? series.slice(0, -1) : series;
  return [...kept.slice(-(seriesMax - 1)), { second, value }];
}

/** Prepends the points of `past` that are older than the first point of `series`. */
export function precededBy(series: Series, past: Series): Series {
  const first = series[0]?.second ?? Number.POSITIVE_INFINITY;
  return [...past.filter(({ second }) => second < first), ...series].slice(-seriesMax);
}

/** The last `count` seconds up to `untilSecond`, one slot each; null without a measurement. */
export function slots(series: Series, untilSecond: number, count: number): readonly (number | null)[] {
  const found = new Map(series.map((point) => [point.second, point.value]));
  return Array.from({ length: count }, (_, index) => found.get(untilSecond - count + 1 + index) ?? null);
}

/** The newest value, unless it is older than `ageSecondsMax`. */
export function newest(series: Series, nowSecond: number, ageSecondsMax = 3): number | null {
  const last = series.at(-1);
  return last !== undefined && nowSecond - last.second <= ageSecondsMax ? last.value : null;
}

/** The value of a counter at one moment, from which a rate is calculated. */
export interface Mark {
  readonly atMs: number;
  readonly value: number;
}

/** No rate is calculated over a shorter time than this, because a single entry would look like a peak. */
const spanMsMin = 900;

/**
 * The rate per second from `from` to `to`. Returns null if they are too close together, and `restarted` if the counter
 * decreased.
 */
export function rateBetween(from: Mark, to: Mark): number | null | 'restarted' {
  if (to.value < from.value || to.atMs < from.atMs) return 'restarted';
  const spanMs = to.atMs - from.atMs;
  return spanMs < spanMsMin ? null : ((to.value - from.value) * 1_000) / spanMs;
}
