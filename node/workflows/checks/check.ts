/**
 * A check is a named precondition that a workflow evaluates before it changes anything. It is a pure function from
 * facts to a finding.
 */

import { shellOperands } from '../../../messaging/util/shell-word.js';
import { plural } from '../../../messaging/util/words.js';
import { gateRemedy } from '../../../messaging/wire/errors.js';
import type { Finding, Impact, WorkflowParameters } from '../../../messaging/wire/schemas/operations.js';
import type { Facts } from '../facts.js';

export interface Check {
  /** Stable name, which scripts and documentation use. */
  readonly name: string;

  /** The default remedy. A finding can supply a more specific one. */
  readonly remedy: string | ((names: Names) => string);
  /** Whether the check is about the new member, and not the target of the workflow. */
  readonly ofCandidate?: true;
  readonly answer: (facts: Facts, subject: Subject) => Answer;
}

export interface Subject {
  readonly parameters: WorkflowParameters;
  /** Id of the controller that the check is about. Empty if a leadership transfer found no successor. */
  readonly target: string;
  /** How many failures the cluster tolerates after the operation. */
  readonly after: Impact;
  /** Id of another controller that is blank and could join, if one is waiting. */
  readonly blank?: string;
}

export type Names = Pick<Subject, 'target' | 'blank'>;

export const defaultRemedy = ({ remedy }: Check, names: Names): string =>
  typeof remedy === 'string' ? remedy : remedy(names);

export interface Answer {
  readonly outcome: Finding['outcome'];
  readonly sentence: string;
  readonly remedy?: string;
  /** The members whose repair would end this finding. If one is in trouble, the remedy for that cause is given. */
  readonly blames?: readonly string[];
  readonly operation?: Finding['operation'];
}

export const ok = (sentence: string): Answer => ({ outcome: 'ok', sentence });
export const warn = (sentence: string, remedy?: string): Answer => ({ outcome: 'warn', sentence, remedy });
export const fail = (sentence: string, remedy?: string): Answer => ({ outcome: 'fail', sentence, remedy });
export const blaming = (blames: readonly string[], answer: Answer): Answer => ({ ...answer, blames });

export const joinCommand = ({ blank = 'ID' }: Names): string => `quorate members join ${shellOperands(blank)}`;

/** Describes the quorum, for example `2 of 3 voters are healthy, 2 are needed`. */
export function quorumInWords({ voters, healthyVoters, quorum }: Impact): string {
  return `${healthyVoters} of ${plural(voters, 'voter')} ${healthyVoters === 1 ? 'is' : 'are'} healthy, ${quorum} ${quorum === 1 ? 'is' : 'are'} needed`;
}

export function bytes(amount: number): string {
  const units = ['bytes', 'KiB', 'MiB', 'GiB', 'TiB'];
  const power = Math.min(units.length - 1, Math.floor(Math.log2(Math.max(1, amount)) / 10));
  return `${(amount / 1024 ** power).toFixed(power === 0 ? 0 : 1)} ${units[power]}`;
}

export function milliseconds(amount: number): string {
  return Math.abs(amount) >= 10_000
    ? `${(amount / 1_000).toFixed(1)} s`
    : `${amount.toFixed(Math.abs(amount) < 10 ? 1 : 0)} ms`;
}

/** Defines the check of a workflow that must wait, like every change, until the baseline of gates is raised. */
export function baselineCheck(name: string, supported = 'all members support it'): Check {
  return {
    name,
    remedy: gateRemedy,
    answer: ({ baselineRefusal }) =>
      baselineRefusal === undefined ? ok(supported) : fail(baselineRefusal.message, baselineRefusal.remedy),
  };
}
