/**
 * A clock that excludes the time in which processes waited for a CPU. On a busy machine, exceeding a wall-clock limit
 * would not show a fault of the cluster. Linux reports this wait for each process; on other systems, all time counts.
 */
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { WaitedInVain } from '../../support/wait.js';

const lookEveryMs = 100;
/** Wall-clock limit, after which a wait fails however busy the machine is. */
export const wallMaxMs = 900_000;

export interface MachineTime {
  /** Settles like `work`, or rejects after `limitMs` of time in which none of the processes was waiting for a CPU. */
  within<T>(work: Promise<T>, what: string, limitMs: number): Promise<T>;
}

/**
 * Creates the clock. `processes` returns the ids of the processes that must make progress. `waitedMs` returns how long
 * one process has waited for a CPU, and is replaced in tests.
 */
export function machineTimeOf(
  processes: () => readonly number[],
  waitedMs: (pid: number) => number | undefined = waitedForProcessor,
): MachineTime {
  return {
    async within(work, what, limitMs) {
      let isOver = false;
      const watch = async (): Promise<never> => {
        const beganAt = performance.now();
        const waited = new Map<number, number>();
        let lookedAt = beganAt;
        for (let countedMs = 0; countedMs < limitMs && lookedAt - beganAt < wallMaxMs && !isOver;) {
          let longestMs = 0;
          for (const pid of processes()) {
            const total = waitedMs(pid);
            if (total !== undefined) longestMs = Math.max(longestMs, total - (waited.get(pid) ?? total));
            if (total !== undefined) waited.set(pid, total);
          }
          const now = performance.now();
          countedMs += Math.max(0, now - lookedAt - longestMs);
          lookedAt = now;
          await sleep(lookEveryMs);
        }
        throw new WaitedInVain(`timed out waiting for ${what} (${limitMs} ms in which all processes could run)`);
      };
      try {
        return await Promise.race([work, watch()]);
      } finally {
        isOver = true;
        work.catch(() => undefined);
      }
    },
  };
}

/** Total milliseconds that a process has waited for a CPU. /proc/PID/schedstat has it as its second field, in ns. */
function waitedForProcessor(pid: number): number | undefined {
  try {
    return Number(readFileSync(`/proc/${pid}/schedstat`, 'utf8').split(' ')[1]) / 1e6;
  } catch {
    return undefined;
  }
}
