/** Measures the resources of the process, and the delay of its event loop with a timer that is due every 250 ms. */
import { readdirSync } from 'node:fs';
import { performance } from 'node:perf_hooks';
import { freeBytesAt } from '../../../messaging/files/free-space.js';
import { slottedDelay } from '../../../messaging/util/time-slots.js';
import { tryOr } from '../../../messaging/util/try-or.js';
import type { Clock } from '../../member/clock.js';
import { Histogram } from '../../member/histogram.js';
import type { RuntimeFacts } from './facts.js';

const sampleEveryMs = 250;

export class RuntimeWatch {
  readonly #delay = new Histogram();
  #stop: () => void = () => undefined;

  constructor(clock: Clock) {
    this.#sampleLater(clock);
  }

  #sampleLater(clock: Clock): void {
    const delayMs = slottedDelay(sampleEveryMs, clock.now());
    const dueMs = clock.monotonicMs() + delayMs;
    this.#stop = clock.after(delayMs, () => {
      this.#delay.observe(Math.max(0, clock.monotonicMs() - dueMs) / 1_000);
      this.#sampleLater(clock);
    });
  }

  facts(): RuntimeFacts {
    const { user, system } = process.cpuUsage();
    const { rss, heapUsed } = process.memoryUsage();
    return {
      loopDelay: this.#delay,
      loopBusySeconds: performance.eventLoopUtilization().active / 1_000,
      cpuSeconds: (user + system) / 1_000_000,
      residentBytes: rss,
      heapUsedBytes: heapUsed,
      openFiles: openFiles(),
      startedAtSeconds: performance.timeOrigin / 1_000,
    };
  }

  stop(): void {
    this.#stop();
  }
}

function openFiles(): number | null {
  return tryOr(() => readdirSync('/proc/self/fd').length, null);
}

/** Returns the free bytes on the file system of `directory`, or null if they cannot be determined. */
export function freeBytesOf(directory: string): number | null {
  return tryOr(() => freeBytesAt(directory), null);
}
