/** Nothing is confirmed while the site can still take it back. Stages and commands both wait by these rules. Pure. */

import type { RunningConfig } from '../../wire/schemas/running-configs.js';
import type { AppliedReport } from './programs.js';
import { programOf } from './programs.js';
import { namesText } from './reports.js';

export const probationWaitMaxMs = 300_000;
const probationAssumedMs = 60_000;

export type Probation = RunningConfig['probation'];

/** Undefined if the program cannot take its data of this type back. */
export function probationOf(report: AppliedReport | undefined, type: string): Probation {
  const program = programOf(report, type);
  if (program?.isOnProbation !== undefined) return program.isOnProbation ? 'running' : undefined;
  return program === undefined || (report?.isAgent && program.check === 'absent') ? undefined : 'unknown';
}

/** How long after its confirmation the data is watched at most. */
export function watchedForMs(probation: Probation): number {
  return probation === undefined ? 0 : probation === 'running' ? probationWaitMaxMs : probationAssumedMs;
}

export function probationWarning(routers: readonly string[], count = routers.length): string {
  return `the probation goes on, so the change can still be taken back on ${namesText(routers, count)}; \`quorate diff --routers\` shows that later`;
}
