/** Measures what one job costs the process that a user waits for, and the leader. Needs Linux. */
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { shellWord } from '../../../messaging/util/shell-word.js';
import type { Machine } from '../../project/hosts/machines.js';
import { outputOf, productDefaults, quorateWith } from '../../support/cli.js';
import { runQuorate } from '../../support/process.js';
import { costOf, cpuMsWithChildren, peakMbOf } from '../costs.js';
import { timeoutMs } from '../folders/scene.js';

export type Interface = 'command' | 'console' | 'client' | 'agent' | 'none';

/** Long enough for two heartbeats of each router. */
const idleMs = 10_000;

interface Usage {
  readonly cpuMs: number;
  readonly peakMb: number;
  /** The number of runs of which the leader's time is the mean. */
  readonly runs: number;
}

const noUsage: Usage = { cpuMs: Number.NaN, peakMb: Number.NaN, runs: 1 };

interface Figures extends Usage {
  readonly tookMs: number;
  /** Without the leader's routine work, once that has been measured. NaN if the job has restarted the leader. */
  readonly leaderCpuMs: number;
}

export interface Measured extends Figures {
  readonly through: Interface;
  readonly job: string;
}

interface CommandOptions {
  readonly job?: string;
  /** The exit code that the command must have. */
  readonly code?: number;
}

type Variables = Readonly<Record<string, string>>;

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
  /** The test machine on which the commands run, with its own context in place of `cwd` and `flags`. */
  readonly machine?: Machine;
  /** For how long a short job is repeated. */
  readonly repeatMs: number;
  readonly leaderPid: () => Promise<number | undefined> | number | undefined;
  /** The share of a core that the leader uses while it has no job. */
  readonly routineShare?: number;
  /** A folder for the CPU profiles of the commands. */
  readonly profiles: string | undefined;
  readonly record: (measured: Measured) => void;
}

/** One run of a part of the benchmark. */
export interface Run extends Pick<MeterOptions, 'repeatMs' | 'profiles' | 'record'> {
  readonly sites: number;
  readonly seed: number;
}

export class Meter {
  readonly #options: MeterOptions;

  constructor(options: MeterOptions) {
    this.#options = options;
  }

  with(changes: Partial<MeterOptions>): Meter {
    return new Meter({ ...this.#options, ...changes });
  }

  /** Measures the work of an idle leader, and returns a meter that subtracts it. */
  async withoutRoutine(): Promise<Meter> {
    const idle = await this.#measure(() => sleep(idleMs, noUsage));
    this.#record('none', `${idleMs / 1_000} s of routine work`, idle);
    return this.with({ routineShare: idle.leaderCpuMs / idle.tookMs });
  }

  /** Returns the command's output. */
  async command(line: string, { job = line, code = 0 }: CommandOptions = {}): Promise<string> {
    let output = '';
    const measured = await this.#measure(() =>
      this.#usageOf(job, async (env) => {
        output = await this.#run(line, env, code);
      }),
    );
    this.#record('command', job, measured);
    return output;
  }

  /**
   * For commands that together leave the cluster as it was. One run costs the leader less than the variation of its
   * routine work, so its time is the mean of further runs. These run in this process, which saves their start.
   */
  async repeated(lines: readonly string[], { job = lines.join(), code = 0 }: CommandOptions = {}): Promise<void> {
    const { cwd, flags } = this.#options;
    const once = await this.#measure(() =>
      this.#usageOf(job, async (env) => {
        for (const line of lines) await this.#run(line, env, code);
      }),
    );
    const { leaderCpuMs, runs } = await this.#measure(async () => ({
      ...noUsage,
      runs: await this.#repeat(async () => {
        for (const line of lines)
          await outputOf(quorateWith(flags, { cwd, timeoutMs, env: productDefaults })(line), code);
      }),
    }));
    this.#record('command', job, { ...once, leaderCpuMs, runs });
  }

  /** For a process that keeps running. */
  async running(through: Interface, job: string, pid: number, work: () => Promise<unknown>): Promise<void> {
    this.#record(through, job, await this.#measure(() => usageWhile(through, pid, work)));
  }

  /** Like `running`, for short work that changes nothing. The times are the means of many runs. */
  async runningRepeatedly(through: Interface, job: string, pid: number, work: () => Promise<unknown>): Promise<void> {
    const measured = await this.#measure(async () => {
      let runs = 1;
      const { cpuMs, peakMb } = await usageWhile(through, pid, async () => {
        runs = await this.#repeat(work);
      });
      return { cpuMs: cpuMs / runs, peakMb, runs };
    });
    this.#record(through, job, measured);
  }

  /** Returns the number of runs. */
  async #repeat(work: () => Promise<unknown>): Promise<number> {
    const endAtMs = performance.now() + this.#options.repeatMs;
    let runs = 0;
    do {
      await work();
      runs += 1;
    } while (performance.now() < endAtMs);
    return runs;
  }

  async #run(line: string, env: Variables, code: number): Promise<string> {
    const { cwd, flags, machine } = this.#options;
    const assignments = Object.entries(env).map(([name, value]) => `${name}=${shellWord(value)}`);
    // `deploy plan` adds a context, which must not end up among the user's own.
    const local = { call: runQuorate, cwd, env: { ...env, XDG_CONFIG_HOME: path.join(cwd, 'config') }, timeoutMs };
    const running = machine?.run(`${assignments.join(' ')} quorate ${line}`) ?? quorateWith(flags, local)(line);
    return await outputOf(running, code).catch((cause) => {
      throw new Error(`\`quorate ${line}\` failed`, { cause });
    });
  }

  /** Sums the usage of the Node processes that `work` starts with the given variables. */
  async #usageOf(job: string, work: (env: Variables) => Promise<void>): Promise<Usage> {
    const { cwd, machine, profiles } = this.#options;
    const [hook, usage] = [path.join(machine ? '/tmp' : cwd, 'usage.cjs'), path.join(machine ? '/tmp' : cwd, 'usage')];
    const fromHere = (file: string): string => machine?.pathOf(file) ?? file;
    const profile = profiles && `--cpu-prof --cpu-prof-dir=${path.join(profiles, job.replaceAll(/\W+/g, '-'))}`;
    writeFileSync(fromHere(hook), usageHook);
    writeFileSync(fromHere(usage), '');
    await work({ BENCH_USAGE: usage, NODE_OPTIONS: `--require ${hook} ${profile ?? ''}` });
    const all: NodeJS.ResourceUsage[] = readFileSync(fromHere(usage), 'utf8')
      .trim()
      .split('\n')
      .map((each) => JSON.parse(each));
    return {
      cpuMs: all.reduce((sum, each) => sum + (each.userCPUTime + each.systemCPUTime) / 1_000, 0),
      peakMb: Math.max(...all.map(({ maxRSS }) => maxRSS / 1_024)),
      runs: 1,
    };
  }

  async #measure(work: () => Promise<Usage>): Promise<Figures> {
    const leader = (await this.#options.leaderPid()) ?? Number.NaN;
    const [beganAtMs, before] = [performance.now(), costOf(leader).cpuMs];
    const usage = await work();
    const tookMs = performance.now() - beganAtMs;
    const leaderCpuMs = Math.max(0, costOf(leader).cpuMs - before - tookMs * (this.#options.routineShare ?? 0));
    return { ...usage, tookMs: tookMs / usage.runs, leaderCpuMs: leaderCpuMs / usage.runs };
  }

  #record(through: Interface, job: string, figures: Figures): void {
    this.#options.record({ through, job, ...figures });
  }
}

async function usageWhile(through: Interface, pid: number, work: () => Promise<unknown>): Promise<Usage> {
  // This resets the peak of its memory.
  writeFileSync(`/proc/${pid}/clear_refs`, '5');
  const cpuMs = () => (through === 'agent' ? cpuMsWithChildren(pid) : costOf(pid).cpuMs);
  const before = cpuMs();
  await work();
  return { cpuMs: cpuMs() - before, peakMb: peakMbOf(pid), runs: 1 };
}
