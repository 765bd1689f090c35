/**
 * Keeps this controller's metrics of the last few minutes in memory, so that a console can draw charts as soon as it
 * starts.
 */
import {
  type Readings,
  readingNames,
  readingSecondsMax,
  readingsOf,
} from '../../../messaging/rules/health/judge/readings.js';
import type { ApiResult } from '../../../messaging/wire/schemas/api.js';
import type { NodeStatus } from '../../../messaging/wire/schemas/status.js';
import type { Clock } from '../../member/clock.js';

/**
 * Minimum time between samples. Statuses are published once a second and on every change, and about one a second is
 * kept.
 */
const apartMsMin = 950;

export class RecentMetrics {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #nodeId: string;
  readonly #samples: { readonly atMs: number; readonly readings: Readings }[] = [];

  constructor({ clock, nodeId }: { readonly clock: Pick<Clock, 'monotonicMs'>; readonly nodeId: string }) {
    this.#clock = clock;
    this.#nodeId = nodeId;
  }

  /** Records a sample from this controller's status. Statuses of other controllers are ignored. */
  note(status: NodeStatus): void {
    const atMs = this.#clock.monotonicMs();
    const last = this.#samples.at(-1);
    if (status.node !== this.#nodeId || (last !== undefined && atMs - last.atMs < apartMsMin)) return;
    this.#samples.push({ atMs, readings: readingsOf(status) });
    while (atMs - (this.#samples[0]?.atMs ?? atMs) > readingSecondsMax * 1_000) this.#samples.shift();
  }

  answer(): ApiResult<'metrics.recent'> {
    const nowMs = this.#clock.monotonicMs();
    return {
      agesMs: this.#samples.map(({ atMs }) => Math.round(nowMs - atMs)),
      values: Object.fromEntries(readingNames.map((name) => [name, this.#samples.map((each) => each.readings[name])])),
    };
  }
}
