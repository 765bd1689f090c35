/** Measures what one job costs the process that a user waits for, and the leader. Needs Linux. */
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { outputOf, quorateWith } from '../../support/cli.js';
import { runQuorate } from '../../support/process.js';
import { costOf, cpuMsWithChildren, peakMbOf } from '../costs.js';
import { timeoutMs } from '../folders/scene.js';

export type Interface = 'command' | 'console' | 'client' | 'agent' | 'none';

/** Long enough for two heartbeats of each router. */
const idleMs = 10_000;

interface Own {
  readonly cpuMs: number;
  readonly peakMb: number;
}

export interface Measured extends Own {
  readonly through: Interface;
  readonly job: string;
  readonly tookMs: number;
  /** Without the leader's routine work, once that has been measured. */
  readonly leaderCpuMs: number;
}

/** Makes a command write its use of resources when it exits. */
const usageHook = `process.on('exit', () => {
  if (require('node:worker_threads').isMainThread)
    require('node:fs').appendFileSync(process.env.BENCH_USAGE, JSON.stringify(process.resourceUsage()) + '\\n');
});`;

export interface MeterOptions {
  /** The working directory of the commands. */
  readonly cwd: string;
  /** The flags that every command gets. */
  readonly flags: readonly string[];
  readonly leaderPid: () => Promise<number | undefined> | number | undefined;
  /** The share of a core that the leader uses while it has no job. */
  readonly routineShare?: number;
  /** A folder for the CPU profiles of the commands. */
  readonly profiles: string | undefined;
  readonly record: (measured: Measured) => void;
}

export class Meter {
  readonly #options: MeterOptions;

  constructor(options: MeterOptions) {
    this.#options = options;
    writeFileSync(path.join(options.cwd, 'usage.cjs'), usageHook);
  }

  with(changes: Partial<MeterOptions>): Meter {
    return new Meter({ ...this.#options, ...changes });
  }

  /** Measures the work of an idle leader, and returns a meter that subtracts it. */
  async withoutRoutine(): Promise<Meter> {
    const idle = async (): Promise<Own> => sleep(idleMs, { cpuMs: Number.NaN, peakMb: Number.NaN });
    const { leaderCpuMs, tookMs } = await this.#measure('none', `${idleMs / 1_000} s of routine work`, idle);
    return this.with({ routineShare: leaderCpuMs / tookMs });
  }

  /**
   * Returns the command's output.
   * @param code the exit code that the command must have
   */
  async command(line: string, { job = line, code = 0 } = {}): Promise<string> {
    const { cwd, flags, profiles } = this.#options;
    const usage = path.join(cwd, 'usage.jsonl');
    const profile = profiles && `--cpu-prof --cpu-prof-dir=${path.join(profiles, job.replaceAll(/\W+/g, '-'))}`;
    const env = {
      // `deploy plan` adds a context, which must not end up among the user's own.
      XDG_CONFIG_HOME: path.join(cwd, 'config'),
      BENCH_USAGE: usage,
      NODE_OPTIONS: `--require ${path.join(cwd, 'usage.cjs')} ${profile ?? ''}`,
    };
    writeFileSync(usage, '');
    let output = '';
    await this.#measure('command', job, async () => {
      output = await outputOf(quorateWith(flags, { call: runQuorate, cwd, env, timeoutMs })(line), code);
      const all: NodeJS.ResourceUsage[] = readFileSync(usage, 'utf8')
        .trim()
        .split('\n')
        .map((each) => JSON.parse(each));
      return {
        cpuMs: all.reduce((sum, each) => sum + (each.userCPUTime + each.systemCPUTime) / 1_000, 0),
        peakMb: Math.max(...all.map(({ maxRSS }) => maxRSS / 1_024)),
      };
    });
    return output;
  }

  /** For a process that keeps running. */
  async running(through: Interface, job: string, pid: number, work: () => Promise<unknown>): Promise<void> {
    await this.#measure(through, job, async () => {
      // This resets the peak of its memory.
      writeFileSync(`/proc/${pid}/clear_refs`, '5');
      const cpuMs = () => (through === 'agent' ? cpuMsWithChildren(pid) : costOf(pid).cpuMs);
      const before = cpuMs();
      await work();
      return { cpuMs: cpuMs() - before, peakMb: peakMbOf(pid) };
    });
  }

  async #measure(through: Interface, job: string, work: () => Promise<Own>): Promise<Measured> {
    const leader = (await this.#options.leaderPid()) ?? Number.NaN;
    const [beganAtMs, before] = [performance.now(), costOf(leader).cpuMs];
    const own = await work();
    const tookMs = performance.now() - beganAtMs;
    const leaderCpuMs = Math.max(0, costOf(leader).cpuMs - before - tookMs * (this.#options.routineShare ?? 0));
    const measured = { through, job, ...own, tookMs, leaderCpuMs };
    this.#options.record(measured);
    return measured;
  }
}
