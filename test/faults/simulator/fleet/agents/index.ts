/**
 * The profile `agents`: a pipeline runs the real `quorate apply` under a rollout policy, against whole controllers and real
 * agents. Only the agents' programs are models. `harm-watch.ts` checks safety, and `trial.ts` checks progress.
 */

import type { Outcome } from '../../simulation.js';
import { Fleet } from '../fleet.js';
import { simulateSite } from '../site.js';
import { CommandTrial, randomCommands } from './command-trial.js';
import { type AgentPlan, randomPlan } from './plan.js';
import { AgentTrial } from './trial.js';
import { randomWindowPlan, WindowTrial } from './window-trial.js';

/** The second half of each thousand seeds plays two teams and windows. */
const hasWindows = (seed: number): boolean => seed % 1_000 >= 500;

/** The quarter before it plays drawn commands with the default settings. */
const hasCommands = (seed: number): boolean => seed % 1_000 >= 250 && !hasWindows(seed);

const scheduleOf = (fleet: Fleet, trial: { play(): Promise<void> }) => ({
  play() {
    fleet.startAll();
    return trial.play();
  },
  close() {
    for (const machine of fleet.members) machine.abandon();
  },
});

/** @param script runs in place of a random plan */
export async function simulateAgents(
  seed: number,
  onTrace?: (line: string) => void,
  script?: AgentPlan,
): Promise<Outcome> {
  const coverage: Outcome['coverage'] = {};
  let operations = 0;
  const outcome = await simulateSite(seed, onTrace, (site, random) => {
    if (script === undefined && hasCommands(seed)) {
      const [fleet, steps] = [new Fleet(site), randomCommands(random)];
      operations = steps.length;
      for (const { kind } of steps) coverage[`agents: ${kind}`] = (coverage[`agents: ${kind}`] ?? 0) + 1;
      return scheduleOf(fleet, new CommandTrial(fleet, steps));
    }
    if (script === undefined && hasWindows(seed)) {
      const [fleet, plan] = [new Fleet(site), randomWindowPlan(random)];
      site.trace?.(`plan: ${JSON.stringify(plan)}`);
      operations = plan.steps.length;
      for (const name of [plan.crosses, ...plan.steps.map(({ kind }) => kind)])
        coverage[`agents: ${name}`] = (coverage[`agents: ${name}`] ?? 0) + 1;
      return scheduleOf(fleet, new WindowTrial(fleet, plan));
    }
    const [fleet, plan] = [new Fleet(site), script ?? { ...randomPlan(random), asks: seed % 2 === 0 }];
    site.trace?.(`plan: ${JSON.stringify(plan)}`);
    for (const { before = [], during = [], change, runs } of plan.rounds) {
      operations += runs;
      for (const name of [...Object.keys(change), ...[...before, ...during].map(({ kind }) => kind)])
        coverage[`agents: ${name}`] = (coverage[`agents: ${name}`] ?? 0) + 1;
    }
    return scheduleOf(fleet, new AgentTrial(fleet, plan));
  });
  return { ...outcome, operations, coverage };
}
