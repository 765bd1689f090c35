/**
 * Tracks latencies in two forms: a bounded window over the last minute, for the p50 and p99 that operators see, and a
 * histogram of all values.
 */
import { Histogram } from './histogram.js';

const samplesMax = 2_048;
const windowMs = 60_000;

export class LatencyWindow {
  /** All durations since the start, in seconds. */
  readonly histogram = new Histogram();
  // These arrays grow with the samples, so that a new member uses no memory for them.
  readonly #durations: number[] = [];
  readonly #times: number[] = [];
  #count = 0;

  add(durationMs: number, nowMs: number): void {
    const place = this.#count % samplesMax;
    this.#durations[place] = durationMs;
    this.#times[place] = nowMs;
    this.#count += 1;
    this.histogram.observe(durationMs / 1_000);
  }

  /** The p50 and p99 in milliseconds; null if there was no sample in the last minute. */
  percentiles(nowMs: number): { readonly p50: number | null; readonly p99: number | null } {
    const held = Math.min(this.#count, samplesMax);
    const recent: number[] = [];
    for (let place = 0; place < held; place += 1) {
      if (nowMs - (this.#times[place] ?? 0) <= windowMs) recent.push(this.#durations[place] ?? 0);
    }
    recent.sort((a, b) => a - b);
    return { p50: at(recent, 0.5), p99: at(recent, 0.99) };
  }
}

function at(sorted: readonly number[], share: number): number | null {
  return sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * share))] ?? null;
}
