/** A worker thread that runs ranges of seeds for `runner.ts`. */
import { parentPort, workerData } from 'node:worker_threads';
import { simulateCore, type World } from './core.js';
import { addCoverage, type Coverage } from './coverage.js';
import { makePlan } from './plan.js';
import type { Failure } from './runner.js';
import { type Outcome, simulate } from './simulation.js';

export interface Range {
  readonly from: number;
  readonly until: number;
  readonly profile: World | undefined;
  /** The worker ends after this many failures. */
  readonly failuresMax: number;
}

export interface Report {
  readonly schedules: number;
  readonly events: number;
  readonly operations: number;
  readonly virtualMs: number;
  readonly coverage: Coverage;
  readonly failures: readonly Failure[];
}

// Refusals create many errors, and their stack traces are never read.
Error.stackTraceLimit = 0;
const { currentSeed } = workerData as { readonly currentSeed: Float64Array };

async function runOne(seed: number, profile: World | undefined): Promise<Outcome> {
  if (profile === 'core') return simulateCore(seed);
  // Imported lazily, because only these profiles need the code of whole controllers.
  if (profile === 'fleet') return (await import('./fleet/index.js')).simulateFleet(seed);
  if (profile === 'agents') return (await import('./fleet/agents/index.js')).simulateAgents(seed);
  return simulate(makePlan(seed, profile));
}

async function runRange({ from, until, profile, failuresMax }: Range): Promise<Report> {
  const sum = {
    schedules: 0,
    events: 0,
    operations: 0,
    virtualMs: 0,
    coverage: {} as Coverage,
    failures: [] as Failure[],
  };
  for (let seed = from; seed < until && sum.failures.length < failuresMax; seed += 1) {
    currentSeed[0] = seed;
    const outcome = await runOne(seed, profile);
    sum.schedules += 1;
    sum.events += outcome.events;
    sum.operations += outcome.operations;
    sum.virtualMs += outcome.virtualMs;
    addCoverage(sum.coverage, outcome.coverage);
    if (outcome.violation !== undefined)
      sum.failures.push({ seed, check: outcome.violation.check, text: outcome.violation.text });
  }
  return sum;
}

parentPort?.on('message', (range: Range) => {
  runRange(range).then(
    (report) => parentPort?.postMessage(report),
    (error: unknown) => {
      throw error;
    },
  );
});
