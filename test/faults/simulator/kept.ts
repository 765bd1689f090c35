/**
 * Schedules that once failed. Whole plans are kept, because a seed draws another plan as soon as `plan.ts` changes. The file has one
 * JSON object a line; the report of a failed schedule ends with the line to add, without `what` the fault was.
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
