/**
 * The profile `core`, which simulates the Raft core alone, with disks that are rolled back. It runs ten times as many
 * schedules as the full simulation in the same time, and has finer control over the order of messages.
 */
import { Simulation } from '../../core/raft/harness/simulation.js';
import type { Coverage } from './coverage.js';
import type { Profile } from './plan.js';
import type { Outcome } from './simulation.js';

export type World = Profile | UnplannedWorld;

/** The worlds whose schedules cannot be reduced. */
export const unplannedWorlds = ['core', 'fleet', 'agents'] as const;
export type UnplannedWorld = (typeof unplannedWorlds)[number];
export const isUnplanned = (name: string | undefined): name is UnplannedWorld =>
  unplannedWorlds.some((each) => each === name);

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
