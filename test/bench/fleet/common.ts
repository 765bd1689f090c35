/** Code shared by the Quorate and etcd sides of `npm run bench fleet`, so that both are measured in the same way. */
import { setTimeout as sleep } from 'node:timers/promises';
import { costOf } from '../costs.js';

export interface Sizes {
  readonly routers: number;
  readonly processes: number;
  readonly scope: 'whole' | 'own';
  readonly entities: number;
  readonly groups: number;
  readonly idleSeconds: number;
  readonly rounds: number;
  readonly writes: number;
}

/** Measured values, keyed by their row in the table of results. */
export type Figures = Record<string, number>;

export const patienceMs = 1_800_000;
export const valueBytes = 256;
const inFlight = 64;

export function quantile(values: readonly number[], share: number): number {
  return values.toSorted((one, other) => one - other)[Math.floor((values.length - 1) * share)] ?? Number.NaN;
}

export const cpuMsOf = (pids: readonly number[]): number => pids.reduce((sum, pid) => sum + costOf(pid).cpuMs, 0);
export const memoryOf = (pids: readonly number[]): number => pids.reduce((sum, pid) => sum + costOf(pid).rssMb, 0);

/** Waits for `seconds`, and returns the CPU use of the processes during that time, in CPU seconds per minute. */
export async function idleCpu(pids: readonly number[], seconds: number): Promise<number> {
  const before = cpuMsOf(pids);
  await sleep(seconds * 1000);
  return ((cpuMsOf(pids) - before) / 1000) * (60 / seconds);
}

/** The median, over the rounds, of the time from a write until 99 % of the receivers hold it. */
export async function deliveryMs(
  rounds: number,
  write: (round: number) => Promise<readonly number[]>,
): Promise<number> {
  const delays: number[] = [];
  for (let round = 0; round < rounds; round += 1) {
    delays.push(quantile(await write(round), 0.99));
    await sleep(100);
  }
  return quantile(delays, 0.5);
}

export async function forEachInFlight<Item>(
  items: Iterable<Item>,
  work: (item: Item) => Promise<unknown>,
): Promise<void> {
  const shared = [...items].values();
  const worker = async (): Promise<void> => {
    for (const item of shared) await work(item);
  };
  await Promise.all(Array.from({ length: inFlight }, worker));
}

export const keys = (count: number): readonly string[] => Array.from({ length: count }, (_, number) => `key-${number}`);
