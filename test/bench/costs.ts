/** Reads the resource use of a process from the kernel. */
import { readFileSync } from 'node:fs';
import { heapOptions } from '../../console/local/heap-options.js';

export interface Cost {
  readonly cpuMs: number;
  readonly rssMb: number;
}

const ticksPerSecond = 100;

/** The CPU time and resident memory of a process. NaN if /proc does not provide them, or the process has exited. */
export function costOf(pid: number): Cost {
  try {
    const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]?.split(' ') ?? [];
    const rssKb = /VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1] ?? Number.NaN;
    return {
      cpuMs: ((Number(fields[11]) + Number(fields[12])) * 1000) / ticksPerSecond,
      rssMb: Math.round(Number(rssKb) / 1024),
    };
  } catch {
    return { cpuMs: Number.NaN, rssMb: Number.NaN };
  }
}

/** The CPU time of a process and of the children that it has waited for. */
export function cpuMsWithChildren(pid: number): number {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]?.split(' ') ?? [];
  return (fields.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks), 0) * 1000) / ticksPerSecond;
}

export function spentBetween(before: Cost, after: Cost): string {
  return !(after.cpuMs >= before.cpuMs)
    ? 'another process now'
    : `${Math.round(after.cpuMs - before.cpuMs)} ms CPU, ${after.rssMb} MB`;
}

/** The highest resident memory that a running process has had. */
export function peakMbOf(pid: number): number {
  return Math.round(Number(/VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]) / 1024);
}

/** The variables with which a controller writes a CPU profile into `folder`, and has its usual heap. Empty without a folder. */
export function profilingEnv(folder: string | undefined): Record<string, string> {
  const options = [...heapOptions('', Infinity), '--cpu-prof', `--cpu-prof-dir=${folder}`];
  return folder === undefined ? {} : { NODE_OPTIONS: options.join(' ') };
}
