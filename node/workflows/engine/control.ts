/**
 * Decides whether an operator may cancel an operation, or resume a failed one. Pure: it turns the present record into the new
 * one. The caller writes the new record by compare-and-set, so that the log decides whether the request or the next step comes
 * first.
 */

import { shellOperands } from '../../../messaging/util/shell-word.js';
import { QuorateError } from '../../../messaging/wire/errors.js';
import { isAsked, type Operation, type StepRecord } from '../../../messaging/wire/schemas/operations.js';
import type { Step, Workflow } from '../definition.js';
import { recorded, stepOf, stepsOf } from './record.js';

/** The user who made the request, and its origin as reported by the client. */
export interface Requester {
  readonly requestedBy: string;
  readonly origin: string | null;
}

const unknownWorkflow = ({ parameters }: Operation) => `the leader does not know the workflow ${parameters.workflow}`;
const transferRemedy = 'Transfer leadership to a member that runs the newer version: `quorate members transfer ID`.';

export type CancelVerdict =
  | { readonly type: 'cancel'; readonly operation: Operation }
  /** The operation is already being undone, or has been undone. A repeated request gets this verdict. */
  | { readonly type: 'nothing-to-do' }
  | { readonly type: 'refused'; readonly error: QuorateError };

/** Decides whether the operation can be cancelled. `workflow` is undefined if this build does not know the workflow. */
export function judgeCancel(
  workflow: Workflow | undefined,
  operation: Operation,
  by: Requester & { readonly at: number },
): CancelVerdict {
  const refuse = (sentence: string, remedy: string): CancelVerdict => ({
    type: 'refused',
    error: new QuorateError('not-cancellable', `the operation ${operation.id} cannot be cancelled: ${sentence}`, {
      remedy,
    }),
  });
  switch (operation.state) {
    case 'cancelled':
    case 'rolling-back':
      return { type: 'nothing-to-do' };
    case 'done':
    case 'failed':
      return refuse(
        `it has ended as ${operation.state}`,
        `See it: \`quorate operations show ${shellOperands(operation.id)}\`.`,
      );
    case 'running':
      break;
  }
  if (operation.cancellation !== undefined) return { type: 'nothing-to-do' };
  if (workflow === undefined) return refuse(unknownWorkflow(operation), transferRemedy);
  const beyond = stepsBegun(workflow, operation).find(({ noReturn }) => noReturn !== undefined);
  if (beyond?.noReturn !== undefined)
    return refuse(
      `the step ${beyond.name} has begun: ${beyond.noReturn.because}`,
      insteadOf(beyond.noReturn, workflow, operation),
    );
  if (operation.verifications.some(({ state }) => state !== 'pending'))
    return refuse(
      'all its steps are done, and only the verifications remain',
      `Wait until it ends: \`quorate operations watch ${shellOperands(operation.id)}\`.`,
    );
  const { requestedBy, origin, at } = by;
  return {
    type: 'cancel',
    operation: { ...operation, updatedAt: nextStamp(operation, at), cancellation: { by: requestedBy, origin, at } },
  };
}

/**
 * How a failed operation is resumed. `anew`: all its effects were undone, so all checks and steps run again. `forward`: it
 * failed after its point of no return, and continues with the unfinished steps. `back`: undoing failed, and is tried again.
 */
export type ResumeVerdict =
  | { readonly type: 'anew' | 'forward' | 'back' }
  /** The operation is running, or the request has already been carried out. */
  | { readonly type: 'nothing-to-do' }
  | { readonly type: 'refused'; readonly error: QuorateError };

export function judgeResume(workflow: Workflow | undefined, operation: Operation, requestId: string): ResumeVerdict {
  const refuse = (sentence: string, remedy: string): ResumeVerdict => ({
    type: 'refused',
    error: new QuorateError('not-resumable', `the operation ${operation.id} cannot be resumed: ${sentence}`, remedy),
  });
  if (operation.resumptions?.some((each) => each.requestId === requestId) === true) return { type: 'nothing-to-do' };
  if (!isAsked(operation.parameters) && operation.state === 'failed')
    return refuse('it began the current timeline, and cannot run again', 'Check the cluster: `quorate status`.');
  switch (operation.state) {
    case 'running':
    case 'rolling-back':
      return { type: 'nothing-to-do' };
    case 'done':
      return refuse('it is done', `See what it did: \`quorate operations show ${shellOperands(operation.id)}\`.`);
    case 'cancelled':
      return refuse('it was cancelled, and its steps were undone', 'Start a new operation if you still need it.');
    case 'failed':
      break;
  }
  if (workflow === undefined) return refuse(unknownWorkflow(operation), transferRemedy);
  if (workflow.repeatRemedy !== undefined)
    return refuse('it runs only together with the command that started it', workflow.repeatRemedy);
  if ((operation.resumptions?.length ?? 0) >= resumptionsMax)
    return refuse(`it was resumed ${resumptionsMax} times`, 'Start a new operation.');
  const isBeyond = workflow.steps.some(
    ({ name, noReturn }) => noReturn !== undefined && stepOf(operation, 'steps', name)?.state === 'done',
  );
  if (isBeyond) return { type: 'forward' };
  return { type: operation.error?.details?.['takenBack'] === false ? 'back' : 'anew' };
}

/** Maximum number of resumptions. There is a limit because each resumption is stored in the operation's record. */
export const resumptionsMax = 20;

/** The record of the resumed operation. For `anew`, it contains the current findings of the checks. */
export function resumed(
  operation: Operation,
  type: 'anew' | 'forward' | 'back',
  by: Requester & { readonly requestId: string; readonly at: number },
  { parameters, findings, before, after }: Pick<Operation, 'parameters' | 'findings' | 'before' | 'after'>,
): Operation {
  const { cancellation: _, ...kept } = operation;
  const { requestId, requestedBy, origin, at } = by;
  const base: Operation = {
    ...kept,
    updatedAt: nextStamp(operation, at),
    finishedAt: null,
    resumptions: [
      ...(operation.resumptions ?? []),
      { requestId, by: requestedBy, origin, at, how: type, after: operation.error },
    ],
  };
  if (type === 'back') return { ...base, state: 'rolling-back' };
  // Repeat all verifications, because their earlier results may be outdated.
  const verifications = operation.verifications.map(pendingAgain);
  const steps = operation.steps.map((step) =>
    type === 'forward' && step.state === 'done' ? step : pendingAgain(step),
  );
  const planned = type === 'anew' && { parameters, findings: recorded(findings), before, after };
  return { ...base, ...planned, state: 'running', error: null, steps, verifications };
}

function insteadOf(
  { instead, reverse }: NonNullable<Step['noReturn']>,
  workflow: Workflow,
  { parameters }: Operation,
): string {
  if (reverse === undefined) return instead;
  const node = parameters.workflow === 'replace' ? parameters.with : (workflow.controller(parameters) ?? 'ID');
  return `${instead}: \`quorate members ${reverse} ${shellOperands(reverse === 'replace' ? [node, 'NEW'] : node)}\`.`;
}

function stepsBegun(workflow: Workflow, operation: Operation): readonly Step[] {
  return stepsOf(workflow, operation.parameters).filter(
    ({ name }) => (stepOf(operation, 'steps', name)?.state ?? 'pending') !== 'pending',
  );
}

function pendingAgain(step: StepRecord): StepRecord {
  return { ...step, state: 'pending', detail: '', startedAt: null, finishedAt: null };
}

/** A timestamp later than the record's last one, even if the clock went back. */
function nextStamp(operation: Operation, at: number): number {
  return Math.max(at, operation.updatedAt + 1);
}
