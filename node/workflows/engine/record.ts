/** Pure functions that create and update an operation's record. */

import type { WireError } from '../../../messaging/wire/errors.js';
import type {
  Finding,
  Operation,
  OperationParameters,
  StepRecord,
} from '../../../messaging/wire/schemas/operations.js';
import type { Workflow } from '../definition.js';

export type Phase = 'steps' | 'verifications';

interface NewOperation
  extends Pick<Operation, 'id' | 'parameters' | 'requestedBy' | 'origin' | 'runner' | 'before' | 'after'> {
  readonly workflow: Workflow;
  readonly target: string;
  readonly at: number;
  readonly findings: readonly Finding[];
}

export function newOperation(given: NewOperation): Operation {
  const { workflow, parameters, target, at, findings, ...rest } = given;
  return {
    ...rest,
    parameters,
    state: 'running',
    startedAt: at,
    updatedAt: at,
    finishedAt: null,
    findings: recorded(findings),
    steps: stepsOf(workflow, parameters).map((step) => pending(step.name, step.title(target, parameters))),
    verifications: workflow.verifications.map((each) => pending(each.name, each.title(target, parameters))),
    error: null,
  };
}

/**
 * Drops `cause` and `operation` from findings before they are stored. Storing them would need a feature gate, because the
 * members' records would otherwise differ.
 */
export const recorded = (findings: readonly Finding[]): Finding[] =>
  findings.map(({ cause: _cause, operation: _operation, ...finding }) => finding);

export function stepsOf(workflow: Workflow, parameters: OperationParameters): Workflow['steps'] {
  return workflow.steps.filter((step) => step.applies?.(parameters) ?? true);
}

function pending(step: string, title: string): StepRecord {
  return { step, title, state: 'pending', detail: '', startedAt: null, finishedAt: null };
}

export function stepOf(operation: Operation, phase: Phase, name: string): StepRecord | undefined {
  return operation[phase].find(({ step }) => step === name);
}

export function withStep(operation: Operation, phase: Phase, name: string, change: Partial<StepRecord>): Operation {
  return {
    ...operation,
    [phase]: operation[phase].map((each) => (each.step === name ? { ...each, ...change } : each)),
  };
}

export function finished(
  operation: Operation,
  state: 'done' | 'failed' | 'cancelled',
  at: number,
  error: WireError | null = operation.error,
): Operation {
  return { ...operation, state, finishedAt: at, error };
}
