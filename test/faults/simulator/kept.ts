/**
 * Schedules that once failed, kept as regression tests. Whole plans are stored, because a seed yields a different plan
 * as soon as `plan.ts` changes. The file has one JSON object per line. The report of a failed schedule ends with the
 * line to add, in which only the description `what` has to be filled in.
 */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { checkoutRoot } from '../../support/checkout.js';
import type { Plan } from './plan.js';

export interface KeptSchedule {
  /** The check that failed. */
  readonly check: string;
  readonly what: string;
  readonly plan: Plan;
}

export function keptSchedules(): readonly KeptSchedule[] {
  const text = readFileSync(path.join(checkoutRoot, 'test/faults/simulator/failed-schedules.jsonl'), 'utf8');
  return text
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line));
}
