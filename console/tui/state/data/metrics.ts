/**
 * Metrics of each controller, calculated from its statuses. Each second has one value, or none if it was not measured. Rates use
 * the controller's own counters and clock.
 */

import { type ReadingName, type Readings, readingNames } from '../../../../messaging/rules/health/judge/readings.js';
import type { ApiResult } from '../../../../messaging/wire/schemas/api.js';
import { type Point, precededBy, rateBetween, record, type Series } from './series.js';

export const metricKeys = readingNames;
export type MetricKey = ReadingName;
export type MetricSeries = Readonly<Partial<Record<MetricKey, Series>>>;

/** Counters at one moment, from which the next rates are calculated. */
export interface CounterMark {
  readonly atMs: number;
  readonly values: Readonly<Partial<Record<MetricKey, number>>>;
}

interface Metric {
  readonly title: string;
  /** `rate`: per second, from a counter that only rises. The other kinds are shown as reported. */
  readonly kind: 'rate' | 'milliseconds' | 'entries' | 'count';
  /** Description of the chart. */
  readonly explains: string;
}

export const metrics: Readonly<Record<MetricKey, Metric>> = {
  commits: { title: 'Commits/s', kind: 'rate', explains: 'entries committed' },
  proposals: { title: 'Proposals/s', kind: 'rate', explains: 'entries proposed as leader' },
  commitP50: { title: 'Commit p50', kind: 'milliseconds', explains: 'from proposal to commit, over the last minute' },
  commitP99: { title: 'Commit p99', kind: 'milliseconds', explains: 'the slowest 1% of commits' },
  syncP99: {
    title: 'Disk sync p99',
    kind: 'milliseconds',
    explains: 'log writes to disk, over the last minute',
  },
  applyLag: { title: 'Apply lag', kind: 'entries', explains: 'committed, but not yet applied' },
  replicationLag: { title: 'Replication lag', kind: 'entries', explains: 'of the follower that is furthest behind' },
  reads: { title: 'Reads/s', kind: 'rate', explains: 'linearizable reads' },
  requests: { title: 'Requests/s', kind: 'rate', explains: 'requests answered' },
  routers: { title: 'Routers online', kind: 'count', explains: 'as seen by this controller' },
};

/** The readings of one status, and their time by the controller's clock. */
export interface Sample {
  readonly atMs: number;
  readonly readings: Partial<Readings>;
}

export const unmeasured: Measured = { mark: null, series: {} };

export interface Measured {
  readonly mark: CounterMark | null;
  readonly series: MetricSeries;
}

/** Adds a status to the metrics. `continues` is false if the controller has restarted, which resets its counters. */
export function measured(before: Measured, sample: Sample, now: number, continues: boolean): Measured {
  const second = Math.floor(now / 1_000);
  const mark = markOf(sample);
  const from = continues ? before.mark : null;
  const gauges = addGauges(before.series, sample, second);
  if (from === null) return { mark, series: gauges };
  const rates = ratesBetween(from, mark);
  if (rates === null) return { mark: from, series: gauges };
  if (rates === 'restarted') return { mark, series: gauges };
  let series = gauges;
  for (const [key, rate] of rates) {
    series = { ...series, [key]: covered(series[key] ?? [], second, mark.atMs - from.atMs, rate) };
  }
  return { mark, series };
}

/** Adds the samples that a controller recorded before the console received its first status. */
export function withPast(present: Measured, { agesMs, values }: ApiResult<'metrics.recent'>, now: number): Measured {
  const past = agesMs.reduce((before, ageMs, at) => {
    const readings = Object.fromEntries(metricKeys.map((key) => [key, values[key]?.[at] ?? null]));
    return measured(before, { atMs: now - ageMs, readings }, now - ageMs, true);
  }, unmeasured);
  const series = metricKeys.map((key) => [key, precededBy(present.series[key] ?? [], past.series[key] ?? [])]);
  return { mark: present.mark, series: Object.fromEntries(series) };
}

function markOf({ atMs, readings }: Sample): CounterMark {
  const values: Partial<Record<MetricKey, number>> = {};
  for (const key of metricKeys) {
    const value = metrics[key].kind === 'rate' ? (readings[key] ?? null) : null;
    if (value !== null) values[key] = value;
  }
  return { atMs, values };
}

function addGauges(series: MetricSeries, { readings }: Sample, second: number): MetricSeries {
  const next: Partial<Record<MetricKey, Series>> = { ...series };
  for (const key of metricKeys) {
    if (metrics[key].kind === 'rate') continue;
    const value = readings[key] ?? null;
    if (value !== null) next[key] = record(next[key] ?? [], second, value);
  }
  return next;
}

/**
 * The rates between two marks. Returns null if the marks are too close together, and `restarted` if any counter
 * decreased.
 */
function ratesBetween(from: CounterMark, to: CounterMark): ReadonlyMap<MetricKey, number> | null | 'restarted' {
  const rates = new Map<MetricKey, number>();
  for (const key of metricKeys) {
    const before = from.values[key];
    const after = to.values[key];
    if (before === undefined || after === undefined) continue;
    const rate = rateBetween({ atMs: from.atMs, value: before }, { atMs: to.atMs, value: after });
    if (rate === null || rate === 'restarted') return rate;
    rates.set(key, rate);
  }
  return rates;
}

/**
 * Records a rate. Statuses are about a second apart, so a second may have no status. A rate that spans less than two
 * seconds is also recorded for the skipped second, while a rate over a longer span is recorded only for its last
 * second.
 */
function covered(series: Series, second: number, spanMs: number, rate: number): Series {
  const begun = (series.at(-1)?.second ?? second) === second - 2 && spanMs < rateSpanMsMax;
  return record(begun ? record(series, second - 1, rate) : series, second, rate);
}

const rateSpanMsMax = 2_000;

/** Time spans of the charts, in minutes. */
export const windowsMinutes = [1, 5, 15] as const;

/**
 * Divides a series into `columns` parts that end at `untilSecond`. Each part has the highest value of its seconds, so that no
 * peak is lost, or null without measurements.
 */
export function inColumns(
  series: readonly Point[],
  untilSecond: number,
  seconds: number,
  columns: number,
): readonly (number | null)[] {
  const found: (number | null)[] = Array.from({ length: columns }, () => null);
  const begin = untilSecond - seconds + 1;
  for (const { second, value } of series) {
    if (second < begin || second > untilSecond) continue;
    const at = Math.min(columns - 1, Math.floor(((second - begin) * columns) / seconds));
    found[at] = Math.max(found[at] ?? Number.NEGATIVE_INFINITY, value);
  }
  return found;
}
