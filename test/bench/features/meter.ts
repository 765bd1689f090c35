/** Measures what one job costs the process that a user waits for, and the leader. Needs Linux. */
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { outputOf, quorateOn } from '../../support/cli.js';
import { runQuorate } from '../../support/process.js';
import { costOf, cpuMsWithChildren, peakMbOf } from '../costs.js';
import { type Scene, timeoutMs } from '../folders/scene.js';

export type Interface = 'command' | 'console' | 'client' | 'agent';

interface Own {
  readonly cpuMs: number;
  readonly peakMb: number;
}

export interface Measured extends Own {
  readonly through: Interface;
  readonly job: string;
  readonly tookMs: number;
  readonly leaderCpuMs: number;
}

/** Makes a command write its use of resources when it exits. */
const usageHook = `process.on('exit', () => {
  if (require('node:worker_threads').isMainThread)
    require('node:fs').appendFileSync(process.env.BENCH_USAGE, JSON.stringify(process.resourceUsage()) + '\\n');
});`;

export class Meter {
  readonly measured: Measured[] = [];
  readonly #scene: Scene;
  readonly #profiles: string | undefined;

  /** @param profiles a folder for the CPU profiles of the commands */
  constructor(scene: Scene, profiles: string | undefined) {
    this.#scene = scene;
    this.#profiles = profiles;
    scene.write('usage.cjs', usageHook);
  }

  /** @param code the exit code that the command must have */
  command(line: string, { job = line, code = 0 } = {}): Promise<void> {
    const { cluster, cwd, write } = this.#scene;
    const usage = path.join(cwd, 'usage.jsonl');
    const profile =
      this.#profiles && `--cpu-prof --cpu-prof-dir=${path.join(this.#profiles, job.replaceAll(/\W+/g, '-'))}`;
    const env = { BENCH_USAGE: usage, NODE_OPTIONS: `--require ${path.join(cwd, 'usage.cjs')} ${profile ?? ''}` };
    write('usage.jsonl', '');
    return this.#measure('command', job, async () => {
      const finished = await quorateOn(cluster, { call: runQuorate, cwd, env, timeoutMs })(line);
      await outputOf(Promise.resolve({ ...finished, code: finished.code === code ? 0 : (finished.code ?? 1) || 1 }));
      const all: NodeJS.ResourceUsage[] = readFileSync(usage, 'utf8')
        .trim()
        .split('\n')
        .map((each) => JSON.parse(each));
      return {
        cpuMs: all.reduce((sum, each) => sum + (each.userCPUTime + each.systemCPUTime) / 1_000, 0),
        peakMb: Math.max(...all.map(({ maxRSS }) => maxRSS / 1_024)),
      };
    });
  }

  /** For a process that keeps running. */
  running(through: Interface, job: string, pid: number, work: () => Promise<unknown>): Promise<void> {
    return this.#measure(through, job, async () => {
      // This resets the peak of its memory.
      writeFileSync(`/proc/${pid}/clear_refs`, '5');
      const cpuMs = () => (through === 'agent' ? cpuMsWithChildren(pid) : costOf(pid).cpuMs);
      const before = cpuMs();
      await work();
      return { cpuMs: cpuMs() - before, peakMb: peakMbOf(pid) };
    });
  }

  async #measure(through: Interface, job: string, work: () => Promise<Own>): Promise<void> {
    const { cluster } = this.#scene;
    const leader = cluster.node(await cluster.leader()).process?.pid ?? Number.NaN;
    const [beganAtMs, before] = [performance.now(), costOf(leader).cpuMs];
    const own = await work();
    const [tookMs, leaderCpuMs] = [performance.now() - beganAtMs, costOf(leader).cpuMs - before];
    this.measured.push({ through, job, ...own, tookMs, leaderCpuMs });
    console.error(`${through}, ${job}: ${Math.round(tookMs)} ms`);
  }
}
