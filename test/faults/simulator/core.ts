/**
 * Worlds of the Raft core alone, in which disks go back: ten times as many as whole schedules in the same time, and closer to the
 * order of single messages. The profile `core` runs them.
 */
import { Simulation } from '../../core/raft/harness/simulation.js';
import type { Coverage } from './coverage.js';
import type { Profile } from './plan.js';
import type { Outcome } from './simulation.js';

export type World = Profile | 'core' | 'fleet';

const stepsEach = 1_000;

export function simulateCore(seed: number): Outcome {
  const simulation = new Simulation({ seed, steps: stepsEach, losesPasts: true });
  let violation: Outcome['violation'];
  try {
    simulation.run();
  } catch (error) {
    violation = { check: 'core', text: error instanceof Error ? error.message : String(error), atMs: 0 };
  }
  const coverage: Coverage = {};
  for (const [what, times] of simulation.coverage) coverage[`core: ${what}`] = times;
  return { seed, violation, coverage, events: stepsEach, virtualMs: 0, operations: 0 };
}
