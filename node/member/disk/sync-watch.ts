/**
 * Decides whether the disk is slow, from the elapsed time of its syncs. A sync that has not returned yet counts too.
 * While the disk may be slow, the watch also runs probe syncs, so that an idle controller detects both the fault and
 * the recovery.
 */
import type { Clock } from '../clock.js';
import { isStorageFull } from './full-disk.js';

export interface SyncWatchHooks {
  readonly clock: Clock;
  /** Writes and syncs a small amount of data; undefined if the store does not support that. */
  readonly probe: (() => Promise<void>) | undefined;
  /** Called when the disk becomes slow, or fast again. */
  readonly changed: (isSlow: boolean, syncMs: number) => void;
  readonly failed: (error: unknown) => void;
}

/**
 * Several consecutive syncs of this length would delay heartbeats, so later syncs move off the main thread for a while.
 * That costs throughput, so one such sync is not enough: a checkpoint or a busy CPU can cause it on a fast disk too.
 */
const blockingMsMax = 25;
const backgroundForMs = 60_000;
/**
 * The disk counts as slow after `slowSyncsMin` consecutive syncs of this length, or after one sync of `verySlowMs`. If
 * that one blocked the process, a second slow one must confirm it, because a pause of the process looks the same.
 */
const slowMs = 100;
const slowSyncsMin = 3;
const verySlowMs = 1_000;
/** The disk counts as fast again after this time without a slow sync. */
const calmMs = 3_000;
const lookEveryMs = 250;

interface RunningSync {
  readonly atMs: number;
  /** How often the watch has looked since. A process that is paused does not look. */
  looks: number;
}

export class SyncWatch {
  readonly #hooks: SyncWatchHooks;
  /** The syncs that have not returned yet, oldest first. */
  readonly #running = new Set<RunningSync>();
  /** Durations of the last syncs. */
  readonly #recent: number[] = [];
  #backgroundUntilMs = Number.NEGATIVE_INFINITY;
  #lastSlowAtMs = Number.NEGATIVE_INFINITY;
  #isSlow = false;
  #stopLooking: (() => void) | undefined;
  #stopped = false;

  constructor(hooks: SyncWatchHooks) {
    this.#hooks = hooks;
  }

  /** Whether the next sync should run outside the main thread. */
  get prefersBackground(): boolean {
    return this.#hooks.clock.monotonicMs() < this.#backgroundUntilMs;
  }

  /** How long the oldest unfinished sync has been running. */
  get runningMs(): number {
    const [oldest] = this.#running;
    return oldest === undefined ? 0 : this.#hooks.clock.monotonicMs() - oldest.atMs;
  }

  /** Duration of the slowest recent sync; 0 if all were fast. */
  get syncMs(): number {
    const longestMs = Math.max(this.#watchedMs(...this.#running), ...this.#recent);
    return longestMs < slowMs ? 0 : Math.round(longestMs);
  }

  /** The longest time for which one of these syncs has run, without the pauses of the process. */
  #watchedMs(...syncs: readonly RunningSync[]): number {
    const nowMs = this.#hooks.clock.monotonicMs();
    return Math.max(0, ...syncs.map(({ atMs, looks }) => Math.min(nowMs - atMs, (looks + 2) * lookEveryMs)));
  }

  /** Records a finished sync. */
  note(durationMs: number): void {
    if (this.#recent.push(durationMs) > slowSyncsMin) this.#recent.shift();
    const isBlocking = this.#recent.length === slowSyncsMin && this.#recent.every((each) => each >= blockingMsMax);
    if (durationMs < slowMs && !isBlocking) return;
    const nowMs = this.#hooks.clock.monotonicMs();
    this.#backgroundUntilMs = nowMs + backgroundForMs;
    if (durationMs >= slowMs) this.#lastSlowAtMs = nowMs;
    this.#judge();
  }

  /** Measures a sync that runs in the background, and resolves to its duration. */
  async measure(sync: Promise<void>): Promise<number> {
    const { clock } = this.#hooks;
    const began = { atMs: clock.monotonicMs(), looks: 0 };
    this.#running.add(began);
    this.#judge();
    await sync.finally(() => {
      this.#judge();
      this.#running.delete(began);
    });
    const durationMs = clock.monotonicMs() - began.atMs;
    this.note(this.#watchedMs(began));
    return durationMs;
  }

  stop(): void {
    if (this.#isSlow) this.#hooks.changed(false, 0);
    this.#isSlow = false;
    this.#stopped = true;
    this.#stopLooking?.();
  }

  #judge(): void {
    if (this.#stopped) return;
    const { clock, changed } = this.#hooks;
    this.#stopLooking ??= clock.every(lookEveryMs, () => this.#look());
    const slowSyncs = this.#recent.filter((durationMs) => durationMs >= slowMs).length;
    const isCalm = this.syncMs === 0 && clock.monotonicMs() - this.#lastSlowAtMs >= calmMs;
    const isVerySlow = (slowSyncs > 1 ? this.syncMs : this.#watchedMs(...this.#running)) >= verySlowMs;
    const isSlow = this.#isSlow ? !isCalm : slowSyncs >= slowSyncsMin || isVerySlow;
    if (isSlow === this.#isSlow) return;
    this.#isSlow = isSlow;
    changed(isSlow, this.syncMs);
  }

  #look(): void {
    for (const sync of this.#running) sync.looks += 1;
    this.#judge();
    if (this.#running.size > 0) return;
    if (this.#isSlow || this.syncMs > 0) return void this.#probe();
    this.#stopLooking?.();
    this.#stopLooking = undefined;
  }

  async #probe(): Promise<void> {
    const { probe, failed } = this.#hooks;
    try {
      if (probe !== undefined) await this.measure(probe());
    } catch (error) {
      if (!this.#stopped && !isStorageFull(error)) failed(error);
    }
  }
}
