/** The etcd watchers that stand in for routers. */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { machineMs } from '../../support/fleet.js';

export interface WatcherSettings {
  readonly urls: readonly string[];
  /** The keys of each watcher. */
  readonly watched: readonly (readonly string[] | 'all')[];
}

export interface Watchers {
  /** Runs `write`, which must change one key of each watcher, and returns how long each took to receive it. */
  delaysOf(write: () => Promise<unknown>): Promise<readonly number[]>;
  end(): void;
}

const program = fileURLToPath(new URL('./watcher-process.js', import.meta.url));

export async function startWatchers({ urls, watched }: WatcherSettings, processes: number): Promise<Watchers> {
  const children = Array.from({ length: processes }, () => fork(program));
  const nextArrivals = async (): Promise<readonly number[]> =>
    (await Promise.all(children.map((child) => once(child, 'message')))).flatMap(([times]) => times);
  for (const [turn, child] of children.entries())
    child.send({ urls, watched: watched.filter((_, number) => number % processes === turn) });
  await nextArrivals();
  return {
    async delaysOf(write) {
      const arrivals = nextArrivals();
      const sentAt = machineMs();
      await write();
      return (await arrivals).map((at) => at - sentAt);
    },
    end() {
      for (const child of children) child.disconnect();
    },
  };
}
