/** Clients that write continuously. They record the acknowledged writes, and the longest gap between them. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { ApiClient } from '../../messaging/index.js';
import { QuorateError } from '../../messaging/wire/errors.js';
import type { TestProcess } from './cluster.js';
import { eventually } from './wait.js';

export interface Acknowledged {
  readonly id: string;
  readonly index: number;
}

export interface Load {
  readonly acknowledged: readonly Acknowledged[];
  /** Errors other than those that call for a retry. There should be none. */
  readonly failures: readonly string[];
  /** Resolves when this many more writes have been acknowledged. */
  progress(writes: number): Promise<void>;
  /** Longest time without any acknowledgement since the last call, in milliseconds. */
  longestGapMs(): number;
  stop(): Promise<void>;
}

export interface LoadOptions {
  /** The prefix of each id; `load` by default. */
  readonly label?: string;
  /**
   * Pause between an answer and the next request. By default it is short while the test waits for writes, and longer while it
   * waits for anything else, because busy writers would slow that down.
   */
  readonly pauseMs?: number;
}

/**
 * Starts `writers` clients, each with one request in flight. A request is retried with the same id until it is
 * answered.
 */
export function startLoad(api: ApiClient, writers: number, { label = 'load', pauseMs }: LoadOptions = {}): Load {
  const acknowledged: Acknowledged[] = [];
  const failures: string[] = [];
  let stopped = false;
  let lastAt = performance.now();
  let longest = 0;
  let waiting: { readonly count: number; readonly resolve: () => void }[] = [];

  function note(one: Acknowledged): void {
    acknowledged.push(one);
    const now = performance.now();
    longest = Math.max(longest, now - lastAt);
    lastAt = now;
    for (const { resolve } of waiting.filter(({ count }) => acknowledged.length >= count)) resolve();
    waiting = waiting.filter(({ count }) => acknowledged.length < count);
  }

  async function write(writer: number): Promise<void> {
    for (let number = 0; !stopped; number += 1) {
      const id = `${label}-${writer}-${number}`;
      try {
        const { position } = await api.request(
          'model.create',
          { kind: 'service', id, name: id, spec: {} },
          { timeoutMs: 60_000 },
        );
        note({ id, index: position.index });
      } catch (error) {
        failures.push(`${id}: ${error instanceof QuorateError ? `${error.code}: ${error.message}` : String(error)}`);
      }
      if (!stopped) await sleep(pauseMs ?? (waiting.length > 0 ? 5 : 120));
    }
  }

  const running = Array.from({ length: writers }, (_, writer) => write(writer));
  return {
    acknowledged,
    failures,
    progress: (writes) => new Promise((resolve) => waiting.push({ count: acknowledged.length + writes, resolve })),
    longestGapMs() {
      const gap = Math.max(longest, performance.now() - lastAt);
      longest = 0;
      lastAt = performance.now();
      return gap;
    },
    async stop() {
      stopped = true;
      await Promise.all(running);
    },
  };
}

/** The router's log lines for services of a load, once it has logged `count` different ones. Logs are written in the background. */
export async function creationsIn(router: Pick<TestProcess, 'logs'>, count: number): Promise<readonly string[]> {
  const logged = (): readonly string[] => router.logs().match(/service load-\S+ created/g) ?? [];
  const different = (): number => new Set(logged()).size;
  await eventually(() => different() >= count, { what: `the router to log ${count} services`, show: different });
  return logged();
}
